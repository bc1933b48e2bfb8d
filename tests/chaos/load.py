#!/usr/bin/env python3
"""Load of every kind on one corrald for some time, half of it over TLS, with
and without client threads: what the thread sanitizer watches. Ends 0 when the
server lived, answered all, and stopped cleanly.

    load.py [--seconds S]
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '..'))
from harness import corral_server  # noqa: E402
from harness.apache_server import free_port  # noqa: E402
from harness.certificates import Authority  # noqa: E402
from harness.programs import CORRAL_BENCH  # noqa: E402

CONFIG = 'tickTime=2000\nmaxClientCnxns=0\npreAllocSize=4096\n' \
         '4lw.commands.whitelist=*\nnio.sessionlessCnxnTimeout=60000\n'
THREADS = ('clientThreads=2\n', 'clientThreads=0\n')  # by turns
LOADS = ('mixed -c 10 -d 20 --reads 50', 'connect -c 10',
         'create -c 4 -d 50 -k 200000', 'multi -c 4 -d 4 -b 2000',
         'watch -c 40', 'set -c 50', 'get -c 10 -d 100')
WORDS = ('srvr', 'stat', 'mntr', 'cons', 'dump', 'wchp', 'wchc', 'dirs',
         'hash', 'conf', 'envi', 'ruok')


def secured(directory):
    """Lines of a zoo.cfg, and arguments of corral-bench."""
    authority = Authority(directory)
    port = free_port()
    return ('secureClientPort=%d\nssl.keyStore.location=%s\n'
            'ssl.trustStore.location=%s\n' % (
                port, authority.issue('server'), authority.file),
            ['-s', 'localhost:%d' % port, '--tls-ca', authority.file,
             '--tls-cert', authority.issue('client')])


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('--seconds', type=float, default=60)
    args = parser.parse_args()
    operations = restarts = number = 0
    with tempfile.TemporaryDirectory(prefix='load-') as directory, \
            corral_server.CorralServer(start=False, deadline_s=60) as server:
        secure, over_tls = secured(directory)
        server.config = CONFIG + secure + THREADS[0]
        server.start()
        end = time.monotonic() + args.seconds
        while time.monotonic() < end:
            running = []
            for arguments, where in (
                    (LOADS[number % len(LOADS)], ['-s', server.hosts]),
                    (LOADS[(number + 3) % len(LOADS)], over_tls)):
                path = ' --path /load-%d-%d' % (number, len(running))
                running.append(subprocess.Popen(
                    [CORRAL_BENCH, *where, '--no-progress',
                     '--json', '-t', '3', '-w', '0'] +
                    (arguments + path).split(), stdout=subprocess.PIPE))
            number += 1
            late = time.monotonic() + 180
            while any(p.poll() is None for p in running):
                assert time.monotonic() < late, 'the load of 3 s does not end'
                for word in WORDS:
                    # Nothing is watched, or there are few transactions.
                    assert server.word(word) or word in (
                        'wchp', 'wchc', 'hash'), word
            for process in running:
                out = process.stdout.read()
                assert process.wait() == 0, (process.args, out)
                operations += int(out.split(b'"operations": ')[1].split(
                    b',')[0])
            if number % 4 == 0:
                assert server.stop(60) == 0, server.log_text()[-2000:]
                restarts += 1
                server.config = CONFIG + secure + THREADS[restarts % 2]
                server.start()
        assert server.stop(60) == 0, server.log_text()[-2000:]
        bad = [line for line in server.log_text().splitlines()
               if 'level=error' in line or 'WARNING: ThreadSanitizer' in line]
        assert not bad, bad[:5]
    print('%d operations, %d restarts, nothing found' % (operations, restarts))
    return 0


if __name__ == '__main__':
    sys.exit(main())
