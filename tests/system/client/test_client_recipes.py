"""Locks, semaphores and elections of libcorral: beside kazoo's on one path,
with the session, the node or the connection taken away, against Corral and
Apache ZooKeeper."""

import os
import re
import signal
import socket
import threading
import time

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import (KINDS, PATIENT_MS, TIMEOUT_MS, Contest,
                                   Server, each_server)
from harness.programs import built_test
from harness.proxy import Proxy
from harness.recipe_agent import Agent
from harness.recipe_servers import pressed


# ---- alone --------------------------------------------------------------------

@each_server
def test_a_lock_is_fair_and_its_tokens_grow(s):
    path = s.path() + '/deep/below'
    with s.agent() as a, s.agent() as b, s.agent() as c:
        agents = (a, b, c)
        for agent in agents:
            agent.new('l', path=path, data='me')
        token = a.take('l')
        for number, agent in enumerate((b, c)):
            agent.acquire('l')
            s.wait_children(path, number + 2)
        equal(' '.join(a.ok('line', path)).count('__lock__'), 3, 'line')
        for agent, following in ((a, b), (b, c)):
            equal(following.held('l')[0], False, 'others hold')
            agent.give('l')
            equal(following.wait('acquired l'), 'CORRAL_OK', 'acquired')
            held, next_token, node = following.held('l')
            equal(held, True, 'held')
            assert next_token > token
            token = next_token
            equal(token, s.zk.exists(path + '/' + node).czxid, 'czxid')
            equal(s.zk.get(path + '/' + node)[0], b'me', 'data')
        c.give('l')
        equal(s.children(path), [], 'line')
        equal(c.call('release', 'l')[0], 'CORRAL_INVALID_STATE', 'again')


@each_server
def test_below_a_chroot_that_is_not_there(s):
    top = s.path()
    for path in ('/', '/deep/below'):
        with Agent(s.hosts + top + path.replace('/', '-'), PATIENT_MS) as a:
            a.new('l', path=path)
            a.take('l')
            whole = top + path.replace('/', '-') + (path if path != '/' else '')
            equal(s.children(whole), [a.node('l')], 'line')
            a.give('l')
    with Agent(s.hosts + top + '/no/parent', PATIENT_MS) as a:
        a.new('l')
        a.acquire('l')
        equal(a.wait('acquired l'), 'CORRAL_NO_NODE', 'code')


@each_server
def test_a_release_wakes_only_the_next(s):
    """Seen by what the server is asked: one who waits asks nothing."""
    path = s.path()
    count = 30

    def figure(name):
        with socket.create_connection(s.address, 10) as word:
            word.sendall(b'mntr')
            text = word.makefile().read()
        return int(re.search(r'zk_%s\s+(\d+)' % name, text).group(1))

    def packets():
        return figure('packets_received')

    with s.agent() as a:
        names = ['l%d' % i for i in range(count)]
        for name in names:
            a.new(name, 'read' if name == names[-1] else 'lock', path)
        a.take(names[0])
        for name in names[1:]:
            a.acquire(name)
        s.wait_children(path, count)
        # Each contender watches its znodes, of which the reader has only one.
        # Each waiter adds a child watch to recognize a handover.
        wait_for(lambda: figure('watch_count') == 2 * count - 1 + count - 1,
                 'all to watch')
        before = packets()
        for number in range(10):
            a.give(names[number])
            equal(a.wait('acquired ' + names[number + 1]), 'CORRAL_OK', 'next')
        # Each release is one request. Pings and listings can add a few.
        asked = packets() - before
        assert 10 <= asked <= 60, asked  # a herd would make hundreds


@each_server
def test_callbacks_and_threads(s):
    path = s.path()
    with s.agent() as a:
        a.ok('callbacks', path)
        asked, called = a.ok('storm', path, 1500)
        equal(called, asked, 'callbacks of the storm')
        assert int(asked) > 100, asked
        # Destroying the handle does not wait for the server, which may still
        # have to create and delete about 900 contenders. The next contender of
        # the same session is queued after all of them, so a leaked znode would
        # keep it from acquiring the lock.
        a.new('l', path=path)
        a.take('l', deadline_s=120)
        equal(s.children(path), [a.node('l')], 'contenders after the storm')
        a.give('l')
        equal(s.children(path), [], 'contenders after the release')


