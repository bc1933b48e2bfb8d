#!/usr/bin/python3
"""Measures the time and memory of moving a large tree to ZooKeeper and back.

The script fills a corrald and exports its tree with corrald --export. Apache
ZooKeeper starts from the export, writes a snapshot and further transactions,
and is killed. corrald --import then reads ZooKeeper's directory, and corrald
must serve the same number of znodes. A million znodes need 4 GB of memory and
2 GB of disk space."""

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from typing import Tuple

from benchlib import Options
from harness import apache_server, zkwire
from harness.corral_server import CorralServer
from harness.programs import CORRALD, CORRAL_BENCH


def timed(*command: str) -> None:
    """Runs a command, and prints its elapsed time and CPU time."""
    began = time.monotonic()
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(['/usr/bin/env', *command], stdout=subprocess.PIPE,
                          text=True, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(done.stdout, end='')
    print('== %.1f s, %.1f s of CPU' % (
        time.monotonic() - began,
        after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime))


def peak(command: Tuple[str, ...]) -> None:
    """Also prints the peak memory of the command. An intermediate process runs
    it, because getrusage() returns the maximum over all children."""
    code = ('import resource, subprocess, sys; '
            'subprocess.run(sys.argv[1:], check=True); '
            'print("== peak memory: %d MB" % (resource.getrusage('
            'resource.RUSAGE_CHILDREN).ru_maxrss // 1024), flush=True)')
    timed(sys.executable, '-c', code, *command)


def count(address: Tuple[str, int]) -> int:
    conn = zkwire.Conn(address, 600)
    assert conn.handshake()
    reply, _ = conn.call(1, 'getAllChildrenNumber', path=b'/')
    conn.close()
    found: int = reply.body['value']
    return found


def main() -> None:
    parser = Options(__doc__, znodes=1000000)
    parser.add('size', 100, 'the bytes of data in each znode')
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix='bench-import-') as place:
        run(place, args)


def fill(port: int, path: str, znodes: int, size: int) -> None:
    subprocess.run([CORRAL_BENCH, '-s', '127.0.0.1:%d' % port,
                    '-d', '100', '-b', str(size), '-k', str(znodes), '--path',
                    path, '--keep', '--no-progress', 'populate'], check=True)


def config_of(place: str, name: str) -> str:
    path = os.path.join(place, name + '.cfg')
    with open(path, 'w') as out:
        out.write('dataDir=%s/%s/data\nclientPort=0\n'
                  'clientPortAddress=127.0.0.1\n' % (place, name))
    return path


def run(place: str, args: argparse.Namespace) -> None:
    for name in ('first', 'second'):
        os.mkdir(os.path.join(place, name))
    with CorralServer(directory=os.path.join(place, 'first')) as server:
        fill(server.port, '/large', args.znodes, args.size)
        assert server.stop() == 0
    zookeeper = apache_server.ApacheServer(
        properties=('zookeeper.forceSync=no',), heap='4g')
    wrote = os.path.join(zookeeper.dir, 'data')
    try:
        peak((CORRALD, '--export', wrote, config_of(place, 'first')))
        began = time.monotonic()
        zookeeper.start(600)
        print('== ZooKeeper serves it after %.1f s' % (
            time.monotonic() - began))
        fill(zookeeper.port, '/more', args.znodes // 50, args.size)
        expected = count(zookeeper.address)
        assert expected > args.znodes
        zookeeper.process.kill()
        zookeeper.process.wait()
        peak((CORRALD, '--import', wrote, config_of(place, 'second')))
    finally:
        zookeeper.close()
    began = time.monotonic()
    with CorralServer(directory=os.path.join(place, 'second'),
                      deadline_s=600) as server:
        print('== corrald serves it after %.1f s, with %d MB' % (
            time.monotonic() - began, server.rss_bytes() // 1048576))
        assert count(server.address) == expected
    print('%d znodes went there and back' % expected)


if __name__ == '__main__':
    main()
