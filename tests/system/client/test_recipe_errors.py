#!/usr/bin/env python3
"""Tests how every recipe, in libcorral and on the command line, handles an
ACL, a subtree ACL, a hard quota, a full disk and session expiration. Each
recipe must report the real cause, and none may hang."""

import concurrent.futures
import ctypes
import os
import queue
import re
import signal
import subprocess
import threading
from typing import Any, Callable, Dict, List, NamedTuple, Optional

from harness import SOURCE, libcorral, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.fenced import SUPER
from harness.kazoo_client import Kazoo
from harness.libcorral import (EXPIRED, LOST, NO_AUTH, OK, QUOTA, Client, call,
                               check, create, reason)
from harness.lock_names import without_companions
from harness.recipe_world import World, new_world

DEADLINE_S = 30
CLOSED = 'digest:other:secret:cdrwa'
LOCK, WRITE_LOCK, SEMAPHORE, LEADER = 0, 2, 3, 4
CREATE, DELETE, EPHEMERAL = 0, 1, 1


def start(function: Callable[..., None], *args: Any) -> Any:
    """Returns a future for the code. A hanging thread does not keep the
    process from exiting."""
    future: Any = concurrent.futures.Future()

    def run() -> None:
        try:
            function(*args)
            future.set_result(OK)
        except libcorral.Failed as error:
            future.set_result(error.code)
        except Exception as error:
            future.set_exception(error)
    threading.Thread(target=run, daemon=True).start()
    return future


# Each function uses a recipe, and raises Failed if that reports an error.

def acquire(kind: int, leases: int = 0) -> Callable[[Client, str], None]:
    def use(client: Client, path: str) -> None:
        check('claim_acquire_wait', client.claim(path, kind, leases, 1), -1)
    return use


def put(client: Client, path: str) -> None:
    check('queue_put_wait', client.queue(path), 'item', 4, 100)


def take(client: Client, path: str) -> None:
    check('item_finish_wait',
          create('queue_take_wait', client.queue(path), -1))


def enter(client: Client, path: str) -> None:
    check('double_barrier_enter_wait', client.recipe(
        'double_barrier_create', 'double_barrier_destroy', path, 2), -1)


def join(client: Client, path: str) -> None:
    check('member_wait', client.recipe(
        'member_join', 'member_leave', path, 'name', '', 0, None, None), -1)


def first_outcome(outcomes: 'queue.Queue[int]') -> None:
    code = outcomes.get()
    if code != OK:
        raise libcorral.Failed(code)


def watch_group(client: Client, path: str) -> None:
    """Waits for the first member."""
    outcomes: 'queue.Queue[int]' = queue.Queue()
    client.recipe(
        'group_subscribe', 'group_destroy', path,
        libcorral.ChangeFn(
            lambda _, kind: outcomes.put(OK) if kind == 0 else None),
        libcorral.CodeFn(lambda _, code: outcomes.put(code)), None)
    first_outcome(outcomes)


def watch_leader(client: Client, path: str) -> None:
    """Waits for the first report."""
    outcomes: 'queue.Queue[int]' = queue.Queue()
    client.recipe(
        'leader_watch_create', 'leader_watch_destroy', path,
        libcorral.ResultFn(lambda _, result: outcomes.put(
            OK if result[0].code == libcorral.NO_NODE else result[0].code)),
        None)
    first_outcome(outcomes)


def write_under_lock(client: Client, path: str) -> None:
    lock = client.claim(path)
    check('claim_acquire_wait', lock, -1)
    check('guarded_multi_wait', lock, None, ctypes.byref(libcorral.Operation(
        path=path.encode() + b'-result')), 1, None)


def partition(client: Client, path: str) -> None:
    """Waits for the only partition."""
    outcomes: 'queue.Queue[int]' = queue.Queue()
    client.recipe('partition_join', 'partition_leave', path, ctypes.byref(
        libcorral.PartitionOptions(
            count=1,
            changed=libcorral.ChangeFn(lambda _, kind: outcomes.put(OK)),
            ended=libcorral.CodeFn(lambda _, code: outcomes.put(code)))))
    first_outcome(outcomes)


