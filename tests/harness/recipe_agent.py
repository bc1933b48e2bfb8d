"""A client of ours that does what a test tells it (tests/client-recipes), and a
proxy that cuts its connection."""

import queue
import subprocess
import threading
import time

from harness.checks import ServerFailed
from harness.claim_agent import replay_environment
from harness.processes import LineProcess
from harness.programs import built_test


class Call:
    """A command under way."""

    def __init__(self, agent, name):
        self.agent = agent
        self.name = name
        self.answers = queue.Queue()

    def result(self, deadline_s=30):
        """(code, [word, ...])"""
        try:
            answer = self.answers.get(timeout=deadline_s)
        except queue.Empty:
            raise ServerFailed('%s: no answer in %d s\n%s' % (
                self.name, deadline_s, self.agent.log()))
        if answer is None:
            raise ServerFailed('the client ended\n%s' % self.agent.log())
        return answer

    def pending(self):
        return self.answers.empty()


class Agent(LineProcess):
    def __init__(self, hosts, timeout_ms=6000, replay=True):
        self.number = 0
        self.calls = {}
        self.events = []
        self.states = []
        self.errors = []
        self.changed = threading.Condition()
        super().__init__([built_test('client-recipes'), hosts,
                          str(timeout_ms)], stderr=subprocess.PIPE,
                         env=replay_environment(replay))
        threading.Thread(target=self._read_errors, daemon=True).start()

    def start(self, *words):
        """Begins a command; a Call."""
        self.number += 1
        name = '%s%d' % (words[0], self.number)
        call = Call(self, name)
        with self.changed:
            self.calls[name] = call
        self.send(' '.join([name] + [str(w) for w in words]))
        return call

    def call(self, *words, deadline_s=30):
        return self.start(*words).result(deadline_s)

    def ok(self, *words, deadline_s=30):
        """Does it; its words. Anything but OK fails."""
        code, answer = self.call(*words, deadline_s=deadline_s)
        if code != 'CORRAL_OK':
            raise ServerFailed('%s: %s\n%s' % (' '.join(map(str, words)), code,
                                               self.log()))
        return answer

    def make(self, *words):
        """Makes a thing; its name."""
        call = self.start(*words)
        code, _ = call.result()
        if code != 'CORRAL_OK':
            raise ServerFailed('%s: %s' % (' '.join(map(str, words)), code))
        return call.name

    def wait_for(self, condition, what, deadline_s=30):
        """Until condition() is true; looked at after each line."""
        end = time.monotonic() + deadline_s
        with self.changed:
            while not condition():
                left = end - time.monotonic()
                if left <= 0:
                    raise ServerFailed('waited for %s\n%s' % (what,
                                                              self.log()))
                self.changed.wait(left)

    def told(self, name):
        """What a thing has told, without its name."""
        return [event[1:] for event in self.events if event[0] == name]

    def log(self):
        return 'states %r\nevents %r\nstderr %s' % (
            self.states, self.events[-30:], ''.join(self.errors))

    def close(self, deadline_s=20):
        status = self.finish(deadline_s)
        if status not in (0, -9):
            raise ServerFailed('ended with %d\n%s' % (status, self.log()))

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
            elif words[0] == 'state':
                self.states.append(' '.join(words[1:]))
            else:
                self.calls.pop(words[0]).answers.put((words[1], words[2:]))
            self.changed.notify_all()

    def on_end(self):
        for call in self.calls.values():
            call.answers.put(None)

    def _read_errors(self):
        for line in self.process.stderr:
            self.errors.append(line)
