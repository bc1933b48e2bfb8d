"""Starts Corral, ZooKeeper and the floor, and measures the total cost of a
load, which includes the background work that follows the load."""

import contextlib
import itertools
import json
import os
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, ContextManager, Dict, Iterator, List

import benchlib
import holders
import rig
from harness import SOURCE, processes, zkwire
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member

# Downloads and compiled helper programs are kept in this directory.
TOOLS = os.path.join(SOURCE, 'build-tests', 'bench')
HERE = os.path.dirname(os.path.abspath(__file__))

# Together with the harness's initLimit and syncLimit, these are the settings
# of ZooKeeper's zoo_sample.cfg.
CONFIG = rig.CONFIG + 'tickTime=2000\n'
ZOOKEEPER_HEAP = '1000m'  # The default of zkServer.sh.
SECOND_IDENTITY_READS_PER_S = 5
POLL_S = 0.1
IDLE_CORES = 0.03  # A server that uses less CPU time than this is idle.
IDLE_DEADLINE_S = 600
BURST_PER_S = 10000
WARM_UP_LOADS = '-c 12 -d 100 set', '-c 48 mixed', '-c 12 -d 100 get'
# A JVM is warm when compilation takes less than this share of the CPU time.
WARM_JIT_SHARE = 0.1

# The figures of one run. cpu_us and disk_bytes are per operation.
Sample = Dict[str, float]


class Standalone(Ensemble):
    """A single server whose configuration has no server lines."""

    def server_lines(self) -> str:
        return ''


def has_active_thread(pid: int) -> bool:
    """Returns true if a thread is runnable or is waiting for the disk."""
    return any(processes.state_of(int(thread)) in 'RD'
               for thread in os.listdir('/proc/%d/task' % pid))


def outstanding(report: benchlib.Report) -> int:
    """Returns the number of requests that were in flight when a load ended.
    The report omits them, although the servers have worked on them."""
    if report.get('workload') not in ('get', 'set', 'mixed'):
        return 0
    if report['rate']:
        sent = int(report['rate'] * report['seconds'])
        return max(sent - report['operations'], 0)
    return report['connections'] * report['depth']


