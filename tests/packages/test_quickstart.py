"""./quickstart --servers N: an ensemble on this machine with one command, in the
foreground, until Ctrl-C."""

import contextlib
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import Iterator

from kazoo.client import KazooClient

from harness import named_tests
from harness.checks import wait_for
from harness.programs import CORRALD
from quickstart_support import QUICKSTART, free_base

COMMON = os.path.join(os.path.dirname(QUICKSTART), 'scripts', 'common.sh')


class Run:
    """One quickstart in a session of its own, as a terminal would have it.
    reads: so many lines, then nobody does."""

    def __init__(self, directory, base, servers=3, observers=0, reads=None,
                 env=None, corrald=CORRALD):
        self.lines = []
        self.reads = reads
        self.process = subprocess.Popen(
            [QUICKSTART, '--bin', corrald, '--servers', str(servers),
             '--observers', str(observers), '--base-port', str(base),
             '--data', os.path.join(directory, 'data')],
            cwd=directory, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, start_new_session=True, env=env,
            # Tests that run in the background ignore it, and so would a shell.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.decode().rstrip('\n'))
            if len(self.lines) == self.reads:
                break
        self.process.stdout.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for pid in self.members():
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        self.process.wait()

    def text(self):
        return '\n'.join(self.lines)

    def wait_line(self, pattern, deadline_s=60.0):
        def found():
            for line in list(self.lines):
                match = re.search(pattern, line)
                if match:
                    return match
            assert self.process.poll() is None or self.reader.is_alive(), \
                'quickstart ended with %s:\n%s' % (self.process.returncode,
                                                   self.text())
            return None

        try:
            return wait_for(found, repr(pattern), deadline_s)
        except Exception as e:
            raise AssertionError('%s\n%s' % (e, self.text()))

    def end(self, deadline_s=60.0):
        """Its exit status, when it has ended by itself."""
        status = self.process.wait(deadline_s)
        self.reader.join(deadline_s)
        return status

    def interrupt(self):
        """Ctrl-C: SIGINT to all in the foreground. The exit status; nothing
        of the session may be left."""
        os.killpg(self.process.pid, signal.SIGINT)
        status = self.end()
        left = self.members()
        assert left == [], 'left behind: %r\n%s' % (left, self.text())
        return status

    def members(self):
        """The processes of its session."""
        found = []
        for name in os.listdir('/proc'):
            try:
                with open('/proc/%s/stat' % name) as f:
                    fields = f.read().rpartition(')')[2].split()
            except (OSError, ValueError):
                continue
            if int(fields[3]) == self.process.pid and fields[0] != 'Z':
                found.append(int(name))
        return found

    def server_pid(self, server):
        """That of the process that holds this server's directory."""
        mine = os.path.join('data', str(server), 'zoo.cfg').encode()
        for pid in self.members():
            try:
                with open('/proc/%d/cmdline' % pid, 'rb') as f:
                    arguments = f.read().split(b'\0')
            except OSError:
                continue
            if any(argument.endswith(mine) for argument in arguments):
                return pid
        raise AssertionError('server %d does not run:\n%s' % (server,
                                                              self.text()))


class Client:
    def __init__(self, port):
        self.kazoo = KazooClient('127.0.0.1:%d' % port, timeout=20)

    def __enter__(self):
        self.kazoo.start(timeout=60)
        return self.kazoo

    def __exit__(self, *_):
        self.kazoo.stop()
        self.kazoo.close()


@contextlib.contextmanager
def started(command: str) -> Iterator[None]:
    """A command line of the shell, as from another terminal."""
    with subprocess.Popen(['sh', '-c', 'exec ' + command],
                          start_new_session=True) as process:
        try:
            yield
        finally:
            process.kill()


def size(place: str) -> int:
    """What its files take on the disk, in MB."""
    return sum(os.stat(os.path.join(path, name)).st_blocks
               for path, _, names in os.walk(place) for name in names) >> 11


def typed(command: str) -> str:
    """What somebody gets who types it."""
    done = subprocess.run(command, shell=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=60)
    assert done.returncode == 0, done.stdout
    return done.stdout


def check_login_link(output: str, data_dir: str) -> None:
    with open(os.path.join(data_dir, 'operator.auth')) as file:
        login = file.read().strip().replace('digest:', '/#login=')
    assert any(word.startswith('http://127.0.0.1:') and word.endswith(login)
               for word in output.split()), output


def test_a_first_server_is_small_and_says_what_to_type() -> None:
    with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
        ours, its = os.openpty()
        with subprocess.Popen(
                [QUICKSTART, '--bin', CORRALD, '--port', '0'], cwd=place,
                stdin=its, stdout=its, stderr=subprocess.DEVNULL) as process:
            os.close(its)
            said = b''
            while b'echo lock acquired\r\n' not in said:
                said += os.read(ours, 4096)
            assert typed(said.decode().splitlines()[-1]) == \
                'lock acquired\n'
            check_login_link(said.decode(), os.path.join(place, 'corral-data'))
            # The last file that it makes, once it is idle.
            reserve = os.path.join(place, 'corral-data', 'reserve')
            wait_for(lambda: os.path.exists(reserve), reserve)
            assert size(place) < 8, typed('ls -lR ' + place)
            process.terminate()
            assert process.wait(60) == 0
        os.close(ours)


def test_help_does_not_wait_for_a_build() -> None:
    with tempfile.TemporaryDirectory() as directory:
        os.mkdir(os.path.join(directory, 'scripts'))
        for source in (QUICKSTART, COMMON):
            name = os.path.relpath(source, os.path.dirname(QUICKSTART))
            shutil.copy(source, os.path.join(directory, name))
        told = subprocess.run(
            [os.path.join(directory, 'quickstart'), '--help'], timeout=10,
            check=True, capture_output=True, text=True)
        assert 'usage: quickstart' in told.stdout, told
        assert os.listdir(directory).count('build') == 0
    told = subprocess.run([QUICKSTART, '--bin', CORRALD, '--help'],
                          check=True, capture_output=True, text=True)
    assert 'usage: corrald' in told.stdout, told


def test_one_command_runs_an_ensemble_until_ctrl_c():
    with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
        base = free_base(4)
        with Run(place, base, 3, 1) as run:
            run.wait_line('server [123] is the leader')
            command = run.wait_line('^    (/.*/corral .* status)$').group(1)
            wait_for(lambda: typed(command + ' || true').count(' ok') == 4,
                     'the observer')
            typed(command)
            assert size(place) < 30
            hosts = run.wait_line('^Connect to (.*)$').group(1)
            run.wait_line('^Web console')
            check_login_link(run.text(),
                             os.path.join(place, 'data', '1', 'data'))
            assert hosts == ','.join('127.0.0.1:%d' % (base + i)
                                     for i in range(4)), hosts
            with Client(base) as kazoo:
                kazoo.create('/through-one', b'1')
            with Client(base + 3) as kazoo:  # the observer
                kazoo.sync('/')
                assert kazoo.get('/through-one')[0] == b'1'
                members = kazoo.get('/zookeeper/config')[0].decode()
                assert len(members.splitlines()) == 5, members
            assert run.interrupt() == 0, run.text()
            assert run.lines[-1] == 'stopped', run.text()
        # On the same data everything is there again.
        with Run(place, base, 3, 1) as run:
            run.wait_line('server [123] is the leader')
            with Client(base + 1) as kazoo:
                kazoo.sync('/')
                assert kazoo.get('/through-one')[0] == b'1'
            os.kill(run.process.pid, signal.SIGTERM)
            assert run.end() == 0, run.text()
            assert run.members() == [], run.members()


def test_only_a_new_ensemble_gets_a_generated_secret() -> None:
    def run_with_secret(place: str, expected: bool) -> None:
        with Run(place, free_base(3)) as run:
            leader = run.wait_line('server ([123]) is the leader').group(1)
            assert run.interrupt() == 0, run.text()
        log = Path(place, 'data', leader, 'corrald.log').read_text()
        assert ('secret=yes' in log) == expected, log

    secrets = set()
    for _ in range(2):
        with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
            file = Path(place, 'data', 'quorum.secret')
            run_with_secret(place, True)
            assert file.stat().st_mode & 0o777 == 0o600
            secrets.add(file.read_text())
            if len(secrets) == 1:
                file.unlink()  # as in a directory that predates the secret
                run_with_secret(place, False)
    assert len(secrets) == 2


def test_an_ensemble_runs_with_the_utilities_of_busybox() -> None:
    """Alpine has no GNU utilities by default."""
    busybox = shutil.which('busybox')
    if busybox is None:
        raise named_tests.Skip('busybox is not installed')
    with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
        tools = os.path.join(place, 'tools')
        os.mkdir(tools)
        subprocess.run([busybox, '--install', '-s', tools], check=True)
        with Run(place, free_base(3), env=dict(os.environ, PATH=tools)) as run:
            run.wait_line('server [123] is the leader|BusyBox')
            assert 'BusyBox' not in run.text(), run.text()
            assert run.interrupt() == 0, run.text()


def test_death_of_a_server_is_told_and_the_others_go_on():
    with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
        base = free_base(3)
        with Run(place, base) as run:
            leader = int(run.wait_line(r'server (\d) is the leader')[1])
            run.lines.clear()
            os.kill(run.server_pid(leader), signal.SIGKILL)
            run.wait_line(r'server %d exited with status 137' % leader)
            run.wait_line('    ts=.*event=leading')
            run.wait_line(r'server [^%d] is the leader' % leader)
            with Client(base + leader % 3) as kazoo:
                kazoo.create('/after', b'2')
            # A server that is restarted as suggested is announced as leader.
            again = run.wait_line('^To restart it, run: (.*)$').group(1)
            second = int(run.wait_line(r'server (\d) is the leader')[1])
            run.lines.clear()
            with started(again):
                with Client(base + leader - 1) as kazoo:
                    kazoo.sync('/')
                os.kill(run.server_pid(second), signal.SIGKILL)
                run.wait_line(r'server [^%d] is the leader' % second)
                assert run.interrupt() == 1, run.text()  # as one was killed


def test_it_ends_with_who_reads_it():
    """As in quickstart ... | head -n 1. Like any program, the script notices a
    closed pipe at its next write. The servers therefore start only after the
    pipe is closed, so that the leader has yet to be announced."""
    for reads in 1, 7:  # The first line, or the whole introduction.
        with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
            corrald = os.path.join(place, 'corrald')
            with open(corrald, 'w') as file:
                file.write('#!/bin/sh\nread -r _ <gate\nexec %s "$@"\n' %
                           shlex.quote(CORRALD))
            os.chmod(corrald, 0o755)
            os.mkfifo(os.path.join(place, 'gate'))
            with open(os.path.join(place, 'gate'), 'r+b', 0) as gate, Run(
                    place, free_base(3), reads=reads, corrald=corrald) as run:
                wait_for(lambda: run.process.stdout.closed, 'the output', 60)
                assert reads == 1 or 'Ctrl-C' in run.lines[-1], run.text()
                gate.write(b'\n' * 3)
                run.end()
                assert run.members() == [], run.members()


def test_what_is_wrong_is_said_and_nothing_started():
    with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
        base = free_base(3)
        with socket.socket() as holder:
            holder.bind(('127.0.0.1', base + 1 + 1707))
            holder.listen()
            with Run(place, base) as run:
                assert run.end() == 1
                assert run.text() == \
                    'ensemble.sh: ports already in use: ' \
                    '%d (server 2, election); ' \
                    'use a different --base-port' % (base + 1 + 1707), \
                    run.text()
        with Run(place, base, 5) as run:
            assert run.end() == 1
            assert 'was created with --servers 3 --observers 0; use the ' \
                'same options, or a different --data' in run.text(), run.text()
        with Run(place, base, 1, 2) as run:
            assert run.end() == 1
            assert '--observers requires at least two servers' in run.text()
        with Run(place, 64000) as run:
            assert run.end() == 1
            assert "--base-port value '64000': must be between 1" in run.text()
        with Run(place, '08181') as run:  # octal to the shell
            assert run.end() == 1
            assert "'08181': expected a number" in run.text(), run.text()
        # A setting that corrald refuses stops all, with its reason.
        with open(os.path.join(place, 'data', 'extra.cfg'), 'w') as f:
            f.write('tickTme=1\n')
        with Run(place, base) as run:
            assert run.end() == 1
            assert 'unknown key tickTme' in run.text(), run.text()
            assert run.lines[-1] == 'ensemble.sh: all servers have exited'


# What configure and make do here as automake's do, without their seconds.
SMALL_PROJECT = {
    'configure': """#!/bin/sh
source=${0%/*} color=red
if [ "$source" != . ] && [ -f "$source/config.status" ]; then
    echo 'source directory already configured' >&2
    exit 1
fi
case $* in *--blue*) color=blue ;; esac
echo "echo \\"'--$color'\\"" >config.status
chmod +x config.status
printf '%s\\n' "srcdir = $source" "VPATH = $source" "color = $color" |
    cat - "$source/Makefile.in" >Makefile
""",
    'Makefile.in': """
tool.o: tool.in
\t(cat $< && echo $(color)) >$@
distdir:
\trm -rf $(distdir) && mkdir $(distdir)
\tcp -p configure Makefile.in tool.in $(distdir)
distclean:
\trm tool.o Makefile config.status
""",
    'tool.in': 'one\n'}


def test_a_build_in_the_source_folder_is_left_alone() -> None:
    with tempfile.TemporaryDirectory(prefix='corral-test-') as root:
        def write(name: str, text: str) -> None:
            with open(os.path.join(root, name), 'w') as f:
                f.write(text)

        def shell(commands: str) -> None:
            done = subprocess.run(
                ['sh', '-euc', commands], cwd=root, text=True,
                env=dict(os.environ, root=root, common=COMMON),
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300)
            assert done.returncode == 0, done.stdout

        def check(name: str, text: str) -> None:
            with open(os.path.join(root, name)) as f:
                found = f.read()
            assert found == text, '%s: %r' % (name, found)

        def build_both() -> None:
            for name in ('build', 'new'):
                shell('. "$common"; configured "$root/%s"; '
                      'built "$root/%s" tool.o' % (name, name))

        for name, text in SMALL_PROJECT.items():
            write(name, text)
        shell('chmod +x configure; mkdir build; cd build; '
              '../configure --blue')
        shell('./configure; make')
        write('tool.o', 'his')
        build_both()
        check('build/tool.o', 'one\nblue\n')
        check('new/tool.o', 'one\nred\n')
        check('tool.o', 'his')
        # Cleaned, the folder itself is built again.
        shell('make distclean')
        write('tool.in', 'two\n')
        build_both()
        check('build/tool.o', 'two\nblue\n')
        check('new/tool.o', 'two\nred\n')


def test_a_build_says_what_it_does_and_how_far_it_is() -> None:
    with tempfile.TemporaryDirectory(prefix='corral-test-') as root:
        with open(os.path.join(root, 'Makefile'), 'w') as f:
            f.write('.PHONY: all\nall: x/lib-a.o b.o c.o d\n'
                    '%.o:\n\t@echo "  CC      " $@;test $@ != "$(BAD)"\n'
                    'd:\n\t@echo "  CCLD    " $@;true\n')
        for bad, status, wanted in (
                ('', 0, '25 %  compiling x/a\n50 %  compiling b\n'
                        '75 %  compiling c\n100 %  linking d\n'),
                ('b.o', 1, 'the build failed')):
            done = subprocess.run(
                ['sh', '-uc', '. "$0"; nproc() { echo 1; }; '
                 'built_visibly . all', COMMON], cwd=root, text=True,
                env=dict(os.environ, BAD=bad), stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT, timeout=60)
            assert done.returncode == status, done.stdout
            assert wanted in done.stdout, done.stdout


def test_configure_without_criterion_says_how_to_go_on() -> None:
    with tempfile.TemporaryDirectory(prefix='corral-test-') as place:
        finder = os.path.join(place, 'pkg-config')
        with open(finder, 'w') as f:
            f.write('#!/bin/sh\ncase $* in *criterion*) exit 1 ;; esac\n'
                    'exec pkg-config "$@"\n')
        os.chmod(finder, 0o755)
        done = subprocess.run(
            ['sh', '-c', '. "$common"; configured "$place/build"'], text=True,
            env=dict(os.environ, root=os.path.dirname(QUICKSTART),
                     common=COMMON, place=place, PKG_CONFIG=finder),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300)
        assert done.returncode == 1, done.stdout
        assert 'Criterion is missing' in done.stdout, done.stdout
        assert '--disable-tests' in done.stdout, done.stdout


if __name__ == '__main__':
    named_tests.main(globals())
