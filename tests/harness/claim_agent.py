"""One client of libcorral as a process (tests/client/test_claims.c), and a
proxy between it and its server that cuts connections where a test wants."""

import contextlib
import os
import pwd
import queue
import socket
import threading
import time

from harness.checks import ServerFailed, wait_for
from harness.processes import LineProcess
from harness.programs import built_test


def replay_environment(replay):
    """Returns the environment of an agent. A test of the recipes' recovery
    code disables the replay, because the replay hides connection losses."""
    return None if replay else dict(os.environ, NO_REPLAY='1')


class Agent(LineProcess):
    """agent.ask('held a') gives the words behind 'held a'; what comes by itself
    (acquired, released, changed, state, contended) is waited for with
    agent.wait('acquired a')."""

    EVENTS = ('acquired', 'released', 'changed', 'state', 'contended')

    def __init__(self, hosts, timeout_ms=10000, deadline_s=30, command=None,
                 replay=True):
        self.deadline_s = deadline_s
        self.answers = queue.Queue()
        self.events = []
        self.told = threading.Condition()
        self.ended = False
        super().__init__(command or [built_test('client-claims'), hosts,
                                     str(timeout_ms)],
                         env=replay_environment(replay))

    def on_line(self, line):
        if line.split(' ')[0] in self.EVENTS:
            with self.told:
                self.events.append(line)
                self.told.notify_all()
        else:
            self.answers.put(line)

    def on_end(self):
        with self.told:
            self.ended = True
            self.told.notify_all()
        self.answers.put(None)

    def ask(self, line, deadline_s=None):
        self.send(line)
        try:
            answer = self.answers.get(timeout=deadline_s or self.deadline_s)
        except queue.Empty:
            raise ServerFailed('no answer to "%s"; events %r' % (line,
                                                                 self.events))
        if answer is None:
            raise ServerFailed('ended with %r at "%s"' % (self.process.wait(),
                                                          line))
        return answer

    def wait(self, beginning, deadline_s=None):
        """The next event that begins so; it and what is before it of that
        beginning are taken out."""
        end = time.monotonic() + (deadline_s or self.deadline_s)
        with self.told:
            while True:
                for at, line in enumerate(self.events):
                    if line.startswith(beginning + ' ') or line == beginning:
                        del self.events[at]
                        return line[len(beginning):].strip()
                left = end - time.monotonic()
                if self.ended or left <= 0:
                    raise ServerFailed('no "%s"; events %r' % (beginning,
                                                               self.events))
                self.told.wait(left)

    def has(self, beginning):
        with self.told:
            return any(line.startswith(beginning) for line in self.events)

    def identity(self):
        """What its claims without data say."""
        return '%s@%s pid %d client-claims' % (
            pwd.getpwuid(os.geteuid()).pw_name, socket.gethostname(),
            self.process.pid)

    def holders(self, path):
        """The data of those who hold."""
        code, *data = self.ask('holders ' + path).split('|')
        if code != 'holders CORRAL_OK':
            raise ServerFailed(code)
        return data

    # Claims

    def new(self, name, kind='lock', path='/lock', layout='kazoo', leases=1,
            data=''):
        answer = self.ask('new %s %s %s %d %s %s' %
                          (name, kind, layout, leases, path, data))
        if answer != 'new %s CORRAL_OK' % name:
            raise ServerFailed(answer)

    def acquire(self, name, wait_ms=-1):
        answer = self.ask('acquire %s %d' % (name, wait_ms))
        if answer != 'ok':
            raise ServerFailed('acquire: ' + answer)

    def release(self, name):
        answer = self.ask('release %s' % name)
        if answer != 'ok':
            raise ServerFailed('release: ' + answer)

    def take(self, name, deadline_s=None):
        """Acquires, waits until it is so, gives the token."""
        self.acquire(name)
        code = self.wait('acquired ' + name, deadline_s)
        if code != 'CORRAL_OK':
            raise ServerFailed('acquired %s; events %r' % (code, self.events))
        held, token, _ = self.held(name)
        if not held:
            raise ServerFailed('acquired and not held')
        return token

    def give(self, name, deadline_s=None):
        self.release(name)
        code = self.wait('released ' + name, deadline_s)
        if code != 'CORRAL_OK':
            raise ServerFailed('released ' + code)

    def held(self, name):
        """(bool, token, name of the node)"""
        words = self.ask('held ' + name).split(' ')
        return words[2] == '1', int(words[3]), words[4]

    def node(self, name):
        """Its name, once it is known."""
        return wait_for(lambda: self.held(name)[2], 'the node of ' + name,
                        self.deadline_s)

    def close(self):
        with contextlib.suppress(OSError):
            self.send('quit')
        return self.finish(self.deadline_s)

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind is not None:
            self.kill()
            return
        status = self.close()
        if status != 0:
            raise ServerFailed('ended with %r' % status)