class Service:
    """The running servers of one product."""

    # The servers are idle after they have done no work for this long.
    quiet_s = quiet_after_burst_s = 0.3

    def __init__(self, ensemble: Ensemble) -> None:
        self.ensemble = ensemble.running()

    def __enter__(self) -> 'Service':
        return self

    def __exit__(self, *exception: Any) -> None:
        self.ensemble.__exit__(*exception)

    @property
    def pids(self) -> List[int]:
        return [server.pid for server in self.ensemble.servers]

    def cpu_s(self) -> float:
        return sum(map(benchlib.process_cpu_s, self.pids))

    def disk_bytes(self) -> int:
        return sum(map(benchlib.written_bytes, self.pids))

    def memory_bytes(self, field: str = 'VmRSS') -> int:
        """Returns the resident memory, or the peak if field is VmHWM."""
        return sum(benchlib.proc_field(pid, 'status', field) * 1024
                   for pid in self.pids)

    def wait_idle(self, burst: bool = True) -> None:
        """Waits until the servers have finished their background work."""
        quiet_s = self.quiet_after_burst_s if burst else self.quiet_s
        polls = round(quiet_s / POLL_S)
        limit_s = IDLE_CORES * quiet_s * len(self.pids)
        used = [self.cpu_s()]
        while (len(used) <= polls or used[-1] - used[-1 - polls] > limit_s or
               any(map(has_active_thread, self.pids))):
            if len(used) * POLL_S > IDLE_DEADLINE_S:
                raise SystemExit('the servers are still busy %d s after the '
                                 'load has ended' % IDLE_DEADLINE_S)
            time.sleep(POLL_S)
            used.append(self.cpu_s())

    def restart(self) -> float:
        """Kills a standalone server, and returns the seconds that it then
        needs to start serving."""
        server, = self.ensemble.servers
        server.kill()
        began = time.monotonic()
        server.start()
        self.ensemble.wait_serving(IDLE_DEADLINE_S)
        return time.monotonic() - began

    def wait_in_sync(self, server: Member) -> None:
        rig.wait_in_sync(self.ensemble, server)

    def stop_gracefully(self, server: Member) -> None:
        """Sends SIGTERM, as systemd and `zkServer.sh stop` do."""
        server.stop()

    def try_put(self, server: Member, key: str, value: bytes) -> bool:
        with contextlib.suppress(OSError, AssertionError), \
                zkwire.open_session(server.address) as conn:
            reply = conn.ask('setData', path=key, data=value)
            if reply is None or reply.err != 0:
                conn.must('create', path=key, data=value)
            return True
        return False

    def put(self, key: str, value: bytes) -> None:
        """Writes a key through a running server, and retries on failure."""
        servers = itertools.cycle(filter(Member.alive, self.ensemble.servers))
        wait_for(lambda: self.try_put(next(servers), key, value),
                 'a successful write', IDLE_DEADLINE_S)

    def command(self, hosts: str, arguments: str) -> List[str]:
        return benchlib.bench_command(hosts, '-w 0 --keep ' + arguments,
                                      self.pids)

    def load(self, arguments: str, hosts: str = '') -> benchlib.Report:
        """Runs the load generator, by default against all servers."""
        report = benchlib.finish_bench(benchlib.start_bench(
            self.command(hosts or self.ensemble.hosts, arguments)))
        if report['errors'] or not (report['operations'] or
                                    report['workload'] == 'idle'):
            raise SystemExit('"%s" failed: %d operations, %d errors' % (
                arguments, report['operations'], report['errors']))
        return report

    def warm_up(self, limit_s: float) -> None:
        for load in WARM_UP_LOADS:
            self.load('-t %g --filled %s' % (min(limit_s, 0.5), load))
        self.wait_idle()

    def second_identity(self) -> ContextManager[None]:
        return occasional_reads(self.ensemble)

    def measure_call(self, load: Callable[[], benchlib.Report],
                     identities: int = 2) -> Sample:
        """Measures from the start of a load until the servers are idle."""
        with (self.second_identity() if identities > 1 else
              contextlib.nullcontext()):
            cpu_s, disk_bytes = self.cpu_s(), self.disk_bytes()
            report = load()
        self.wait_idle(report['per_second'] > BURST_PER_S and
                       report.get('workload') not in ('get', 'watch'))
        count = report['operations'] + outstanding(report)
        sample = {'per_second': report['per_second'],
                  'cpu_us': (self.cpu_s() - cpu_s) * 1e6 / count,
                  'disk_bytes': (self.disk_bytes() - disk_bytes) / count,
                  'peak_bytes': self.memory_bytes('VmHWM')}
        if 'latency_us' in report:
            sample.update(p50_us=benchlib.p50_us(report),
                          p99_us=benchlib.p99_us(report))
        return sample

    def measure(self, arguments: str, hosts: str = '',
                identities: int = 2) -> Sample:
        return self.measure_call(lambda: self.load(arguments, hosts),
                                 identities)


@contextlib.contextmanager
def occasional_reads(ensemble: Ensemble) -> Iterator[None]:
    """Sends a few reads per second to the leader as a digest user. The load
    generator does not authenticate, so it has a different identity."""
    stopped = threading.Event()

    def read() -> None:
        while not stopped.wait(1 / SECOND_IDENTITY_READS_PER_S):
            conn.must('getData', path='/')

    with zkwire.open_session(ensemble.leader().address, timeout_s=120) as conn:
        conn.call(-4, 'auth', scheme='digest', auth='second:identity')
        conn.must('getData', path='/')
        with ThreadPoolExecutor() as pool:
            reader = pool.submit(read)
            try:
                yield
            finally:
                stopped.set()
        reader.result()
        conn.must('closeSession')


def new_ensemble(count: int, config: str = '', **options: Any) -> Ensemble:
    shape = Standalone if count == 1 else Ensemble
    return shape(servers=count, config=CONFIG + config, **options)


