"""One run of recipes.py: eight workers on fresh paths of an ensemble that is
used again, faults, then calm, until everybody gets on again, and a judgement."""

import json
import os
import signal
import subprocess
import time
from typing import List, Optional

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.retry import KazooRetry

import recipes_check as check
import recipes_faults as faults
import recipes_proxy
from harness.ensemble import Ensemble
from harness.padding import PADDING

STEP_S = 0.004      # of the schedule
CALM_S = 30         # from the end of the faults until everybody gets on
STOP_S = 20         # a worker's way out
SERVE_S = 60
ADMIN_S = 30
CONFIG = 'tickTime=200\nsnapCount=20000\n'
USING = ('got', 'look', 'wrote', 'foreign', 'taken', 'entered')
RECIPES = ('lock', 'rwlock', 'semaphore', 'election', 'queue', 'priority',
           'barrier', 'double', 'member', 'counter', 'cache', 'partition')
CLAIMS = RECIPES[:4]
LEASES = 3
SHARES = 12
SETTLED = '/settled'


def now_us():
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC) // 1000


class Stuck(Exception):
    """Somebody did not get on."""


class Rig:
    """What outlives a run: servers, proxies, a client of our own."""

    def __init__(self, kind, worker, directory):
        self.kind = kind
        self.worker = worker
        self.directory = directory
        self.ensemble = Ensemble(servers=faults.SERVERS, kind=kind,
                                 config=CONFIG, heap='128m',
                                 args=('-XX:TieredStopAtLevel=1',
                                       '-XX:+UseSerialGC')
                                 if kind == 'apache' else ())
        self.proxy = recipes_proxy.Proxy()
        self.admin = None

    def __enter__(self):
        self.ensemble.start()
        self.ensemble.wait_serving(SERVE_S)
        self.doors = [self.proxy.door([m.address
                                       for m in self.ensemble.servers])
                      for _ in range(faults.WORKERS)]
        retry = KazooRetry(max_tries=-1, max_delay=0.2, deadline=ADMIN_S)
        self.admin = KazooClient(self.ensemble.hosts, timeout=4,
                                 connection_retry=KazooRetry(
                                     max_tries=-1, max_delay=0.1),
                                 command_retry=retry)
        self.admin.start(ADMIN_S)
        self.ask('ensure_path', SETTLED)
        return self

    def __exit__(self, kind, value, trace):
        if self.admin is not None:
            self.admin.stop()
            self.admin.close()
        self.proxy.close()
        self.ensemble.close()

    def ask(self, method, *args, **named):
        return self.admin.retry(getattr(self.admin, method), *args, **named)

    def settle(self):
        """What was answered to anybody is seen by our reads behind this. A
        sync would not do: an Apache leader that was stopped, and does not yet
        know of the next one, answers it."""
        self.ask('set', SETTLED, b'')

    def children(self, path):
        try:
            return self.ask('get_children', path)
        except NoNodeError:
            return []

    def get(self, path):
        """(data, stat), None when there is none."""
        try:
            return self.ask('get', path)
        except NoNodeError:
            return None


