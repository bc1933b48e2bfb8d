"""What test_dropin.py needs to run a program with Apache's C client and with
ours: the two libraries, a compiler, a proxy that a program can have cut, and
the transcript of a run."""

import os
import pty
import re
import select
import shutil
import subprocess
import tempfile
import termios
import threading
import time

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.programs import LIBRARIES
from harness.proxy import Proxy

HERE = os.path.dirname(os.path.abspath(__file__))
CLIENT = os.path.join(HERE, '..', 'client')
COMPAT = os.path.realpath(
    os.path.join(HERE, '..', '..', 'client-lib', 'compat'))
OUR_HEADERS = COMPAT
APACHE_HEADERS = '/usr/include'
APACHE_DIR = '/usr/lib/x86_64-linux-gnu'
DEADLINE_S = 120  # of a whole program
ANSWER_S = 20


def library(kind, name):
    path = os.path.join(APACHE_DIR if kind == 'apache' else LIBRARIES,
                        'libzookeeper_%s.so.2' % name)
    if not os.path.exists(path):
        raise named_tests.Skip('%s is not there' % path)
    return path


def need(*paths):
    for path in paths:
        if not os.path.exists(path):
            raise named_tests.Skip('%s is not installed' % path)


def compiler(name=None):
    name = name or os.environ.get('CC', 'cc').split()[0]
    found = shutil.which(name)
    if not found:
        raise named_tests.Skip('%s is not installed' % name)
    return found


def sanitized():
    """The flag that our library was built with, if any: programs that run with
    it need it, too."""
    names = subprocess.run(['nm', '-D', library('ours', 'mt')],
                           stdout=subprocess.PIPE, text=True,
                           timeout=60).stdout
    for symbol, flag in (('__asan_init', '-fsanitize=address,undefined'),
                         ('__tsan_init', '-fsanitize=thread')):
        if symbol in names:
            return [flag]
    return []


class Scratch:
    """A directory of the moment."""

    def __enter__(self):
        self.directory = tempfile.mkdtemp(prefix='dropin-')
        return self.directory

    def __exit__(self, *exc):
        shutil.rmtree(self.directory)


class Program:
    """Sources of tests/client/, compiled against one header, linked to one
    library: which one it runs with is the environment's matter."""

    def __init__(self, sources, headers, name='mt', link='apache', flags=()):
        self.scratch = Scratch()
        linked = library(link, name)
        flags = list(flags) + sanitized()
        self.path = os.path.join(self.scratch.__enter__(), 'program')
        subprocess.run(
            [compiler('clang' if sanitized() else None), '-std=gnu11', '-O1',
             '-g', '-Wall', '-Wextra', '-Wno-unused-result', '-Werror',
             '-I' + headers] + flags +
            [os.path.join(CLIENT, source) for source in sources] +
            ['-o', self.path, linked, '-lpthread'], check=True, timeout=60)

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.scratch.__exit__(*exc)


class Terminal:
    """A program with its output on a terminal, so that it comes as it is
    written, both streams in their order."""

    def __init__(self, command, kind):
        self.master, slave = pty.openpty()
        mode = termios.tcgetattr(slave)
        mode[1] &= ~termios.OPOST
        mode[3] &= ~termios.ECHO
        termios.tcsetattr(slave, termios.TCSANOW, mode)
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=slave, stderr=slave,
            env=environment(kind))
        os.close(slave)
        self.text = ''
        self.seen = 0  # of the text

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        os.close(self.master)

    def send(self, line):
        self.process.stdin.write(line.encode() + b'\n')
        self.process.stdin.flush()

    def read(self, deadline):
        """False at the end."""
        left = deadline - time.monotonic()
        if left <= 0 or not select.select([self.master], [], [], left)[0]:
            raise AssertionError('no answer; so far:\n' + self.text[-2000:])
        try:
            data = os.read(self.master, 65536)
        except OSError:  # what a terminal says when nobody has it open
            data = b''
        self.text += data.decode(errors='replace')
        return data != b''

    def expect(self, pattern):
        """Waits for it, behind what was waited for before."""
        deadline = time.monotonic() + ANSWER_S
        while True:
            found = re.compile(pattern).search(self.text, self.seen)
            if found:
                self.seen = found.end()
                return
            if not self.read(deadline):
                raise AssertionError('ended without %r:\n%s' %
                                     (pattern, self.text[-2000:]))

    def wait(self):
        deadline = time.monotonic() + ANSWER_S
        while self.read(deadline):
            pass
        return self.process.wait(ANSWER_S)


def environment(kind):
    env = dict(os.environ)
    env.pop('LD_LIBRARY_PATH', None)
    if kind == 'ours':
        env['LD_LIBRARY_PATH'] = LIBRARIES
    else:  # Apache's leaks are not our matter
        env['ASAN_OPTIONS'] = env.get('ASAN_OPTIONS', '') + ':detect_leaks=0'
    return env


class Door(Proxy):
    """What the program may ask of its server."""

    def outlive(self):
        """Refuses for as long as the ephemeral /every/brief is there."""
        self.refuse()
        conn = zkwire.Conn(self.target)
        conn.handshake()
        deadline = time.monotonic() + ANSWER_S
        while conn.ask('exists', path='/every/brief').err == 0:
            if time.monotonic() > deadline:
                raise AssertionError('the session does not end')
            time.sleep(0.05)  # polling for a condition, under a deadline
        conn.close()
        self.allow()


class Servers:
    """An ensemble as what a program may ask something of."""

    def __init__(self, ensemble):
        self.ensemble = ensemble
        self.hosts = ensemble.hosts

    def kill(self, address):
        """The one that the program is connected to; it stays dead."""
        for member in self.ensemble.servers:
            if member.hosts == address:
                member.kill()

    def minority(self):
        alive = [member for member in self.ensemble.servers if member.alive()]
        for member in alive[1:]:
            member.kill()
        wait_for(lambda: alive[0].word('isro') == 'ro', 'read-only mode',
                 ANSWER_S)

    def majority(self):
        for member in self.ensemble.servers:
            if not member.alive():
                member.start()

    def close(self):
        pass


def transcript(command, kind, server, parts=()):
    """What the program prints. Lines that begin with "@" ask for something and
    are answered with a line."""
    asked = server if isinstance(server, Servers) else Door(server.address)
    process = subprocess.Popen(
        [command, asked.hosts] + list(parts),
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        text=True, env=environment(kind))
    timer = threading.Timer(DEADLINE_S, process.kill)
    timer.start()
    errors = []
    reader = threading.Thread(
        target=lambda: errors.append(process.stderr.read()), daemon=True)
    reader.start()
    lines = []
    try:
        for line in process.stdout:
            line = line.rstrip('\n')
            if not line.startswith('@'):
                lines.append(line)
            else:
                name, *arguments = line[1:].split()
                lines.append(name)
                getattr(asked, name)(*arguments)
                process.stdin.write('\n')
                process.stdin.flush()
        status = process.wait()
    finally:
        timer.cancel()
        process.kill()
        process.wait()
        reader.join(ANSWER_S)
        asked.close()
    lines.append('exit status %d' % status)
    assert errors, '%s: its stderr does not end' % command
    if errors[0]:
        print(errors[0])
    return lines