@each_server
def test_wait_ms_leaves_nothing_behind(s):
    path = s.path()
    with s.agent() as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        for wait_ms in (0, 1, 5, 300):
            began = time.monotonic()
            b.acquire('l', wait_ms)
            equal(b.wait('acquired l'), 'CORRAL_OPERATION_TIMEOUT', 'code')
            took_ms = 1000 * (time.monotonic() - began)
            assert wait_ms - 1 <= took_ms, took_ms
            s.wait_children(path, 1)
            equal(b.call('release', 'l')[0], 'CORRAL_INVALID_STATE', 'state')
        b.acquire('l', 20000)
        s.wait_children(path, 2)
        a.give('l')
        equal(b.wait('acquired l'), 'CORRAL_OK', 'code')
        b.give('l')
        b.acquire('l', 0)
        equal(b.wait('acquired l'), 'CORRAL_OK', 'try')
        b.give('l')


@each_server
def test_who_stops_waiting_leaves_the_line(s):
    path = s.path()
    with s.agent() as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        b.acquire('l')
        equal(b.call('acquire', 'l', -1)[0], 'CORRAL_INVALID_STATE', 'twice')
        s.wait_children(path, 2)
        b.give('l')
        equal(b.wait('acquired l'), 'CORRAL_REVOKED', 'acquire')
        equal(len(s.children(path)), 1, 'line')
        b.acquire('l')
        s.wait_children(path, 2)
        b.ok('drop', 'l')
        equal(b.wait('acquired l'), 'CORRAL_CLOSING', 'acquire')
        s.wait_children(path, 1)
        a.give('l')


@each_server
def test_readers_hold_together_and_writers_alone(s):
    path = s.path()
    for layout in ('kazoo', 'curator'):
        with s.agent() as a, s.agent() as b:
            for name, kind in (('r', 'read'), ('w', 'write')):
                a.new(name, kind, path, layout)
                b.new(name, kind, path, layout)
            a.take('r')
            b.take('r')
            a.acquire('w')
            s.wait_children(path, 3)
            b.give('r')
            b.acquire('r')  # behind the writer
            s.wait_children(path, 3)
            equal(a.held('w')[0], False, 'writer')
            a.give('r')
            equal(a.wait('acquired w'), 'CORRAL_OK', 'writer')
            equal(b.held('r')[0], False, 'reader')
            a.give('w')
            equal(b.wait('acquired r'), 'CORRAL_OK', 'reader')
            b.give('r')


@each_server
def test_a_semaphore_has_as_many_as_leases(s):
    for layout in ('kazoo', 'curator'):
        path = s.path()
        with s.agent() as a:
            names = ['s%d' % i for i in range(5)]
            for name in names:
                a.new(name, 'semaphore', path, layout, 3)
            for name in names[:3]:
                a.take(name)
            for name in names[3:]:
                a.acquire(name)
            a.new('t', 'semaphore', path, layout, 3)
            a.acquire('t', 200)
            equal(a.wait('acquired t'), 'CORRAL_OPERATION_TIMEOUT', 'fourth')
            a.give('s1')
            equal(a.wait('acquired s3'), 'CORRAL_OK', 'next')
            equal(a.held('s4')[0], False, 'last')
            a.give('s0')
            equal(a.wait('acquired s4'), 'CORRAL_OK', 'next')
            for name in ('s2', 's3', 's4'):
                a.give(name)
        pool = path if layout == 'kazoo' else path + '/leases'
        equal(s.children(pool), [], 'leases')


@each_server
def test_a_leader_is_known_by_its_data(s):
    for layout, word in (('kazoo', '__lock__'), ('curator', '-latch-')):
        path = s.path()
        with s.agent() as a, s.agent() as b:
            a.new('e', 'leader', path, layout, data='alice')
            b.new('e', 'leader', path, layout, data='bob')
            a.take('e')
            b.acquire('e')
            s.wait_children(path, 2)
            line = a.ok('line', path)
            equal([item.split('=')[1] for item in line], ['alice', 'bob'],
                  'data')
            assert all(word in item for item in line), line
            a.ok('drop', 'e')
            equal(b.wait('acquired e'), 'CORRAL_OK', 'next')
    equal(s_line(s, s.path()), [], 'nobody')


def s_line(s, path):
    with s.agent() as a:
        equal(a.call('revoke', path)[0], 'CORRAL_NO_NODE', 'revoke')
        return a.ok('line', path)


