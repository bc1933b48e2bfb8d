"""Drives a client that uses the recipes on command: tests/client-recipes, or
another program that speaks its protocol."""

import os
import pwd
import queue
import socket
import threading
import time

from harness.checks import ServerFailed, equal, wait_for
from harness.processes import LineProcess
from harness.programs import built_test


class Call:
    """A command under way."""

    def __init__(self, agent, name, words):
        self.agent = agent
        self.name = name
        self.line = ' '.join(map(str, (name, *words)))
        self.answers = queue.Queue()

    def result(self, deadline_s=None):
        """(code, [word, ...])"""
        deadline_s = deadline_s or self.agent.deadline_s
        try:
            answer = self.answers.get(timeout=deadline_s)
        except queue.Empty:
            raise ServerFailed('%s: no answer in %d s\n%s' % (
                self.line, deadline_s, self.agent.log()))
        if answer is None:
            raise ServerFailed('the client ended\n%s' % self.agent.log())
        return answer

    def ok(self, deadline_s=None):
        """Returns the words of the reply, whose code must be CORRAL_OK."""
        code, words = self.result(deadline_s)
        if code != 'CORRAL_OK':
            raise ServerFailed('%s: %s\n%s' % (
                self.line, ' '.join([code, *words]), self.agent.log()))
        return words

    def pending(self):
        return self.answers.empty()


class Agent(LineProcess):
    """A test of the recipes' recovery code disables the replay, because the
    replay hides connection losses."""

    def __init__(self, hosts, timeout_ms=6000, replay=True, deadline_s=30,
                 command=None):
        self.deadline_s = deadline_s
        self.number = 0
        self.calls = {}
        self.events = []
        self.states = []
        self.ended = self.killed = False
        self.changed = threading.Condition()
        super().__init__(
            command or [built_test('client-recipes'), hosts, str(timeout_ms)],
            env=None if replay else dict(os.environ, NO_REPLAY='1'))

    def _register(self, words, name=None):
        with self.changed:
            self.number += 1
            name = name or '%s%d' % (words[0], self.number)
            call = self.calls[name] = Call(self, name, words)
        return call

    def start(self, *words, name=None):
        """Begins a command; a Call."""
        call = self._register(words, name)
        self.send(call.line)
        return call

    def call(self, *words, deadline_s=None):
        return self.start(*words).result(deadline_s)

    def ok(self, *words, deadline_s=None):
        """Does it; its words. Anything but OK fails."""
        return self.start(*words).ok(deadline_s)

    def make(self, *words):
        """Makes a thing; its name."""
        call = self.start(*words)
        call.ok()
        return call.name

    def wait_for(self, condition, what, deadline_s=None):
        """Until condition() is true; looked at after each line."""
        end = time.monotonic() + (deadline_s or self.deadline_s)
        with self.changed:
            while not condition():
                left = end - time.monotonic()
                if self.ended or left <= 0:
                    raise ServerFailed('waited for %s\n%s' % (what,
                                                              self.log()))
                self.changed.wait(left)

    def told(self, name):
        """What a thing has told, without its name."""
        return [event[1:] for event in self.events if event[0] == name]

    def _find(self, prefix):
        """Returns the first event that begins with these words, or None."""
        words = prefix.split()
        return next((event for event in self.events
                     if event[:len(words)] == words), None)

    def has(self, prefix):
        return self._find(prefix) is not None

    def wait(self, prefix, deadline_s=None):
        """Waits for an event that begins with these words, removes it, and
        returns its remaining text."""
        with self.changed:
            self.wait_for(lambda: self._find(prefix), prefix, deadline_s)
            event = self._find(prefix)
            self.events.remove(event)
        return ' '.join(event[len(prefix.split()):])

    def log(self):
        return 'states %r\nevents %r' % (self.states, self.events[-30:])

    def kill(self):
        self.killed = True
        super().kill()

    def close(self, deadline_s=20):
        allowed = (0, -9) if self.killed else (0,)
        status = self.finish(deadline_s)
        if status not in allowed:
            raise ServerFailed('ended with %d\n%s' % (status, self.log()))
        return status

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind is not None:
            self.kill()
            print(self.log())
        else:
            self.close()

    def on_line(self, line):
        words = line.split()
        with self.changed:
            if words[0] == '!':
                self.events.append(words[1:])
                if words[1] == 'state':
                    self.states.append(' '.join(words[2:]))
            else:
                self.calls.pop(words[0]).answers.put((words[1], words[2:]))
            self.changed.notify_all()

    def on_end(self):
        with self.changed:
            self.ended = True
            self.changed.notify_all()
            for call in self.calls.values():
                call.answers.put(None)

    # Locks, semaphores and elections report the events "acquired NAME CODE",
    # "released NAME CODE" and "changed NAME CODE".

    def new(self, name, kind='lock', path='/lock', layout='kazoo', leases=1,
            data=''):
        self.start('claim', kind, path, layout, leases, data, name=name).ok()

    def acquire(self, name, wait_ms=-1):
        self.ok('acquire', name, wait_ms)

    def acquire_together(self, names):
        """Sends the commands in one write, so that their requests overlap."""
        calls = [self._register(('acquire', name, -1)) for name in names]
        self.send('\n'.join(call.line for call in calls))
        for call in calls:
            call.ok()

    def release(self, name):
        self.ok('release', name)

    def take(self, name, deadline_s=None):
        """Acquires the lock, waits until it is held, and returns the token."""
        self.acquire(name)
        equal(self.wait('acquired ' + name, deadline_s), 'CORRAL_OK', name)
        held, token, _ = self.held(name)
        equal(held, True, 'whether the acquired lock is held')
        return token

    def give(self, name, deadline_s=None):
        self.release(name)
        equal(self.wait('released ' + name, deadline_s), 'CORRAL_OK', name)

    def held(self, name):
        """Returns whether the lock is held, its token and its znode's name."""
        held, token, *node = self.ok('claim-held', name)
        return held == '1', int(token), ''.join(node)

    def node(self, name):
        """Returns the name of the lock's znode, once that name is known."""
        return wait_for(lambda: self.held(name)[2], 'the znode of ' + name,
                        self.deadline_s)

    def holders(self, path):
        """Returns the data of each holder."""
        return ' '.join(self.ok('holders', path)).split('|')[1:]

    def identity(self):
        """Returns the default data of this client's locks."""
        return '%s@%s pid %d client-recipes' % (
            pwd.getpwuid(os.geteuid()).pw_name, socket.gethostname(),
            self.process.pid)
