#!/usr/bin/env python3
"""Measures the cost of resuming sessions without a gap.

  buffer    the CPU time and the memory of three servers under pipelined
            writes, with the default replayBufferSize and with a size of 0
  latency   the latency that corral proxy adds to a read, compared with the
            latency that socat adds
  sessions  the memory of a proxy that carries many busy sessions through a
            rolling restart

The client is corral-bench, which does not use libcorral, so the proxy mediates
its connections like those of any unmodified client. The script exits with
status 1 if a target is missed."""

import resource
import shutil
import statistics
import sys
import tempfile
from typing import Any

from benchlib import (ABBA, Options, Table, compare, cpu_us, p50_us,
                      proc_field, times)
from rig import Gap, Verdict, bench, ensemble, wait_writing, wrongs
from harness.checks import equal, wait_for
from harness.guard_support import CorralProxy, Program
from harness.server_process import free_port, listens

WRITES = 'set --keep -c 10 -d 100'
# This many writes fill the default buffer, even at 64 bytes for each result.
FILLING_WRITES = 300000


class Socat(Program):
    """Runs a plain TCP relay on a free port."""

    def __init__(self, target: str) -> None:
        port = free_port()
        self.hosts = '127.0.0.1:%d' % port
        super().__init__(
            'socat', 'TCP-LISTEN:%d,bind=127.0.0.1,fork,nodelay' % port,
            'TCP:%s,nodelay' % target)
        wait_for(lambda: listens(('127.0.0.1', port)), 'socat to listen')


def resident_mib(pid: int, field: str = 'VmRSS') -> float:
    return proc_field(pid, 'status', field) / 1024


def measure_buffer(args: Any, place: str, verdict: Verdict) -> None:
    with ensemble('corral', directory=place + '/off',
                  config='replayBufferSize=0\n') as off, \
            ensemble('corral', directory=place + '/on') as on:
        for e in off, on:
            bench(e.servers, '%s -n %d' % (
                WRITES, FILLING_WRITES * args.scale), warmup=0)
        memory = [statistics.mean(resident_mib(server.pid, 'RssAnon')
                                  for server in e.servers) for e in (off, on)]
        cpu = compare((off, on), lambda e, _: cpu_us(bench(
            e.servers, WRITES + ' --filled', seconds=args.seconds,
            warmup=0.1)), args.rounds, ABBA)
    ratio, ratios = cpu.ratio(off, on), cpu.ratios(off, on)
    table = Table('figure', 'replayBufferSize=0', 'default', 'difference')
    table.row('CPU time of three servers per write (µs)', *cpu.medians(),
              '%.3f x (rounds: %.2f to %.2f)' % (ratio, min(ratios),
                                                 max(ratios)))
    table.row('Anonymous resident memory per server (MiB)', *memory,
              memory[1] - memory[0])
    verdict.bar('the buffer costs at most 3% of CPU time', ratio <= 1.03)


def measure_latency(args: Any, place: str, verdict: Verdict) -> None:
    if not shutil.which('socat'):
        raise SystemExit('cannot measure the latency: socat is not installed')
    with ensemble('corral', servers=1, directory=place) as e, \
            Socat(e.hosts) as socat, CorralProxy(e.hosts) as proxy:
        routes = {'direct': e, 'socat': socat, 'corral proxy': proxy}
        bench(e.servers, 'populate --keep')
        latency = compare(routes, lambda name, _: p50_us(bench(
            [routes[name]], 'get --keep --filled -c 1', e.servers,
            seconds=args.seconds / 3, warmup=0.05)), args.rounds, ABBA)
    added = {name: statistics.median(
        relayed - direct for direct, relayed in zip(latency['direct'], values))
        for name, values in latency.items()}
    table = Table('route', 'read latency, p50 (µs)', 'added latency (µs)')
    for name, median in zip(latency, latency.medians()):
        table.row(name, median, added[name])
    verdict.bar('the proxy adds at most %s the latency of socat' % times(2),
                added['corral proxy'] <= 2 * added['socat'])


def measure_sessions(args: Any, place: str, verdict: Verdict) -> None:
    with ensemble('corral', directory=place) as e, \
            CorralProxy(e.hosts) as proxy:
        pid = proxy.process.pid
        empty = resident_mib(pid)
        with Gap([proxy], '-c %d -r %d' % (args.sessions,
                                           2 * args.sessions)) as load:
            loaded = resident_mib(pid)
            for server in e.servers:
                equal(server.stop(), 0)
                server.start()
                e.wait_serving()
                wait_writing(e, args.sessions)
            report = load.finish()
        metrics, peak = proxy.metrics(), resident_mib(pid, 'VmHWM')
    Table('sessions', 'moves', 'disconnections', 'empty proxy (MiB)',
          'with sessions (MiB)', 'peak (MiB)').row(
        args.sessions, metrics['moves_total'], report['resumed'], empty,
        loaded, peak)
    verdict.bar(' '.join(['every session moves without a disconnection',
                          *wrongs(report)]),
                metrics['moves_total'] >= args.sessions and
                report['resumed'] == 0 and not wrongs(report))


MEASUREMENTS = {'buffer': measure_buffer, 'latency': measure_latency,
                'sessions': measure_sessions}


def main() -> int:
    parser = Options(__doc__, rounds=16, seconds=0.8, sessions=1000, scale=1.0,
                     only=list(MEASUREMENTS))
    parser.add('place', '/dev/shm', 'the parent of the data directories')
    args = parser.parse_args()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    verdict = Verdict()
    for name in args.only:
        with tempfile.TemporaryDirectory(dir=args.place) as place:
            MEASUREMENTS[name](args, place, verdict)
        print()
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