@each_server
def test_revoked_is_told_and_still_held(s):
    path = s.path()
    with s.agent() as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        node = path + '/' + a.node('l')
        s.zk.set(node, b'something else')
        b.ok('revoke', path)
        equal(a.wait('changed l'), 'CORRAL_REVOKED', 'told')
        equal(s.zk.get(node)[0], b'__REVOKE__', 'data')  # Curator's form
        equal(a.held('l')[0], True, 'held')
        # Who waits is told once it holds.
        b.acquire('l')
        s.wait_children(path, 2)
        s.zk.set(path + '/' + b.node('l'), b'__REVOKE__')
        a.give('l')
        equal(b.wait('acquired l'), 'CORRAL_OK', 'acquired')
        equal(b.wait('changed l'), 'CORRAL_REVOKED', 'told')
        b.give('l')
        equal(a.has('changed') or b.has('changed'), False, 'told once')


@each_server
def test_numbers_below_zero_are_later(s):
    """Apache's numbers go from 2147483647 to -2147483648, and from -1 to 0."""
    path = s.path()
    s.zk.ensure_path(path)
    early = path + '/' + 'a' * 32 + '__lock__-000000001'
    late = path + '/' + 'b' * 32 + '__lock__2147483000'
    s.zk.create(early, ephemeral=True)
    s.zk.create(late, ephemeral=True)
    with s.agent() as a:
        a.new('l', path=path)
        a.acquire('l')
        s.wait_children(path, 3)
        equal(a.held('l')[0], False, 'held')
        s.zk.delete(early)
        equal(a.wait('acquired l'), 'CORRAL_OK', 'acquired')
    s.zk.delete(late)


@each_server
def test_on_an_event_base(s):
    path = s.path()
    command = [built_test('client-recipes'), s.hosts, str(TIMEOUT_MS), 'base']
    with s.agent(command=command) as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        b.acquire('l')
        s.wait_children(path, 2)
        equal(a.call('revoke', path)[0], 'CORRAL_WOULD_DEADLOCK', 'a wait')
        a.give('l')
        equal(b.wait('acquired l'), 'CORRAL_OK', 'next')
        a.acquire('l', 50)
        equal(a.wait('acquired l'), 'CORRAL_OPERATION_TIMEOUT', 'time')
        a.acquire('l')
        s.wait_children(path, 2)
        a.ok('drop', 'l')
        equal(a.wait('acquired l'), 'CORRAL_CLOSING', 'destroyed')
        s.wait_children(path, 1)
        a.new('m', path=path)
        a.acquire('m')  # for the end to take


test_a_semaphore_asked_for_all_the_time = pressed('revoked-semaphore')
test_a_holder_that_stood_still_has_lost = pressed('stopped-holder')


# ---- beside kazoo -------------------------------------------------------------

def test_parents_are_containers_that_go_at_any_time():
    for kind in KINDS:
        with Server(kind, ('znode.container.checkIntervalMs=10',)) as s:
            contest = Contest(s)
            contest.path += '/below/it'
            parent = os.path.dirname(contest.path)
            # Wait while the clients are open, because corral_close() limits
            # the duration of the cleanup.
            contest.run([('lock', 'kazoo')] * 2 + [('lock', 'curator')], [],
                        30, before_count=lambda: wait_for(
                            lambda: not s.zk.exists(parent),
                            'the deletion of the parents'))


@each_server
def test_our_lock_and_kazoos_exclude_one_another(s):
    contest = Contest(s)
    contest.run([('lock', 'kazoo')] * 3,
                [(lambda zk: zk.Lock(contest.path, 'k'), 'lock')] * 3, 15)


@each_server
def test_our_curator_lock_and_a_kazoo_that_knows_it(s):
    contest = Contest(s)
    contest.run([('lock', 'curator')] * 2 + [('lock', 'kazoo')],
                [(lambda zk: zk.Lock(contest.path, 'k', ('-lock-',)),
                  'lock')] * 2, 15)


@each_server
def test_our_read_and_write_locks_and_kazoos(s):
    """Without kazoo's readers: one of them waits for any writer, also for one
    that came later and waits for it, so that kazoo's own dead-lock."""
    contest = Contest(s)
    contest.run([('read', 'kazoo')] * 3 + [('write', 'kazoo')],
                [(lambda zk: zk.WriteLock(contest.path, 'k'), 'write')] * 2,
                12)