def cache(client: Client, path: str) -> None:
    check('cache_wait',
          client.recipe('cache_create', 'cache_destroy', path, None, None), -1)


def direct(name: str, *args: Any) -> Callable[[Client, str], None]:
    return lambda client, path: check(name, client.handle, path, *args)


def nothing(client: Client, path: str) -> None:
    pass


class Recipe(NamedTuple):
    functions: str  # the functions of recipes.h that the row covers
    use: Callable[[Client, str], None]
    command: str  # the equivalent command line, or ''
    writes: bool  # whether the recipe creates a znode below a new path
    # Makes `use` wait. The value is None if the recipe never waits.
    block: Optional[Callable[[Client, str], None]] = None
    # Ends the wait, after the blocking session has been closed.
    unblock: Callable[[Client, str], None] = nothing


RECIPES = {
    'lock': Recipe('claim|lock|unlock', acquire(0), 'lock PATH -- true', True,
                   acquire(0)),
    'leader': Recipe('claim', acquire(LEADER), 'elect PATH -- true', True,
                     acquire(LEADER)),
    'semaphore': Recipe('claim', acquire(SEMAPHORE, 1),
                        'semaphore -n 1 --layout curator PATH -- true', True,
                        acquire(SEMAPHORE, 1)),
    'line': Recipe('claim', direct('claim_line_wait', None), 'contenders PATH',
                   False),
    'observe': Recipe('leader', watch_leader, '', False),
    'guarded': Recipe('guarded', write_under_lock, '', True),
    'put': Recipe('queue', put, 'queue put PATH item', True),
    'take': Recipe('queue|item', take, 'queue take PATH', True, nothing, put),
    'raise': Recipe('barrier', lambda client, path: check(
        'barrier_raise_wait', client.handle, path + '/b'),
        'barrier raise PATH/b', True),
    'barrier': Recipe('barrier', direct('barrier_wait', -1),
                      'barrier wait PATH', False, direct('barrier_raise_wait'),
                      direct('barrier_lift_wait')),
    'enter': Recipe('double', enter, 'barrier enter PATH 2', True, nothing,
                    enter),
    'join': Recipe('member', join, 'member join PATH name -- true', True,
                   join),
    'members': Recipe('members', direct('members_wait', None),
                      'member list PATH', False),
    'group': Recipe('group', watch_group, 'member watch PATH', False,
                    direct('make_path_wait'), join),
    'partition': Recipe('partition', partition, 'partition PATH 1', True,
                        partition),
    'counter': Recipe('counter', direct('counter_add_wait', 0, 1, None),
                      'counter PATH 1', True),
    'delete': Recipe('delete', direct('delete_tree_wait', None),
                     'deleteall PATH', False),
    'children': Recipe('children', direct('children_data_wait', None), '',
                       False),
    'cache': Recipe('cache', cache, '', False)}
WAITING = {name: row for name, row in RECIPES.items() if row.block}
STATUS = {NO_AUTH: (6, 'permission denied'), QUOTA: (9, 'quota|disk'),
          EXPIRED: (7, 'session')}


def test_every_recipe_in_the_header_is_tested() -> None:
    declared: set[str] = set()
    for name in 'recipes', 'locks', 'queues', 'barriers', 'groups':
        with open(f'{SOURCE}/client-lib/corral/{name}.h') as header:
            declared.update(re.findall(
                r'CORRAL_(?:API|SIZED)[^;(]*\bcorral_([a-z]+)\w*\(',
                header.read()))
    equal(declared, {word for row in RECIPES.values()
                     for word in row.functions.split('|')})


