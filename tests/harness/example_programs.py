"""Runs a program from examples/ and collects its output."""

import os
import re
import subprocess
import threading
import time

from harness.checks import wait_for
from harness.programs import BUILD

EXAMPLES = os.path.join(BUILD, 'examples')
# The released examples word some lines differently. These substitutions
# convert their output to the current wording, which the scenarios expect.
RELEASED_WORDING = {
    r'^(waiting for \d+)$': r'\1 participants',
    '^all are in$': 'all participants have entered',
    '^all are out$': 'all participants have left',
    '^all of it is in memory$': 'the cache is up to date',
    '^no connection: what is in memory may be old$':
        'disconnected: the cache may be stale',
    r'^from now on with (\S+)': r'feature flag \1 is',
    '^nothing there yet$': 'the znode does not exist yet',
    '^not leading any more$': 'no longer the leader',
    '^lost before': 'lock lost before',
    '^the lock:': 'lock state changed:',
    '^that is everybody$': 'end of the member list',
    '^we are in$': 'membership: joined',
    r'^share (\d+): ours$': r'partition \1: acquired',
    r'^share (\d+): asked for$': r'partition \1: release requested',
    r'^working on (\d+) with': r'working on partition \1 with',
    r'^(\d+) put$': r'enqueued \1'}


class Program:
    """One example: its lines, each with the time at which it came."""

    folder = EXAMPLES

    def __init__(self, name, *arguments):
        self.process = subprocess.Popen(
            [os.path.join(self.folder, name)] + [str(a) for a in arguments],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE)
        self.wording = {} if self.folder == EXAMPLES else RELEASED_WORDING
        self.lines, self.errors = [], []
        self.readers = [
            threading.Thread(target=self._read, args=pair, daemon=True)
            for pair in ((self.process.stdout, self.lines),
                         (self.process.stderr, self.errors))]
        for reader in self.readers:
            reader.start()

    def _read(self, stream, lines):
        for line in stream:
            at, text = time.monotonic(), line.decode().rstrip('\n')
            for old, new in self.wording.items():
                text = re.sub(old, new, text)
            lines.append((at, text))

    def texts(self):
        return [text for _, text in list(self.lines)]

    def when(self, pattern, deadline_s=30.0):
        """Waits for a line; when it came."""
        def found():
            for at, text in list(self.lines):
                if re.search(pattern, text):
                    return at
            assert self.process.poll() is None or \
                self.readers[0].is_alive(), 'ended: %s' % self
            return None

        return wait_for(found, '%r of %s' % (pattern, self), deadline_s)

    def end(self, number=None, deadline_s=30.0):
        """Its exit status, after the signal."""
        if number is not None:
            self.process.send_signal(number)
        status = self.process.wait(deadline_s)
        for reader in self.readers:
            reader.join(deadline_s)
        return status

    def __str__(self):
        return '%s: %s %s' % (self.process.args, self.texts(), self.errors)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
        self.end()
        self.process.stdout.close()
        self.process.stderr.close()