@each_server
def test_a_reader_of_kazoos_and_ours(s):
    path = s.path()
    theirs = s.zk.ReadLock(path, 'k')
    with s.agent() as a:
        a.new('r', 'read', path)
        a.new('w', 'write', path)
        a.take('r')
        assert theirs.acquire(timeout=10)  # together
        a.acquire('w')
        s.wait_children(path, 3)
        a.give('r')
        equal(a.held('w')[0], False, 'writer beside a reader')
        theirs.release()
        equal(a.wait('acquired w'), 'CORRAL_OK', 'writer')
        equal(theirs.acquire(blocking=False), False, 'reader beside a writer')
        a.give('w')
        assert theirs.acquire(timeout=10)
        theirs.release()


@each_server
def test_our_semaphore_and_kazoos(s):
    contest = Contest(s, leases=2)
    contest.run([('semaphore', 'kazoo')] * 3,
                [(lambda zk: zk.Semaphore(contest.path, 'k', 2),
                  'semaphore')] * 2, 8)


@each_server
def test_kazoos_number_of_leases_is_checked(s):
    path = s.path()
    semaphore = s.zk.Semaphore(path, 'k', 4)
    semaphore.acquire()
    # kazoo writes the number for paths that it made itself.
    s.zk.set(path, b'4')
    with s.agent() as a:
        a.new('s', 'semaphore', path, 'kazoo', 5)
        a.acquire('s')
        equal(a.wait('acquired s'), 'CORRAL_BAD_ARGUMENTS', 'another number')
        a.new('t', 'semaphore', path, 'kazoo', 4)
        a.take('t')
        equal(set(semaphore.lease_holders()), {a.identity(), 'k'}, 'holders')
        equal(set(a.holders(path)), {a.identity(), 'k'}, 'holders')
    semaphore.release()


@each_server
def test_who_holds_and_who_waits(s):
    path = s.path()
    ours, theirs = path + '/ours', path + '/theirs'
    lock = s.zk.Lock(theirs, 'k')
    with s.agent() as a, s.agent() as b:
        a.new('l', path=ours)
        b.new('l', path=ours, data='b')
        a.take('l')
        b.acquire('l')
        s.wait_children(ours, 2)
        equal(s.zk.Lock(ours).contenders(), [a.identity(), 'b'], 'contenders')
        equal(b.holders(ours), [a.identity()], 'holders')
        lock.acquire()
        b.new('t', path=theirs)
        b.acquire('t')
        s.wait_children(theirs, 2)
        equal(a.holders(theirs), ['k'], 'holders')
        lock.release()
        equal(b.wait('acquired t'), 'CORRAL_OK', 'theirs')
        equal(a.holders(theirs), [b.identity()], 'holders')
        # Readers hold together, up to the first writer.
        for name in ('r1', 'r2', 'w', 'r3'):
            a.new(name, 'write' if name == 'w' else 'read', path + '/rw',
                  data=name)
            a.acquire(name)
            a.node(name)
        equal(b.holders(path + '/rw'), ['r1', 'r2'], 'holders')
        # A semaphore's queue waits, also when nobody has a lease.
        for layout in ('kazoo', 'curator'):
            pool = path + '/' + layout
            for agent, name in ((a, '1'), (a, '2'), (b, '3')):
                agent.new(layout + name, 'semaphore', pool, layout, 2, name)
                agent.acquire(layout + name)
                agent.node(layout + name)
            wait_for(lambda: sorted(a.holders(pool)) == ['1', '2'], 'leases')


@each_server
def test_our_leader_and_kazoos_election(s):
    path = s.path()
    leads, stop = threading.Event(), threading.Event()
    election = s.zk.Election(path, 'k')

    def lead():
        leads.set()
        stop.wait(30)

    with s.agent() as a:
        a.new('e', 'leader', path, data='ours')
        a.take('e')
        thread = threading.Thread(target=election.run, args=(lead,),
                                  daemon=True)
        thread.start()
        s.wait_children(path, 2)
        equal(election.contenders(), ['ours', 'k'], 'contenders')
        equal(leads.is_set(), False, 'kazoo leads')
        a.give('e')
        assert leads.wait(30), 'kazoo was not elected'
        a.acquire('e')
        s.wait_children(path, 2)
        equal(a.held('e')[0], False, 'ours leads')
        stop.set()
        equal(a.wait('acquired e'), 'CORRAL_OK', 'ours')
        thread.join(30)


