"""One corrald under test: a fresh directory, a free port, started, stopped,
killed and restarted by a test. The environment variable CLIENT_THREADS sets
its clientThreads. Needs nothing but Python.

    with CorralServer() as server:
        socket.create_connection(server.address)
        server.kill()       # kill -9
        server.start()      # same directory, same port
        assert server.stop() == 0

Nothing here sleeps for a fixed time: everything is waited for with a deadline.
When a test fails, server.log_text() is what the server said."""

import os
import re
import shutil
import subprocess
import tempfile
import threading

from harness.checks import ServerFailed
from harness.processes import end_hard
from harness.programs import CORRALD
from harness.server_process import ServerProcess, free_port

ADMIN = 'admin.serverPort=0\n'  # http_port() returns the chosen port.
SERVING = re.compile(r"corrald: serving on (.*):(\d+)$")


class CorralServer(ServerProcess):
    """config: lines of the zoo.cfg ("key=value" text or a dict); dataDir,
    clientPort and clientPortAddress are added when they are not there. None:
    no zoo.cfg, bare corrald with --data-dir and --port.
    preexec: run in the child before corrald (limits).
    args: more arguments. env: more environment (LD_PRELOAD, ASAN_OPTIONS).
    directory: kept when given, else a fresh one that close() removes."""

    def __init__(self, config="", args=(), env=None, directory=None,
                 start=True, deadline_s=20.0, preexec=None):
        self.preexec = preexec
        self.owns_directory = directory is None
        self.directory = directory or tempfile.mkdtemp(prefix="corral-test-")
        self.data_dir = os.path.join(self.directory, "data")
        self.log_path = os.path.join(self.directory, "corrald.log")
        self.args = list(args)
        self.env = dict(os.environ, **(env or {}))
        self.deadline_s = deadline_s
        self.port = 0  # kept over restarts once the server chose one
        self.reader = None
        self.stdout_lines = []
        if isinstance(config, dict):
            config = "".join("%s=%s\n" % item for item in config.items())
        self.config = config
        if start:
            try:
                self.start()
            except BaseException:
                self.close()
                raise

    def __repr__(self):
        return "corrald"

    def start(self, wait=True):
        """Starts it; with wait, returns when it serves."""
        if self.alive():
            raise ServerFailed("it runs already")
        self.stdout_lines = []
        with open(self.log_path, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                self.command(), stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE, stderr=log, env=self.env,
                cwd=self.directory, preexec_fn=self.preexec)
        self.reader = threading.Thread(
            target=self._read_stdout, args=(self.process,), daemon=True)
        self.reader.start()
        if wait:
            self.wait_serving()
        return self

    def wait_serving(self):
        found = self.wait_until(
            lambda: next(filter(None, map(SERVING.match, self.stdout_lines)),
                         None), "corrald to serve", self.deadline_s)
        self.port = int(found.group(2))

    def wait_exit(self, deadline_s=20.0):
        status = super().wait_exit(deadline_s)
        self.reader.join(deadline_s)
        return status

    def restart(self):
        self.stop()
        return self.start()

    def slow_steps(self):
        """Warnings of steps, which a test may assert none of: of those over
        60 ms of CPU. The server warns from 20 on, but on a machine that is
        shared the same work takes up to three times as much."""
        return [line for line in self.log_text().splitlines()
                if "event=slow_step" in line and
                int(re.search(r"cpu_ms=(\d+)", line).group(1)) >= 60]

    def close(self):
        """Ends it hard if it still runs, and removes what is ours."""
        if self.process is not None:
            end_hard(self.process)
            self.reader.join(20)
            self.process.stdout.close()
        if self.owns_directory:
            shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind is not None:
            log = self.log_text()
            # Include a ThreadSanitizer report from its beginning.
            report = log.find("WARNING: ThreadSanitizer")
            print("---- the server's log ----\n" +
                  log[report if report >= 0 else -8000:])
        self.close()

    # How it is done

    def command(self):
        if self.config is None:
            return [CORRALD, "--data-dir", self.data_dir,
                    "--port", str(self.port)] + self.args
        lines = self.config if self.config.endswith("\n") or \
            not self.config else self.config + "\n"
        if self.port == 0 and "secureClientPort" in lines:
            self.port = free_port()  # 0 would mean no plain port
        for key, value in (("dataDir", self.data_dir),
                           ("clientPort", self.port),
                           ("clientPortAddress", self.host),
                           ("clientThreads", os.environ.get("CLIENT_THREADS"))):
            if value is not None and \
                    not re.search(r"^\s*%s\s*=" % key, lines, re.M):
                lines += "%s=%s\n" % (key, value)
        if not re.search(r"^\s*admin\.", lines, re.M):
            lines += "admin.enableServer=false\n"  # one port for all tests
        path = os.path.join(self.directory, "zoo.cfg")
        with open(path, "w") as f:
            f.write(lines)
        return [CORRALD] + self.args + [path]

    def _read_stdout(self, process):
        for line in process.stdout:
            self.stdout_lines.append(line.decode(errors="replace").rstrip())