class Runs:
    """Runs recipes concurrently, each through the library at /t/lib-NAME and
    through its command at /t/cli-NAME."""

    def __init__(self, world: World, rows: Dict[str, Recipe],
                 block: bool = False) -> None:
        self.world = world
        self.blockers = {}
        self.clients: List[Client] = []
        self.futures, self.commands = {}, {}
        for name, row in rows.items():
            for path in '/t/lib-' + name, '/t/cli-' + name:
                if block and row.block:
                    self.blockers[path] = row, world.client(SUPER)
                    row.block(self.blockers[path][1], path)
        for name, row in rows.items():
            self.clients.append(world.client())
            self.futures[name] = start(row.use, self.clients[-1],
                                       '/t/lib-' + name)
            if row.command:
                self.commands[name] = Cli(world.hosts).start(
                    *row.command.replace('PATH', '/t/cli-' + name).split(),
                    stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                    stderr=subprocess.PIPE, text=True)

    def unblock(self) -> None:
        for path, (row, blocker) in self.blockers.items():
            self.world.root('session', 'close', blocker.session)
            start(row.unblock, self.world.client(SUPER), path)

    def expect(self, code: int, text: str = '') -> None:
        status, pattern = STATUS[code]
        for name, future in self.futures.items():
            equal((name, future.result(DEADLINE_S)), (name, code))
        for name, command in self.commands.items():
            said = command.communicate(timeout=DEADLINE_S)[1]
            assert command.returncode == status and \
                re.search(text or pattern, said), \
                (name, command.returncode, said)


def waiting_runs(world: World) -> Runs:
    runs = Runs(world, WAITING, block=True)
    holders = sum(row.unblock is nothing for row in WAITING.values())
    world.wait_for_watches(2 * (len(WAITING) + holders))
    return runs


def test_recipes_report_denial_by_an_acl() -> None:
    with new_world() as world:
        for name in RECIPES:
            for path in '/t/lib-' + name, '/t/cli-' + name:
                world.root('create', path, '', CLOSED)
        Runs(world, RECIPES).expect(NO_AUTH)


def test_recipes_report_denial_by_a_subtree_acl() -> None:
    with new_world() as world:
        world.root('subtree-acl', 'set', '/t', CLOSED)
        Runs(world, RECIPES).expect(NO_AUTH)


def writers() -> Dict[str, Recipe]:
    return {name: row for name, row in RECIPES.items() if row.writes}


def test_recipes_report_an_exceeded_hard_quota() -> None:
    with new_world() as world:
        world.fill_quota()
        Runs(world, writers()).expect(QUOTA, 'quota exceeded')
        equal(call('barrier_raise_wait', world.admin.handle, '/t/b'), QUOTA)
        assert 'quota' in reason(), reason()


def test_recipes_report_a_full_disk() -> None:
    with new_world() as world:
        check('barrier_raise_wait', world.admin.handle, '/t/up')
        world.fill_disk()
        Runs(world, writers()).expect(QUOTA, 'disk of .* is full')
        check('barrier_raise_wait', world.admin.handle, '/t/up')


def test_a_contended_lock_is_released_if_writes_are_rejected() -> None:
    """A release must not depend on the write of a handover."""
    def deny_writes(world: World) -> None:
        world.root('subtree-acl', 'set', '/t', 'world:anyone:cdr')

    def fill_memory(world: World) -> None:
        client = world.client().handle
        for number in range(20):
            call('create_wait', client, '/fill-%d' % number, bytes(100000),
                 100000, None, None)
        world.server.wait_log('event=memory_low')

    results: 'queue.SimpleQueue[Any]' = queue.SimpleQueue()
    done = libcorral.CodeFn(lambda arg, code: results.put((arg, code)))
    for reject in deny_writes, World.fill_quota, World.fill_disk, fill_memory:
        with new_world('treeMemoryMax=1M\n') as world:
            client = world.client()
            # The second and third holders attempt handovers, one with a pair
            # of znodes and one with a single znode.
            for count, kind in enumerate((LOCK, LOCK, WRITE_LOCK, LOCK), 1):
                claim = client.claim('/t/lock', kind)
                check('claim_acquire', claim, -1, done, claim)
                wait_for(lambda: world.count('/t/lock') == count, 'a znode')
            reject(world)
            for count in 3, 2, 1, 0:
                holder, code = results.get(timeout=DEADLINE_S)
                equal((code, results.empty()), (OK, True), reject.__name__)
                check('claim_release_wait', libcorral.Handle(holder))
                equal(world.count('/t/lock'), count, reject.__name__)
            wait_for(lambda: world.server.metrics()['zk_watch_count'] == '0',
                     'the server to drop the watches')