class Worker:
    """One of the eight places: a process at a time, one life after another."""

    def __init__(self, run, number):
        self.run = run
        self.number = number
        self.door = run.rig.doors[number]
        self.path = os.path.join(run.directory, '%d.jsonl' % number)
        self.errors = os.path.join(run.directory, '%d.stderr' % number)
        self.life = -1
        self.process = None
        self.paused = False
        self.start_at = None  # the next life begins
        self.rows = []
        self.offset = 0
        self.done, self.broken = [], 0  # of its door, at the end

    def seed(self) -> int:
        return hash_of('%s %d %d' % (self.run.key, self.number, self.life))

    def command(self) -> List[str]:
        """What all lives have in common."""
        return [self.run.rig.worker, '--recipe', self.run.recipe,
                '--path', self.run.path, '--id', str(self.number),
                '--timeout', str(self.run.timeout_ms),
                '--count', str(self.run.count), '--layout', self.run.layout,
                '--bug', self.run.bug]

    def start(self):
        self.life += 1
        self.start_at = None
        command = ['setpriv', '--pdeathsig', 'KILL'] + self.command() + [
            '--hosts', self.door.hosts, '--life', str(self.life),
            '--seed', str(self.seed())]
        with open(self.path, 'ab') as out, open(self.errors, 'ab') as err:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=out, stderr=err,
                bufsize=0, start_new_session=True)

    @property
    def alive(self):
        return self.process is not None

    def tell(self, word):
        try:
            self.process.stdin.write(word.encode() + b'\n')
        except OSError:
            pass  # it died: reap() sees that

    def kill(self):
        self.note('x-kill')
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        self.process = None
        self.paused = False

    def pause(self):
        self.note('x-pause')
        self.process.send_signal(signal.SIGSTOP)
        self.paused = True

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.paused = False
        self.note('x-resume')

    def reap(self):
        """Whether it ended by itself; a finding unless it died as it said."""
        status = self.process.poll()
        if status is None:
            return False
        self.process.stdin.close()
        self.process = None
        self.paused = False
        self.note('x-kill')
        self.read()
        said = any(row['e'] == 'die' and row['i'] == self.life
                   for row in self.rows[-20:])
        if status != -signal.SIGKILL or not said:
            self.run.finding('worker %d.%d ended with %d\n%s' % (
                self.number, self.life, status, self.error_text()))
        return True

    def error_text(self):
        with open(self.errors, errors='replace') as err:
            return err.read()[-3000:]

    def note(self, event):
        self.run.notes.append({'t': now_us(), 'w': self.number,
                               'i': self.life, 'e': event})

    def read(self):
        """What it has written since."""
        try:
            with open(self.path, 'rb') as lines:
                lines.seek(self.offset)
                data = lines.read()
        except FileNotFoundError:
            return
        whole = data[:data.rfind(b'\n') + 1]
        self.offset += len(whole)
        self.rows += [json.loads(line) for line in whole.splitlines()]


def hash_of(text):
    """The same in every process."""
    value = 1469598103934665603
    for byte in text.encode():
        value = (value ^ byte) * 1099511628211 % (1 << 63)
    return value


