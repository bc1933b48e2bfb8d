"""Options, interleaved rounds, tables and corral-bench runs for the benchmark
scripts. Importing this module also makes the harness package importable."""

import argparse
import ctypes
import json
import os
import statistics
import subprocess
import sys
import time
from typing import (Any, Callable, Dict, Iterable, List, Optional, Sequence,
                    Tuple)

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from harness.programs import CORRAL_BENCH  # noqa: E402

STANDALONE_CONFIG = ('tickTime=2000\nmaxClientCnxns=0\n'
                     '4lw.commands.whitelist=*\n')

COMMON_OPTIONS = {
    'against': 'the path of an older corrald to compare with',
    'bars': 'exit with status 1 if a target is missed',
    'connections': 'the number of client connections',
    'corral_only': 'do not measure Apache ZooKeeper',
    'only': 'a comma-separated list of the measurements to run',
    'rate': 'the requests per second of the fixed-rate load',
    'rounds': 'the number of times that each measurement is repeated',
    'scale': 'a factor for the loads of a fixed size, to test the script',
    'seconds': 'the duration of each run',
    'sessions': 'the number of sessions',
    'verbose': 'print the individual measurements',
    'warm': 'the seconds for which the JVM is warmed up',
    'znodes': 'the number of znodes',
}


class Options(argparse.ArgumentParser):
    """Each keyword argument adds one of COMMON_OPTIONS with that default."""

    def __init__(self, description: Optional[str], **defaults: Any) -> None:
        super().__init__(description=description,
                         formatter_class=argparse.RawDescriptionHelpFormatter)
        for name, default in defaults.items():
            self.add(name.replace('_', '-'), default, COMMON_OPTIONS[name])

    def add(self, name: str, default: Any, text: str) -> None:
        """Adds an option that has the type of its default. False stands for
        a flag, None for a string, and a list for comma-separated names."""
        how: Dict[str, Any] = {}
        if default is False:
            how['action'] = 'store_true'
        elif isinstance(default, list):
            how['type'] = lambda names: names.split(',')
        elif default is not None:
            how['type'] = type(default)
            text += ' (default: %(default)s)' if default != '' else ''
        self.add_argument('--' + name, default=default, help=text, **how)


class Results(Dict[Any, List[Any]]):
    """Maps each variant to its results, with one result for each round."""

    def map(self, figure: Callable[[Any], Any]) -> 'Results':
        """Extracts one figure from every result."""
        return Results({variant: [figure(result) for result in results]
                        for variant, results in self.items()})

    def medians(self) -> List[float]:
        return [statistics.median(values) for values in self.values()]

    def ratios(self, baseline: Any, variant: Any) -> List[float]:
        """Returns variant / baseline for each round."""
        return [b / a for a, b in zip(self[baseline], self[variant])]

    def ratio(self, baseline: Any, variant: Any) -> float:
        """Returns the median of the ratios of the rounds. A slow change in
        the load of the machine affects both runs of a round equally."""
        return statistics.median(self.ratios(baseline, variant))


# The direction in which even and odd rounds go through the variants.
ABAB, ABBA, BAAB = (1, 1), (1, -1), (-1, 1)


def compare(variants: Iterable[Any], run: Callable[[Any, int], Any],
            rounds: int, order: Tuple[int, int] = ABAB) -> Results:
    """Calls run(variant, round number) for every variant in every round."""
    results = Results({variant: [] for variant in variants})
    for number in range(rounds):
        for variant in list(results)[::order[number % 2]]:
            results[variant].append(run(variant, number))
    return results


def shown(value: Any) -> str:
    if isinstance(value, str):
        return value
    return '{:,.0f}'.format(value) if abs(value) >= 100 else '%.3g' % value


def times(ratio: float) -> str:
    return '%.2f x' % ratio


class Table:
    """Prints a Markdown table row by row. A cell is a string or a number."""

    def __init__(self, *headings: str) -> None:
        self.row(*headings)
        print('|---' * len(headings) + '|', flush=True)

    def row(self, *cells: Any) -> None:
        print('| %s |' % ' | '.join(map(shown, cells)), flush=True)


Report = Dict[str, Any]  # The JSON output of corral-bench.


def bench_command(hosts: str, arguments: str,
                  pids: Sequence[int] = ()) -> List[str]:
    """Returns a corral-bench command. Its report includes the CPU time and
    the memory of the processes in pids."""
    watched = ['-p', ','.join(map(str, pids))] if pids else []
    return [CORRAL_BENCH, '-s', hosts, *watched, '--json', '--no-progress',
            *arguments.split()]


def start_bench(command: List[str], **options: Any) -> 'subprocess.Popen[str]':
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True,
                            **options)


def finish_bench(process: 'subprocess.Popen[str]') -> Report:
    """Waits for corral-bench and returns its report. Exits if it failed."""
    output, _ = process.communicate()
    if process.returncode != 0:
        raise SystemExit('%r exited with status %d: %s' % (
            process.args, process.returncode, output))
    return json.loads(output)


def per_second(report: Report) -> float:
    return report['per_second']


def cpu_us(report: Report) -> float:
    """Returns the CPU time that the servers used per operation."""
    return report['server_cpu_us_per_operation']


def p50_us(report: Report) -> float:
    return report['latency_us']['p50']


def p99_us(report: Report) -> float:
    return report['latency_us']['p99']


def p99_ms(report: Report) -> float:
    return p99_us(report) / 1000


def logged_slow_steps(servers: Iterable[Any]) -> List[str]:
    """Returns the log lines about event loop steps of more than 20 ms."""
    return [line for server in servers
            for line in server.log_text().splitlines()
            if 'event=slow_step' in line]


def process_cpu_s(pid: int) -> float:
    """Returns the CPU time of all threads of a process, including threads that
    have exited. This clock is more precise than the ticks in /proc."""
    clock = ctypes.c_int()
    error = ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock))
    if error:
        raise OSError(error, os.strerror(error))
    return time.clock_gettime(clock.value)


def proc_field(pid: int, file: str, name: str) -> int:
    """Returns the number after "name:" in /proc/PID/file."""
    with open('/proc/%d/%s' % (pid, file)) as lines:
        return next(int(line.split()[1]) for line in lines
                    if line.startswith(name + ':'))


def written_bytes(pid: int) -> int:
    return proc_field(pid, 'io', 'write_bytes')