def test_waiting_recipes_report_session_expiry() -> None:
    with new_world() as world:
        runs = waiting_runs(world)
        spared = {world.admin.session} | {
            blocker.session for _, blocker in runs.blockers.values()}
        for line in world.root.json('sessions', '-n', '0'):
            if hex(int(line['session'], 16)) not in spared:
                world.root.result('session', 'close', line['session'])
        runs.expect(EXPIRED)
        for name, row in RECIPES.items():
            equal((name, start(row.use, runs.clients[0], '/t/late')
                   .result(DEADLINE_S)), (name, EXPIRED))


def test_waiting_recipes_fail_when_a_subtree_acl_is_set() -> None:
    """The waiters give up. They remove their znodes when they are allowed to,
    although their sessions continue."""
    with new_world() as world:
        runs = waiting_runs(world)
        world.root('subtree-acl', 'set', '/t', CLOSED)
        runs.expect(NO_AUTH)
        world.root('subtree-acl', 'remove', '/t')
        for path, count in (('lock', 1), ('semaphore/locks', 0), ('enter', 0),
                            ('partition/members', 1), ('take/waiting', 0)):
            wait_for(lambda: world.count('/t/lib-' + path) == count, path)


def test_waiting_recipes_do_not_hang_after_a_subtree_acl_is_set_and_removed(
) -> None:
    """The awaited changes occur while the subtree ACL hides them from the
    waiters."""
    with new_world() as world:
        runs = waiting_runs(world)
        world.root('subtree-acl', 'set', '/t', CLOSED)
        runs.unblock()
        wait_for(lambda: world.count('/t/cli-take/entries') == 1, 'the item')
        world.root('subtree-acl', 'remove', '/t')
        for name, future in runs.futures.items():
            assert future.result(DEADLINE_S) in (OK, NO_AUTH), name
        for name in 'lock', 'leader', 'semaphore', 'take', 'barrier', 'join':
            assert runs.commands[name].wait(DEADLINE_S) in (0, 6), name


def start_kazoo(world: World) -> Any:
    kazoo = Kazoo(world.hosts, timeout=30)
    world.stack.callback(kazoo.stop)
    return kazoo


def test_withheld_events_are_delivered_when_access_is_restored() -> None:
    """kazoo does not recheck its watches, so it depends on the server to
    deliver the events."""
    with new_world() as world:
        kazoo = start_kazoo(world)
        events: List[Any] = []
        for name in 'data', 'gone', 'parent', 'inner':
            world.root('create', '/t/' + name)
        for name in 'data', 'gone', 'new', 'inner':
            kazoo.exists('/t/' + name, events.append)
        kazoo.get_children('/t/parent', events.append)
        kazoo.exists('/outside', events.append)
        world.root('subtree-acl', 'set', '/t', CLOSED)
        world.root('subtree-acl', 'set', '/t/inner', CLOSED)
        world.root('multi', stdin=b'set /t/data x\ndelete /t/gone\n'
                   b'create /t/new\ncreate /t/parent/child\nset /t/inner x\n')
        world.root('subtree-acl', 'set', '/t', 'digest:third:secret:r')
        world.root('create', '/outside')
        wait_for(lambda: events, 'the event outside')
        equal([event.path for event in events], ['/outside'])
        world.root('subtree-acl', 'remove', '/t')
        wait_for(lambda: len(events) >= 5, 'the withheld events')
        kazoo.sync('/')
        equal([(event.type, event.path) for event in events[1:]],
              [('CHANGED', '/t/data'), ('DELETED', '/t/gone'),
               ('CREATED', '/t/new'), ('CHILD', '/t/parent')])
        kazoo.add_auth('digest', 'other:secret')
        wait_for(lambda: events[-1].path == '/t/inner', 'the last event')