class Run:
    worker_type = Worker

    def __init__(self, rig, recipe, number, turn, options):
        self.rig = rig
        self.recipe = recipe
        self.bug = options.bug
        self.key = '%d %d' % (options.seed, number)
        self.number = number
        self.turn = turn
        self.seed = options.seed
        self.seconds = options.seconds
        self.path = '/%s-%d' % (recipe, number)
        self.directory = os.path.join(rig.directory, '%s-%d' % (
            recipe, number))
        os.makedirs(self.directory)
        drawn = hash_of('run ' + self.key)
        self.timeout_ms = (600, 800, 1200)[drawn % 3]
        self.layout = ('kazoo', 'curator')[drawn // 3 % 2] \
            if recipe in ('lock', 'semaphore', 'election', 'counter') and \
            not options.bug else 'kazoo'
        self.padded = (self.seed + turn) % 2 == 1 or \
            self.bug == 'false-handover'
        self.count = {'double': faults.WORKERS,
                      'partition': SHARES}.get(recipe, LEASES)
        self.notes = []
        self.findings = []
        self.workers = []
        self.later = []  # (moment, function)
        self.busy = set()  # servers that a fault has
        self.faults = 0
        self.say = options.say

    def finding(self, text):
        self.findings.append(text)

    # ---- the whole

    def go(self):
        self.prepare()
        self.workers = [self.worker_type(self, i)
                        for i in range(faults.WORKERS)]
        cuts = faults.planned_cuts(recipes_proxy.Cut, self.seed, self.recipe,
                                   self.turn)
        for worker in self.workers:
            worker.door.plan(cuts[worker.number])
            worker.start()
        try:
            self.play()
            self.mend()
            try:
                self.wait_progress()
            except Stuck as why:
                self.finding('%s; below %s: %s' % (why, self.path,
                                                   self.nodes(self.path)))
            self.stop()
        finally:
            for worker in self.workers:
                if worker.alive:
                    worker.kill()
            for member in self.rig.ensemble.servers:
                if member.paused:
                    member.resume()
        self.judge()
        with open(os.path.join(self.directory, 'all.jsonl'), 'w') as out:
            out.writelines(json.dumps(row) + '\n' for row in self.rows)
        for worker in self.workers:
            worker.done = worker.door.done
            worker.broken = worker.door.broken
            worker.door.reset()
        return self

    def pad(self):
        """Adds children that belong to no worker, so that eight workers
        take the shortcuts for long wait queues and large groups."""
        parent = self.path + {
            ('semaphore', 'kazoo'): '-__lock__',
            ('semaphore', 'curator'): '/locks',
            ('partition', 'kazoo'): '/members'
        }.get((self.recipe, self.layout), '')
        for number in range(PADDING):
            self.rig.ask('ensure_path', '%s/pad%d' % (parent, number))

    def prepare(self):
        ask = self.rig.ask
        if self.padded and (self.recipe in CLAIMS or
                            self.recipe in ('member', 'partition')):
            self.pad()
        if self.recipe in CLAIMS or self.recipe == 'double':
            ask('ensure_path', self.path + '-reg')
            ask('set', self.path + '-reg', b'0')
        if self.recipe in CLAIMS:
            ask('ensure_path', self.path + '-plain')
        if self.recipe in ('barrier', 'cache'):
            ask('ensure_path', self.path)
        if self.recipe == 'barrier':
            ask('ensure_path', self.path + '/b-000000')

    @property
    def rows(self):
        rows = list(self.notes)
        for worker in self.workers:
            worker.read()
            rows += worker.rows
        return sorted(rows, key=lambda row: row['t'])

    # ---- faults

    def play(self):
        start = time.monotonic()
        due = faults.draw(self.key, self.rig.kind, self.seconds)
        for fault in due:
            self.say('  schedule %s' % (fault,))
        while time.monotonic() < start + self.seconds or self.later:
            now = time.monotonic()
            while due and start + due[0].at <= now:
                self.begin(due.pop(0))
            for entry in [e for e in self.later if e[0] <= now]:
                self.later.remove(entry)
                entry[1]()
            self.look_after_workers(now)
            time.sleep(STEP_S)

    def look_after_workers(self, now):
        for worker in self.workers:
            if worker.alive and worker.reap():
                worker.start_at = now + 0.05
            if not worker.alive and worker.start_at is not None and \
                    worker.start_at <= now:
                worker.start()

    def in_seconds(self, seconds, function):
        self.later.append((time.monotonic() + seconds, function))

    def begin(self, fault):
        if fault.kind.startswith(('server', 'leader', 'most')):
            done = self.begin_server(fault)
        else:
            done = self.begin_worker(fault)
        self.faults += done
        self.say('  %s %s' % ('do' if done else 'not now', fault))

    def server_targets(self, fault):
        servers = self.rig.ensemble.servers
        if fault.kind.startswith('leader'):
            return [m for m in servers if m.mode() == 'leader'][:1]
        first = fault.target
        count = 2 if fault.kind == 'most-pause' else 1
        return [servers[(first + i) % len(servers)] for i in range(count)]

    def begin_server(self, fault):
        targets = self.server_targets(fault)
        if self.busy or not targets:
            return False
        self.busy = set(targets)
        self.note_server('x-server')
        for member in targets:
            if fault.kind.endswith('kill'):
                member.kill()
            else:
                member.pause()
        self.in_seconds(fault.seconds, lambda: self.end_server(targets))
        return True

    def end_server(self, targets):
        for member in targets:
            if member.paused:
                member.resume()
            elif not member.alive():
                member.start()
        self.busy = set()
        self.note_server('x-server-back')

    def note_server(self, event):
        self.notes.append({'t': now_us(), 'w': -1, 'i': 0, 'e': event})

    def target_worker(self, fault):
        living = [w for w in self.workers if w.alive and not w.paused]
        if fault.target != 'user':
            return next((w for w in living if w.number == fault.target), None)
        for worker in living:
            worker.read()
        users = [w for w in living if w.rows and w.rows[-1]['e'] in USING]
        pick = users or living
        return pick[hash_of(str(fault)) % len(pick)] if pick else None

    def begin_worker(self, fault):
        worker = self.target_worker(fault)
        if worker is None:
            return False
        if fault.kind == 'worker-kill':
            worker.kill()
            # Those who raise and lift, and who are counted, must come back.
            for_good = fault.how == 'for good' and \
                self.recipe not in ('double', 'barrier')
            if not for_good:
                worker.start_at = time.monotonic() + fault.seconds
        elif fault.kind == 'worker-pause':
            worker.pause()
            self.in_seconds(fault.seconds, lambda: worker.paused and
                            worker.resume())
        else:
            worker.door.cut_now(fault.how)
            if fault.kind == 'refuse':
                worker.door.refuse(fault.how, fault.seconds)
        return True

    def mend(self):
        for worker in self.workers:
            worker.door.mend()
            if not worker.alive and worker.start_at is not None:
                worker.start()
        for member in self.rig.ensemble.servers:
            if not member.alive():
                self.finding('%r ended by itself\n%s' % (
                    member, member.log_text()[-3000:]))
                member.start()
        self.calm_at = now_us()
        for worker in self.living():
            worker.tell('calm')

    # ---- calm

    def living(self):
        return [w for w in self.workers if w.alive]

    def wait_progress(self):
        """Until everybody alive gets on, and what must be equal is."""
        condition = getattr(self, 'calm_' + self.recipe, self.calm_claims)
        end = time.monotonic() + CALM_S
        while True:
            self.look_after_workers(time.monotonic())
            why = condition()
            if why is None:
                return
            if time.monotonic() > end:
                raise Stuck('%d s after the last fault: %s' % (CALM_S, why))
            time.sleep(0.02)

    def behind(self, ready):
        """Who has no row since the faults for which ready(row) is so."""
        for worker in self.living():
            worker.read()
            if not any(row['t'] > self.calm_at and ready(row)
                       for row in reversed(worker.rows)):
                return 'worker %d.%d waits: %s' % (
                    worker.number, worker.life,
                    worker.rows[-1] if worker.rows else 'not a word')
        return None

    def calm_claims(self):
        return self.behind(lambda row: row['e'] == 'got')

    def calm_queue(self):
        # A put under way when the faults ended may come later than an empty
        # queue is seen: by then everybody must have looked for more.
        late = self.behind(lambda row: row['e'] in ('taken', 'not-taken'))
        if late:
            return late
        left = self.remaining()
        return '%d items are left: %s' % (len(left), left[:3]) if left \
            else None

    calm_priority = calm_queue

    def remaining(self):
        path = self.path + '/entries'
        self.rig.settle()
        found = []
        for node in self.rig.children(path):
            answer = self.rig.get(path + '/' + node)
            if answer is not None:
                found.append((node, answer[0].decode()))
        return found

    def calm_barrier(self):
        lifted = [row for row in self.rows
                  if row['e'] == 'lifted' and row['code'] == check.OK and
                  row['t'] > self.calm_at]
        if not lifted:
            return 'nobody lifts the barrier'
        last = lifted[0]['round']
        for worker in self.living():
            if worker.number != 0 and not any(
                    row['e'] == 'passed' and row['code'] == check.OK and
                    row['round'] >= last and row['i'] == worker.life
                    for row in worker.rows):
                return 'worker %d did not pass barrier %d' % (worker.number,
                                                              last)
        return None

    def calm_double(self):
        return self.behind(lambda row: row['e'] == 'left' and
                           row['code'] == check.OK)

    def calm_member(self):
        self.rig.settle()
        tree = {}
        for name in self.rig.children(self.path):
            answer = self.rig.get('%s/%s' % (self.path, name))
            if answer is not None:
                tree[name] = answer[0].decode()
        return check.group_differences(
            self.rows, [w.number for w in self.living()], tree)

    def calm_partition(self) -> Optional[str]:
        self.rig.settle()
        owners = [answer[0].decode() for answer in (
            self.rig.get('%s/shares/%d' % (self.path, share))
            for share in range(SHARES)) if answer is not None]
        return check.uneven(owners, ['w%d' % w.number for w in self.living()],
                            SHARES)

    def calm_counter(self):
        return self.behind(lambda row: row['e'] == 'added' and
                           row['code'] == check.OK)

    def tree(self, path):
        answer = self.rig.get(path)
        if answer is None:
            return {}
        data, stat = answer
        found = {path[len(self.path):]: [data.decode(), stat.version,
                                         stat.czxid, stat.mzxid]}
        for name in self.rig.children(path):
            found.update(self.tree('%s/%s' % (path, name)))
        return found

    def calm_cache(self):
        asked = now_us()
        for worker in self.living():
            worker.tell('dump')
        self.rig.settle()
        tree = self.tree(self.path)
        for worker in self.living():
            row = self.dump_of(worker, asked)
            if row is None:
                return 'worker %d says nothing' % worker.number
            why = check.cache_difference('worker %d.%d' % check.who(row),
                                         row['nodes'], tree)
            if why:
                return why
        return None

    def dump_of(self, worker, asked):
        end = time.monotonic() + 2
        while worker.alive and time.monotonic() < end:
            worker.read()
            for row in reversed(worker.rows):
                if row['e'] == 'dump' and row['t'] > asked:
                    return row
            time.sleep(0.01)
        return None

    # ---- the end

    def nodes(self, path):
        """What stands below, and whose it is: for people."""
        found = []
        for name in sorted(self.rig.children(path))[:20]:
            answer = self.rig.get('%s/%s' % (path, name))
            if answer is not None:
                found.append('%s of 0x%x' % (name, answer[1].ephemeralOwner))
        return found

    def stop(self):
        for worker in self.living():
            worker.process.stdin.close()
        end = time.monotonic() + STOP_S
        for worker in self.living():
            try:
                status = worker.process.wait(max(end - time.monotonic(), 0.1))
            except subprocess.TimeoutExpired:
                worker.read()
                self.finding('worker %d.%d does not end: %s' % (
                    worker.number, worker.life, worker.rows[-1:]))
                continue
            worker.process = None
            if status != 0:
                self.finding('worker %d.%d ended with %d\n%s' % (
                    worker.number, worker.life, status, worker.error_text()))

    def judge(self):
        rows = self.rows
        if self.recipe in CLAIMS:
            self.findings += check.check_claims(rows, LEASES)
        elif self.recipe in ('queue', 'priority'):
            self.findings += check.check_queue(rows, self.remaining())
        elif self.recipe == 'barrier':
            self.findings += check.check_barrier(rows)
        elif self.recipe == 'double':
            self.findings += check.check_double(rows, self.count)
        elif self.recipe == 'member':
            self.findings += check.check_group(rows)
        elif self.recipe == 'partition':
            self.findings += check.check_partition(rows)
        elif self.recipe == 'counter':
            self.findings += check.check_counter(rows, self.final_count())

    def final_count(self):
        self.rig.settle()
        answer = self.rig.get(self.path)
        if answer is None:
            return 0
        if self.layout == 'curator':
            return int.from_bytes(answer[0], 'big', signed=True)
        return int(answer[0])

    @property
    def operations(self):
        """Uses of the recipe that were answered."""
        return sum(1 for row in self.rows if row['e'] in (
            'got', 'failed', 'released', 'wrote', 'is-put', 'taken',
            'not-taken', 'finished', 'returned', 'passed', 'raised', 'lifted',
            'entered', 'left', 'joined', 'away', 'is-set', 'added',
            'changed'))