class Corral(Service):
    # A checkpoint starts up to a second after a write. The history postpones
    # background work for up to two seconds after a burst of writes.
    quiet_s, quiet_after_burst_s = 1.2, 2.2

    def __init__(self, count: int, corrald: str, config: str = '') -> None:
        ensemble = new_ensemble(count, config)
        for server in ensemble.servers:
            server.binary = os.path.abspath(corrald)
        super().__init__(ensemble)


class ZooKeeper(Service):
    def __init__(self, count: int, heap: str = ZOOKEEPER_HEAP,
                 config: str = '') -> None:
        select_zookeeper()
        # Keep the compiler threads alive, so that jit_cpu_s() can read them.
        super().__init__(new_ensemble(
            count, kind='apache', heap=heap,
            # Java's default of 50 overflows when thousands of clients connect.
            config='clientPortListenBacklog=4096\n' + config,
            args=['-XX:-UseDynamicNumberOfCompilerThreads']))

    def jit_cpu_s(self) -> float:
        """Returns the CPU time of the JVMs' compiler threads."""
        total_ns = 0
        for pid in self.pids:
            for task in Path('/proc/%d/task' % pid).iterdir():
                with contextlib.suppress(FileNotFoundError,
                                         ProcessLookupError):
                    if 'Compiler' in (task / 'comm').read_text():
                        total_ns += int(
                            (task / 'schedstat').read_text().split()[0])
        return total_ns / 1e9

    def measure_call(self, load: Callable[[], benchlib.Report],
                     identities: int = 2) -> Sample:
        cpu_s, jit_cpu_s = self.cpu_s(), self.jit_cpu_s()
        sample = super().measure_call(load, identities)
        return {**sample, 'jit_share': (
            self.jit_cpu_s() - jit_cpu_s) / (self.cpu_s() - cpu_s)}

    def warm_up(self, limit_s: float) -> None:
        """Repeats the loads until the JVMs have compiled them, or for about
        limit_s for each server. The compilers have the cores to themselves
        while measure() waits for the servers to become idle."""
        end = time.monotonic() + limit_s * len(self.pids)
        shares: List[float] = []
        for load in itertools.cycle(WARM_UP_LOADS):
            shares.append(self.measure('-t %g --filled %s' % (
                min(limit_s, 2), load))['jit_share'])
            recent = shares[-len(WARM_UP_LOADS):]
            if len(recent) == len(WARM_UP_LOADS) and (
                    max(recent) < WARM_JIT_SHARE or time.monotonic() > end):
                return


def select_zookeeper() -> str:
    """Makes this process and its children use the current ZooKeeper, unless
    APACHE_JARS selects a release. The first call downloads the jars. Returns
    the version."""
    directory = os.path.join(TOOLS, holders.ZOOKEEPER.replace(':', '-'))
    jars = os.path.join(directory, 'jars')
    if 'APACHE_JARS' not in os.environ:
        os.environ['APACHE_JARS'] = (jars if os.path.isdir(jars) else
                                     holders.apache_server(directory))
    for jar in Path(os.environ['APACHE_JARS']).glob('zookeeper-[0-9]*.jar'):
        return jar.stem.partition('-')[2]
    raise SystemExit('cannot find zookeeper-VERSION.jar in ' +
                     os.environ['APACHE_JARS'])


def measure_floor(rate: int, seconds: float) -> Sample:
    """Runs floor.c on the file system that the servers use."""
    source, program = Path(HERE, 'floor.c'), Path(TOOLS, 'floor')
    if (not program.exists() or
            program.stat().st_mtime < source.stat().st_mtime):
        os.makedirs(TOOLS, exist_ok=True)
        subprocess.run(['cc', '-O2', '-D_GNU_SOURCE', '-o', program, source],
                       check=True)
    return json.loads(processes.capture(
        [program, str(rate), str(seconds)], status=0, timeout=seconds + 120,
        cwd=tempfile.gettempdir()).stdout)