# ---- what is taken away -------------------------------------------------------

def end_session(s, agent):
    """As another client that resumes it and closes it; the agent, which is cut
    off by that, may be back before the close."""
    number, password = agent.ok('session')

    def ended():
        with zkwire.Conn(s.address) as raw:
            if raw.handshake(timeout=TIMEOUT_MS, session=int(number, 16),
                             password=bytes.fromhex(password)):
                raw.ask('closeSession')
                return False
            return not raw.closed

    wait_for(ended, 'the session to end')


@each_server
def test_a_session_that_ends_takes_the_claim(s):
    path = s.path()
    a, b = s.agent(), s.agent()
    with s.agent() as c:
        for agent in (a, b, c):
            agent.new('l', path=path)
        a.take('l')
        b.acquire('l')
        s.wait_children(path, 2)
        c.acquire('l')
        s.wait_children(path, 3)
        end_session(s, b)
        # LOST where the server told of the node's end first.
        code = b.wait('acquired l')
        assert code in ('CORRAL_SESSION_EXPIRED', 'CORRAL_LOST'), code
        end_session(s, a)
        equal(a.wait('changed l'), 'CORRAL_LOST', 'holding')
        equal(a.held('l'), (False, 0, ''), 'held')
        equal(a.call('release', 'l')[0], 'CORRAL_INVALID_STATE', 'release')
        a.acquire('l')
        equal(a.wait('acquired l'), 'CORRAL_SESSION_EXPIRED', 'again')
        equal(c.wait('acquired l'), 'CORRAL_OK', 'next')
    a.close()
    b.close()


@each_server
def test_a_node_that_somebody_deletes_takes_the_claim(s):
    path = s.path()
    with s.agent() as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        b.acquire('l')
        s.wait_children(path, 2)
        s.zk.delete(path + '/' + b.node('l'))
        equal(b.wait('acquired l'), 'CORRAL_LOST', 'waiting')
        b.acquire('l')
        s.wait_children(path, 2)
        s.zk.delete(path + '/' + a.node('l'))
        equal(a.wait('changed l'), 'CORRAL_LOST', 'holding')
        equal(a.held('l'), (False, 0, ''), 'held')
        equal(b.wait('acquired l'), 'CORRAL_OK', 'next')
        b.give('l')
        a.take('l')
        a.give('l')
        # A semaphore's lease as well as its place at the door.
        a.new('s', 'semaphore', path + 's', 'kazoo', 1)
        b.new('s', 'semaphore', path + 's', 'kazoo', 1)
        a.take('s')
        b.acquire('s')
        s.wait_children(path + 's-__lock__', 1)
        s.zk.delete(path + 's/' + a.node('s'))
        equal(a.wait('changed s'), 'CORRAL_LOST', 'lease')
        equal(b.wait('acquired s'), 'CORRAL_OK', 'next')
        a.acquire('s')
        s.wait_children(path + 's-__lock__', 1)
        s.zk.delete(path + 's-__lock__/' + a.node('s'))
        equal(a.wait('acquired s'), 'CORRAL_LOST', 'door')


@each_server
def test_a_server_that_says_nothing_takes_the_claim(s):
    path = s.path()
    proxy = Proxy(s.address)
    with Agent(proxy.hosts, TIMEOUT_MS) as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        b.acquire('l')
        s.wait_children(path, 2)
        proxy.refuse()
        began = time.monotonic()
        equal(a.wait('changed l'), 'CORRAL_LOST', 'told')
        after = time.monotonic() - began
        assert after > TIMEOUT_MS / 3000.0 - 0.2, 'lost after %.2f s' % after
        equal(a.held('l')[0], False, 'held')
        equal(b.has('acquired'), False, 'before another is let in')
        proxy.allow()
        # If the session has survived, the znode remains until the release.
        equal(a.call('release', 'l')[0], 'CORRAL_INVALID_STATE', 'release')
        equal(b.wait('acquired l'), 'CORRAL_OK', 'next')
        equal(a.held('l')[0], False, 'not taken back')
        equal(len(s.children(path)), 1, 'line')
    proxy.close()


