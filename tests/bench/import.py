#!/usr/bin/env python3
"""Measures the time and memory of moving a large tree to ZooKeeper and back.

The script fills a corrald and exports its tree with corrald --export. Apache
ZooKeeper starts from the export, writes a snapshot and further transactions,
and is killed. corrald --import then reads ZooKeeper's directory, and corrald
must serve the same number of znodes. A million znodes need 4 GB of memory and
2 GB of disk space."""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from typing import List, Tuple

from benchlib import Options, Table
from harness import apache_server, zkwire
from harness.corral_server import CorralServer
from harness.programs import CORRALD, CORRAL_BENCH


def measure(*command: str) -> List[float]:
    """Runs a command, and returns the elapsed seconds, the CPU seconds and the
    peak memory in MB."""
    began = time.monotonic()
    process = subprocess.Popen(command, stdout=sys.stderr)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise subprocess.CalledProcessError(process.returncode, command)
    return [time.monotonic() - began, usage.ru_utime + usage.ru_stime,
            usage.ru_maxrss * 1024 / 1e6]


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
        exported = measure(CORRALD, '--export', wrote,
                           config_of(place, 'first'))
        began = time.monotonic()
        zookeeper.start(600)
        print('== ZooKeeper serves it after %.1f s' % (
            time.monotonic() - began))
        fill(zookeeper.port, '/more', args.znodes // 50, args.size)
        expected = count(zookeeper.address)
        assert expected > args.znodes
        zookeeper.process.kill()
        zookeeper.process.wait()
        imported = measure(CORRALD, '--import', wrote,
                           config_of(place, 'second'))
    finally:
        zookeeper.close()
    began = time.monotonic()
    with CorralServer(directory=os.path.join(place, 'second'),
                      deadline_s=600) as server:
        print('== corrald serves it after %.1f s, with %d MB' % (
            time.monotonic() - began, server.rss_bytes() // 1048576))
        assert count(server.address) == expected
    table = Table('Command', 'Znodes', 'Duration (s)', 'CPU time (s)',
                  'Peak memory (MB)')
    table.row('`corrald --export`', args.znodes, *exported)
    table.row('`corrald --import`', expected, *imported)


if __name__ == '__main__':
    main()
