"""A client of ours that does what a test tells it (tests/client-recipes), and a
proxy that cuts its connection."""

import queue
import subprocess
import threading
import time

from harness.programs import built_test


class AgentFailed(Exception):
    pass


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
            raise AgentFailed('%s: no answer in %d s\n%s' % (
                self.name, deadline_s, self.agent.log()))
        if answer is None:
            raise AgentFailed('the client ended\n%s' % self.agent.log())
        return answer

    def pending(self):
        return self.answers.empty()


class Agent:
    def __init__(self, hosts, timeout_ms=6000):
        self.process = subprocess.Popen(
            [built_test('client-recipes'), hosts, str(timeout_ms)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True)
        self.number = 0
        self.calls = {}
        self.events = []
        self.states = []
        self.errors = []
        self.changed = threading.Condition()
        for run in (self._read, self._read_errors):
            threading.Thread(target=run, daemon=True).start()

    def start(self, *words):
        """Begins a command; a Call."""
        self.number += 1
        name = '%s%d' % (words[0], self.number)
        call = Call(self, name)
        with self.changed:
            self.calls[name] = call
        self.process.stdin.write(' '.join([name] + [str(w) for w in words]) +
                                 '\n')
        self.process.stdin.flush()
        return call

    def call(self, *words, deadline_s=30):
        return self.start(*words).result(deadline_s)

    def ok(self, *words, deadline_s=30):
        """Does it; its words. Anything but OK fails."""
        code, answer = self.call(*words, deadline_s=deadline_s)
        if code != 'CORRAL_OK':
            raise AgentFailed('%s: %s\n%s' % (' '.join(map(str, words)), code,
                                              self.log()))
        return answer

    def make(self, *words):
        """Makes a thing; its name."""
        call = self.start(*words)
        code, _ = call.result()
        if code != 'CORRAL_OK':
            raise AgentFailed('%s: %s' % (' '.join(map(str, words)), code))
        return call.name

    def wait_for(self, condition, what, deadline_s=30):
        """Until condition() is true; looked at after each line."""
        end = time.monotonic() + deadline_s
        with self.changed:
            while not condition():
                left = end - time.monotonic()
                if left <= 0:
                    raise AgentFailed('waited for %s\n%s' % (what, self.log()))
                self.changed.wait(left)

    def told(self, name):
        """What a thing has told, without its name."""
        return [event[1:] for event in self.events if event[0] == name]

    def log(self):
        return 'states %r\nevents %r\nstderr %s' % (
            self.states, self.events[-30:], ''.join(self.errors))

    def kill(self):
        self.process.kill()
        self.process.wait()

    def close(self, deadline_s=20):
        if self.process.poll() is None:
            self.process.stdin.close()
            try:
                self.process.wait(deadline_s)
            except subprocess.TimeoutExpired:
                self.kill()
                raise AgentFailed('it did not end\n' + self.log())
        if self.process.returncode not in (0, -9):
            raise AgentFailed('ended with %d\n%s' % (self.process.returncode,
                                                     self.log()))

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind is not None:
            self.kill()
            print(self.log())
        else:
            self.close()

    def _read(self):
        for line in self.process.stdout:
            words = line.split()
            with self.changed:
                if words[0] == '!':
                    self.events.append(words[1:])
                elif words[0] == 'state':
                    self.states.append(' '.join(words[1:]))
                else:
                    self.calls.pop(words[0]).answers.put((words[1], words[2:]))
                self.changed.notify_all()
        for call in self.calls.values():
            call.answers.put(None)

    def _read_errors(self):
        for line in self.process.stderr:
            self.errors.append(line)