@each_server
def test_a_process_that_was_stopped_does_not_hold(s):
    path = s.path()
    with s.agent(TIMEOUT_MS) as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        b.acquire('l')
        s.wait_children(path, 2)
        os.kill(a.process.pid, signal.SIGSTOP)
        try:
            equal(b.wait('acquired l'), 'CORRAL_OK', 'next')
        finally:
            # Asked before it wakes: the thread that answers may be the first
            # to run, ahead of the client's.
            held = a.start('claim-held', 'l')
            os.kill(a.process.pid, signal.SIGCONT)
        equal(held.ok()[:2], ['0', '0'], 'held')
        equal(a.wait('changed l'), 'CORRAL_LOST', 'told')


@each_server
def test_a_client_closed_before_its_claims(s):
    """Against the contract; still nothing is called late, or leaks."""
    path = s.path()
    a = s.agent()
    with s.agent() as b:
        a.new('l', path=path)
        a.new('m', path=path)
        a.take('l')
        a.acquire('m')
        s.wait_children(path, 2)
        a.ok('close')
        # LOST where the server told of our nodes' end first.
        code = a.wait('acquired m')
        assert code in ('CORRAL_CLOSING', 'CORRAL_LOST'), code
        equal(a.wait('changed l'), 'CORRAL_LOST', 'holding')
        b.new('l', path=path)
        b.take('l')
        b.give('l')
    equal(a.close(), 0, 'status')


# ---- connections cut at each byte ---------------------------------------------

# Every so many bytes; 1 takes minutes.
CUT_STEP = int(os.environ.get('CUT_STEP', '15'))


def cut_at(s, kind, layout, path, way, at, replay):
    """True when the connection was cut while it was acquired or released."""
    pool = path + '/leases' if kind == 'semaphore' else path
    where = 'cut %s after %d' % (way, at)
    proxy = Proxy(s.address)
    with Agent(proxy.hosts, PATIENT_MS, replay=replay) as agent:
        # A new one each time: who is cut again and again waits longer and
        # longer before it connects.
        agent.new('l', kind, path, layout, 1)
        agent.wait('state connected')
        proxy.cut_after(at, way)
        token = agent.take('l')
        node = agent.node('l')
        equal(s.children(pool), [node], 'line, ' + where)
        equal(token, s.zk.exists(pool + '/' + node).czxid, 'token, ' + where)
        agent.give('l')
        equal(s.children(pool), [], 'after release, ' + where)
        equal(agent.has('changed'), False, 'lost, ' + where)
        cut = proxy.cuts > 0
        proxy.cut_after(None, way)
    proxy.close()
    return cut


def every_cut(s, kind, layout):
    done = 0
    for way in ('down', 'up'):
        at = 1
        # A fresh path each time: its parents are made, too.
        while cut_at(s, kind, layout, s.path() + '/a', way, at, False):
            at += CUT_STEP
            done += 1
        at = 1
        while s.kind == 'corral' and \
                cut_at(s, kind, layout, s.path() + '/a', way, at, True):
            at += 5 * CUT_STEP
    print('        %s: %d cuts' % (s.kind, done), flush=True)
    return done


@each_server
def test_a_lock_cut_at_every_byte(s):
    assert every_cut(s, 'lock', 'kazoo') > 700 / CUT_STEP


@each_server
def test_a_semaphore_cut_at_every_byte(s):
    assert every_cut(s, 'semaphore', 'curator') > 1000 / CUT_STEP


@each_server
def test_a_time_that_ends_while_the_create_is_cut(s):
    """Nothing is left behind, however the create went."""
    path = s.path()
    with s.agent() as holder:
        holder.new('l', path=path)
        holder.take('l')
        for way, last in (('up', 120), ('down', 220)):
            for at in range(1, last, CUT_STEP):
                proxy = Proxy(s.address)
                with Agent(proxy.hosts, PATIENT_MS) as agent:
                    agent.new('l', path=path)
                    agent.wait('state connected')
                    proxy.cut_after(at, way)
                    agent.acquire('l', 3)
                    equal(agent.wait('acquired l'), 'CORRAL_OPERATION_TIMEOUT',
                          'code')
                    proxy.cut_after(None, way)
                    # A node that was not made yet may be, and must go.
                    agent.new('other', path=path + '-other')
                    agent.take('other')
                    s.wait_children(path, 1)
                proxy.close()
        equal(holder.held('l')[0], True, 'held')


if __name__ == '__main__':
    named_tests.main(globals())