def test_withheld_event_precedes_the_next_read() -> None:
    """A late event would trigger the new watch, and open a raised barrier."""
    with new_world() as world:
        for number in range(3):
            client, path = world.client(), '/t/b%d' % number
            check('barrier_raise_wait', world.admin.handle, path)
            start(direct('barrier_wait', -1), client, path)
            world.wait_for_watches(1)
            world.root('subtree-acl', 'set', '/t', CLOSED)
            check('barrier_lift_wait', world.admin.handle, path)
            check('barrier_raise_wait', world.admin.handle, path)
            check('add_auth_wait', client.handle, 'digest', 'other:secret', 12)
            equal(call('barrier_wait', client.handle, path, 200),
                  libcorral.TIMEOUT)
            world.root('session', 'close', client.session)
            world.root('subtree-acl', 'remove', '/t')


def test_watches_restored_under_a_subtree_acl_fire_after_its_removal() -> None:
    with new_world() as world, zkwire.Conn(world.server.address) as client:
        world.root('subtree-acl', 'set', '/t', CLOSED)
        assert client.handshake(timeout=30000)
        client.watch_new([b'/t/during', b'/t/after'])
        world.root('create', '/t/during')
        world.root('subtree-acl', 'remove', '/t')
        assert client.read_raw_reply().body.endswith(b'/t/during')
        world.root('create', '/t/after')
        assert client.read_raw_reply().body.endswith(b'/t/after')


def test_too_many_withheld_watches_close_the_connection() -> None:
    with new_world() as world, zkwire.Conn(world.server.address) as client:
        world.root('subtree-acl', 'set', '/t', CLOSED)
        assert client.handshake(timeout=30000)
        client.watch_new([b'/t/%d' % i for i in range(5000)])
        world.root('subtree-acl', 'remove', '/t')
        assert client.at_end()


def test_a_cache_catches_up_after_a_subtree_acl_is_removed() -> None:
    with new_world() as world:
        handle = world.client().recipe('cache_create', 'cache_destroy', '/t',
                                       None, None)
        check('cache_wait', handle, -1)
        world.root('subtree-acl', 'set', '/t', CLOSED)
        world.root('create', '/t/during')
        world.root('subtree-acl', 'remove', '/t')
        wait_for(lambda: call('cache_count', handle) == 2, 'the new znode')


def test_a_denied_release_is_retried() -> None:
    with new_world() as world:
        client = world.client()
        lock, jobs = client.claim('/t/lock'), client.queue('/t/jobs')
        check('claim_acquire_wait', lock, -1)
        put(client, '/t/jobs')
        item = create('queue_take_wait', jobs, -1)
        world.root('subtree-acl', 'set', '/t', 'world:anyone:r')
        equal(call('claim_release_wait', lock), NO_AUTH)
        equal(call('item_finish_wait', item), NO_AUTH)
        world.root('subtree-acl', 'remove', '/t')
        world.root('lock', '--wait', '30', '/t/lock', '--', 'true')
        equal(world.root('queue', 'take', '--wait', '30', '/t/jobs'), 'item')


def test_member_rejoins_after_a_denied_leave() -> None:
    """The repeated deletion must not remove the znode of the new member."""
    with new_world() as world:
        client = world.client()
        member = create('member_join', client.handle, '/t/g', 'name', '', 0,
                        None, None)
        check('member_wait', member, -1)
        lock = create('lock', client.handle, '/t/lock')
        before = world.root.json('stat', '/t/g/name')[0]['stat']['czxid']
        world.root('subtree-acl', 'set', '/t', 'world:anyone:crw')
        call('member_leave', member)
        equal(call('unlock', lock), NO_AUTH)
        join(client, '/t/g')
        world.root('subtree-acl', 'remove', '/t')
        # The unlock was denied after the leave, so it is also retried after
        # the leave.
        wait_for(lambda: world.count('/t/lock') == 0, 'the repeated deletion')
        equal(world.root.json('stat', '/t/g/name')[0]['stat']['czxid'], before)


