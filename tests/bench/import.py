#!/usr/bin/python3
"""A large tree from ZooKeeper to Corral and back: how long each command takes,
and how much memory.

    tests/bench/import.py [--znodes 1000000] [--size 100]

A corrald is filled; corrald --export writes its tree, ZooKeeper starts from
that, writes a snapshot of its own and some transactions, and is killed;
corrald --import reads its directory, and corrald serves it. Nothing may be
lost. For a million znodes, it needs 4 GB of memory and 2 GB of disk. Not in
CI."""

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from typing import Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '..'))
from harness import apache_server, zkwire  # noqa: E402
from harness.corral_server import CorralServer  # noqa: E402
from harness.programs import CORRALD, CORRAL_BENCH  # noqa: E402


def timed(*command: str) -> None:
    """Runs it, and prints its seconds, CPU seconds and peak memory."""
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
    """The same in a process of its own, whose children are only this one."""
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
    found: int = reply[3]['value']
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--znodes', type=int, default=1000000)
    parser.add_argument('--size', type=int, default=100)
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
