"""corral, the command line, under test: run to its end, followed while it
prints, or typed to at a terminal."""

import atexit
import json
import os
import pty
import re
import select
import signal
import socket
import struct
import subprocess
import threading

from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.processes import end_hard
from harness.programs import CORRAL

# A shell's background job ignores it, and so would all that is started here: no
# Ctrl-C would end a command.
signal.signal(signal.SIGINT, signal.default_int_handler)

CONFIG = ('tickTime=200\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n'
          'extendedTypesEnabled=true\nenforceQuota=true\n')


def corral():
    return CorralServer(CONFIG)


class Cli:
    """The program on one server."""

    def __init__(self, hosts, **env):
        self.env = {key: value for key, value in os.environ.items()
                    if not key.startswith('CORRAL_')}
        self.env.update(dict({'CORRAL_SERVERS': hosts, 'NO_COLOR': '',
                              'CORRAL_CONFIG': os.devnull}, **env))

    def start(self, *args, **kwargs):
        process = subprocess.Popen([CORRAL, *args], env=self.env, **kwargs)
        atexit.register(end_hard, process)
        return process

    def result(self, *args, stdin=b'', env=None):
        """(status, stdout, stderr), as bytes."""
        done = subprocess.run([CORRAL, *args], input=stdin,
                              env=dict(self.env, **(env or {})),
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              timeout=60)
        return done.returncode, done.stdout, done.stderr

    def __call__(self, *args, status=0, stdin=b'', env=None):
        """stdout as text."""
        code, out, err = self.result(*args, stdin=stdin, env=env)
        assert code == status, (args, code, out, err)
        if status != 0:
            assert err, 'a failure without a word: %s' % (args,)
        return out.decode()

    def json(self, *args, **kwargs):
        """Each line of stdout."""
        return [json.loads(line)
                for line in self('--json', *args, **kwargs).splitlines()]


class Follower:
    """One that prints lines for a while."""

    def __init__(self, cli, *args):
        self.process = cli.start(*args, stdout=subprocess.PIPE,
                                 stderr=subprocess.PIPE,
                                 stdin=subprocess.DEVNULL)
        self.text = b''

    def has_line(self, timeout_s=0.1):
        """Reads what is there; waits if nothing is."""
        fd = self.process.stdout.fileno()
        if b'\n' not in self.text and \
                select.select([fd], [], [], timeout_s)[0]:
            self.text += os.read(fd, 65536)
        return b'\n' in self.text

    def line(self):
        wait_for(self.has_line, 'a line')
        line, _, self.text = self.text.partition(b'\n')
        return line.decode()

    def takes_signals(self):
        """Does it read them, all but those it does not know?"""
        with open('/proc/%d/status' % self.process.pid) as status:
            blocked = int(re.search(r'SigBlk:\t(.*)', status.read())[1], 16)
        return blocked >> (signal.SIGTERM - 1) & 1 and \
            not blocked >> (signal.SIGUSR1 - 1) & 1

    def end(self, number=signal.SIGTERM):
        """What it printed that was not read, too."""
        self.process.send_signal(number)
        out, err = self.process.communicate(timeout=20)
        return self.process.returncode, (self.text + out).decode(), \
            err.decode()


def libedit_leaks(home):
    """Returns the LSAN_OPTIONS for a shell at a terminal, because libedit never
    frees the name of a function that was added to it."""
    path = os.path.join(home, 'leaks')
    with open(path, 'w') as file:
        file.write('leak:wcsdup\n')
    return 'print_suppressions=0:suppressions=' + path


class Terminal:
    """corral, or another program that runs it, at a terminal."""

    def __init__(self, cli, *args, home, program=CORRAL):
        leaks = libedit_leaks(home)
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.execve(program, [program, *args],
                      dict(cli.env, TERM='xterm', HOME=home,
                           LSAN_OPTIONS=leaks,
                           XDG_STATE_HOME=os.path.join(home, 'state')))
        self.text = ''

    def read_some(self):
        if not select.select([self.fd], [], [], 0.05)[0]:
            return True
        try:
            part = os.read(self.fd, 65536)
        except OSError:
            return False
        self.text += part.decode(errors='replace')
        return bool(part)

    def see(self, wanted):
        """Waits for text, and forgets all up to it."""
        def seen():
            self.read_some()
            return re.search(wanted, self.text)

        try:
            found = wait_for(seen, wanted)
        except Exception as e:
            raise AssertionError('%s in %r' % (e, self.text)) from None
        before = self.text[:found.end()]
        self.text = self.text[found.end():]
        return before

    def type(self, text):
        os.write(self.fd, text.encode())

    def end(self):
        wait_for(lambda: not self.read_some(), 'the end')
        _, status = os.waitpid(self.pid, 0)
        os.close(self.fd)
        return os.waitstatus_to_exitcode(status)


class FakeServer:
    """A server of one node that has the children it is given."""

    def __init__(self, children):
        self.children = children
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.hosts = '127.0.0.1:%d' % self.listener.getsockname()[1]
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def serve(self):
        while True:
            try:
                conn, _ = self.listener.accept()
            except OSError:
                return
            with conn:
                self.answer(conn)

    def answer(self, conn):
        stream = conn.makefile('rb')
        first = True
        while True:
            head = stream.read(4)
            if len(head) < 4:
                return
            body = stream.read(struct.unpack('>i', head)[0])
            if first:
                out = struct.pack('>iiqi', 0, 10000, 0x17, 16) + bytes(17)
                first = False
            else:
                xid, op = struct.unpack('>ii', body[:8])
                out = struct.pack('>iqi', xid, 1, 0)
                if op in (8, 12):
                    out += struct.pack('>i', len(self.children))
                    for name in self.children:
                        out += struct.pack('>i', len(name)) + name
                    if op == 12:
                        out += bytes(68)
            conn.sendall(struct.pack('>i', len(out)) + out)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        # A close() alone leaves accept() waiting.
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self.thread.join(20)