def test_barrier_wait_returns_if_an_acl_hides_the_deletion() -> None:
    """Apache's servers drop this event, too."""
    with new_world() as world:
        world.root('barrier', 'raise', '/t/b')
        waiter = start(direct('barrier_wait', -1), world.client(), '/t/b')
        world.wait_for_watches(1)
        world.root('setacl', '/t/b', CLOSED)
        world.root('barrier', 'lift', '/t/b')
        assert waiter.result(DEADLINE_S) in (OK, NO_AUTH)


def test_group_watch_reports_no_errors_to_the_change_callback() -> None:
    """Without a callback for failures, watching resumes after an error."""
    with new_world() as world:
        client = world.client()
        changes: List[int] = []
        callback = libcorral.ChangeFn(lambda _, kind: changes.append(kind))
        world.root('create', '/t/g')
        client.recipe('group_subscribe', 'group_destroy', '/t/g', callback,
                      None, None)
        wait_for(lambda: changes == [3], 'MEMBERS_KNOWN')
        world.root('subtree-acl', 'set', '/t', CLOSED)
        wait_for(lambda: 'path="/t/g"' in world.server.log_text() or
                 'path=/t/g' in world.server.log_text(), 'a refused read')
        world.root('create', '/t/g/first')
        world.root('subtree-acl', 'remove', '/t')
        wait_for(lambda: changes == [3, 0], 'MEMBER_JOINED')
        world.root('session', 'close', client.session)
        wait_for(lambda: call('sync_wait', client.handle, '/') == EXPIRED,
                 'the end of the session')
        equal(changes, [3, 0])


def test_simultaneous_nonblocking_acquires_get_all_leases_of_a_semaphore(
) -> None:
    """All clients arrive together, and exactly as many succeed as there are
    leases."""
    with new_world() as world:
        clients = [world.client() for _ in range(8)]
        for layout, leases in (0, 8), (1, 8), (0, 3), (1, 1):
            path = '/t/s-%d-%d' % (layout, leases)
            codes: 'queue.Queue[int]' = queue.Queue()
            done = libcorral.CodeFn(lambda _, code: codes.put(code))
            claims = [one.claim(path, SEMAPHORE, leases, layout)
                      for one in clients]
            world.server.process.send_signal(signal.SIGSTOP)
            for claim in claims:
                check('claim_acquire', claim, 0, done, None)
            world.server.process.send_signal(signal.SIGCONT)
            # A try that waited for a lease would take the 30 s of the session.
            equal(sorted(codes.get(timeout=20) for _ in claims),
                  [libcorral.TIMEOUT] * (8 - leases) + [OK] * leases)


def test_error_messages_name_the_cause() -> None:
    with new_world() as world:
        client = world.client()
        lock = create('lock', client.handle, '/t/lock')
        put(client, '/t/jobs')
        item = create('queue_take_wait', client.queue('/t/jobs'), -1)
        holder = Cli(world.hosts).start('lock', '/t/cli', text=True,
                                        stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE)
        assert holder.stdout and 'held' in holder.stdout.readline()
        for path in '/t/lock', '/t/jobs/taken', '/t/jobs/entries', '/t/cli':
            name, = without_companions(world.root('ls', path).split())
            world.root('delete', path + '/' + name)
        wait_for(lambda: not call('claim_held', lock), 'the loss')
        for name, handle in ('unlock', lock), ('item_finish_wait', item):
            equal(call(name, handle), LOST)
            assert 'znode was deleted' in reason(), reason()
        assert 'deleted' in holder.communicate(timeout=DEADLINE_S)[1]
        equal(holder.returncode, 120)

        checks = (libcorral.Operation * 60000)(
            *[libcorral.Operation(3, b'/', version=-1)] * 60000)
        equal(call('multi_wait', client.handle, checks, 60000, None),
              libcorral.BAD_ARGUMENTS)
        assert 'request_size_max' in reason(), reason()

        other = ctypes.byref(libcorral.Handle())
        equal(call('connect', world.hosts, -1, other), libcorral.BAD_ARGUMENTS)
        assert 'timeout' in reason(), reason()
        call('add_auth_wait', client.handle, 'unknown', 'x', 1)
        wait_for(lambda: call('sync_wait', client.handle, '/') ==
                 zkwire.AUTH_FAILED and 'credentials' in reason(),
                 'the reason of AUTH_FAILED')
        world.server.stop()
        equal(call('connect', world.hosts, 500, other),
              libcorral.CONNECTION_LOSS)
        assert 'refused' in reason(), reason()


