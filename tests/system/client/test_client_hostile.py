#!/usr/bin/env python3
"""The client library against servers that cannot be trusted: random, truncated,
oversized, reordered and wrong answers, silence, slowness. It never crashes or
hangs, calls each callback once, and its memory stays within bounds.

HOSTILE_SECONDS (20) and HOSTILE_SEED change how long and which.
"""

import os
import subprocess

from harness import named_tests
from harness.hostile_server import GREETINGS, TRICKS, HostileServer
from harness.programs import built_test

PROGRAM = built_test('hostile-client')
# Four clients that take replies of 4 MB, each decoded and copied.
PEAK_MB = 250
PEAK_SANITIZED_MB = 1500


def is_sanitized(path):
    with open(path, 'rb') as binary:
        return b'__asan_init' in binary.read()


def run(servers, seconds):
    hosts = ','.join('127.0.0.1:%d' % s.port for s in servers)
    command = [PROGRAM, hosts, str(seconds)]
    done = subprocess.run(command, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, timeout=seconds + 60)
    said = done.stdout.decode()
    assert done.returncode == 0, 'exit %d: %s\n%s' % (
        done.returncode, said, done.stderr.decode()[-4000:])
    assert said.startswith('ok '), said
    print('   ', said.strip())
    return dict((k, int(v)) for k, v in
                (item.split('=') for item in said.split()[1:]))


def test_tricks():
    seed = int(os.environ.get('HOSTILE_SEED', '1'))
    seconds = int(os.environ.get('HOSTILE_SECONDS', '20'))
    servers = [HostileServer(seed * 10 + i) for i in range(3)]
    try:
        seen = run(servers, seconds)
    finally:
        for server in servers:
            server.stop()
    played = {}
    for server in servers:
        for name, count in server.played.items():
            played[name] = played.get(name, 0) + count
    never = [t.__name__ for t in TRICKS + GREETINGS if t.__name__ not in played]
    print('    %d connections, not played: %s' %
          (sum(played.values()), ' '.join(never) or 'none'))
    limit = PEAK_SANITIZED_MB if is_sanitized(PROGRAM) else PEAK_MB
    assert seen['peak_kb'] < limit * 1024, '%(peak_kb)d kB' % seen
    # It did more than fail: between the tricks it was served.
    assert seen['answered'] > 1000, seen
    assert seen['told'] > 0 and seen['released'] > 100, seen
    assert sum(played.values()) > 2 * seconds
    assert len(never) < 6 or seconds < 20, never


if __name__ == '__main__':
    named_tests.main(globals())