def test_the_lock_command_reports_an_expired_session() -> None:
    with new_world() as world:
        holder = Cli(world.hosts).start(
            'lock', '/t/lock', '--', 'sh', '-c', 'echo; exec sleep 60',
            text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        assert holder.stdout and holder.stdout.readline()
        backup = os.path.join(world.server.directory, 'backup')
        world.root('backup', backup)
        world.root('restore', '--yes', backup)
        assert 'lost because the session expired;' in \
            holder.communicate(timeout=DEADLINE_S)[1]
        equal(holder.returncode, 120)


def fill_queues(world: World) -> Any:
    kazoo = start_kazoo(world)
    for _ in range(3):
        put(world.admin, '/t/ours')
        kazoo.LockingQueue('/t/theirs').put(b'item')
    return kazoo


def drain_queues(world: World, kazoo: Any) -> None:
    equal(call('queue_put_wait', world.admin.queue('/t/ours'), 'x', 1, 1),
          QUOTA)
    for path in '/t/ours', '/t/theirs':
        # Only the lock znode of an existing item is exempt from the limit.
        world.root('create', '-e', path + '/taken/entry-100-9', 'x', status=9)
        world.root('create', '-e', path + '/taken/entry-100-0000000000',
                   'x' * 33, status=9)
        take(world.client(), path)
        equal(world.root('queue', 'take', path), 'item')
        theirs = kazoo.LockingQueue(path)
        theirs.ensured_path = True
        equal(theirs.get(DEADLINE_S), b'item')
        assert theirs.consume()
        equal(world.root('queue', 'count', path), '0\n')


def test_queue_drains_at_its_quota() -> None:
    with new_world() as world:
        kazoo = fill_queues(world)
        world.fill_quota()
        drain_queues(world, kazoo)


def test_queue_drains_on_a_full_disk() -> None:
    with new_world() as world:
        kazoo = fill_queues(world)
        world.fill_disk()
        drain_queues(world, kazoo)


def test_item_locks_exceed_a_quota_only_by_a_bounded_amount() -> None:
    """A multi that replaces an item's lock znode does not increase the usage,
    so the multi always succeeds."""
    with new_world() as world:
        client = world.client().handle
        for path in '/t/entries/item', '/t/taken':
            check('make_path_wait', client, path)
        world.root('quota', 'set', '/t', '-N', '10')
        mark = libcorral.Operation(CREATE, b'/t/taken/item',
                                   create=(EPHEMERAL, 0, 0))
        for number in range(1100):
            code = call('create_wait', client, mark.path, '', 0, mark.create,
                        None)
            if code != OK:
                break
            check('multi_wait', client, (libcorral.Operation * 2)(
                libcorral.Operation(DELETE, mark.path),
                libcorral.Operation(CREATE, b'/t/kept-%d' % number)), 2, None)
        equal(code, QUOTA)
        equal(world.root('count', '/t'), '1019\n')


def test_item_locks_do_not_reveal_hidden_items() -> None:
    with new_world() as world:
        put(world.admin, '/t/jobs')
        world.root('subtree-acl', 'set', '/t/jobs/entries', CLOSED)
        world.fill_quota()
        for name in 'entry-100-0000000000', 'entry-100-0000000001':
            Cli(world.hosts)('create', '-e', '/t/jobs/taken/' + name, 'x',
                             status=9)


def test_quotas_apply_to_item_locks_if_the_limit_queue_marks_option_is_set(
) -> None:
    with new_world('limitQueueMarks=true\n') as world:
        put(world.admin, '/t/jobs')
        world.fill_quota()
        world.root('queue', 'take', '/t/jobs', status=9)


if __name__ == '__main__':
    named_tests.main(globals())
