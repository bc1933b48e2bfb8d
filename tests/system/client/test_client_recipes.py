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
from harness.checks import wait_for
from harness.claim_agent import Agent
from harness.claim_servers import (KINDS, PATIENT_MS, TIMEOUT_MS, Contest,
                                   Server, each_server, expect)
from harness.programs import built_test
from harness.proxy import Proxy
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
        expect('line', 3, a.ask('line ' + path).count('__lock__'))
        for agent, following in ((a, b), (b, c)):
            expect('others hold', False, following.held('l')[0])
            agent.give('l')
            expect('acquired', 'CORRAL_OK', following.wait('acquired l'))
            held, next_token, node = following.held('l')
            expect('held', True, held)
            assert next_token > token
            token = next_token
            expect('czxid', s.zk.exists(path + '/' + node).czxid, token)
            expect('data', b'me', s.zk.get(path + '/' + node)[0])
        c.give('l')
        expect('line', [], s.children(path))
        expect('again', 'CORRAL_INVALID_STATE', c.ask('release l'))


@each_server
def test_below_a_chroot_that_is_not_there(s):
    top = s.path()
    for path in ('/', '/deep/below'):
        with Agent(s.hosts + top + path.replace('/', '-'), PATIENT_MS) as a:
            a.new('l', path=path)
            a.take('l')
            whole = top + path.replace('/', '-') + (path if path != '/' else '')
            expect('line', [a.node('l')], s.children(whole))
            a.give('l')
    with Agent(s.hosts + top + '/no/parent', PATIENT_MS) as a:
        a.new('l')
        a.acquire('l')
        expect('code', 'CORRAL_NO_NODE', a.wait('acquired l'))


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
        # All have looked whom to wait for; the holder watches its own node.
        wait_for(lambda: figure('watch_count') == count, 'all to watch')
        before = packets()
        for number in range(10):
            a.give(names[number])
            expect('next', 'CORRAL_OK', a.wait('acquired ' +
                                               names[number + 1]))
        # A delete, a look at the line, each ten times; and some pings.
        asked = packets() - before
        assert 20 <= asked <= 60, asked  # a herd would make hundreds


@each_server
def test_callbacks_and_threads(s):
    path = s.path()
    with s.agent() as a:
        expect('callbacks', 'callbacks 0', a.ask('callbacks ' + path))
        asked, called = a.ask('storm %s 1500' % path).split(' ')[1:]
        expect('callbacks of the storm', asked, called)
        assert int(asked) > 100, asked
        s.wait_children(path, 0)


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
            expect('code', 'CORRAL_OPERATION_TIMEOUT', b.wait('acquired l'))
            took_ms = 1000 * (time.monotonic() - began)
            assert wait_ms - 1 <= took_ms, took_ms
            s.wait_children(path, 1)
            expect('state', 'CORRAL_INVALID_STATE', b.ask('release l'))
        b.acquire('l', 20000)
        s.wait_children(path, 2)
        a.give('l')
        expect('code', 'CORRAL_OK', b.wait('acquired l'))
        b.give('l')
        b.acquire('l', 0)
        expect('try', 'CORRAL_OK', b.wait('acquired l'))
        b.give('l')


@each_server
def test_who_stops_waiting_leaves_the_line(s):
    path = s.path()
    with s.agent() as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        b.acquire('l')
        expect('twice', 'CORRAL_INVALID_STATE', b.ask('acquire l -1'))
        s.wait_children(path, 2)
        b.give('l')
        expect('acquire', 'CORRAL_REVOKED', b.wait('acquired l'))
        expect('line', 1, len(s.children(path)))
        b.acquire('l')
        s.wait_children(path, 2)
        b.ask('destroy l')
        expect('acquire', 'CORRAL_CLOSING', b.wait('acquired l'))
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
            expect('writer', False, a.held('w')[0])
            a.give('r')
            expect('writer', 'CORRAL_OK', a.wait('acquired w'))
            expect('reader', False, b.held('r')[0])
            a.give('w')
            expect('reader', 'CORRAL_OK', b.wait('acquired r'))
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
            expect('fourth', 'CORRAL_OPERATION_TIMEOUT', a.wait('acquired t'))
            a.give('s1')
            expect('next', 'CORRAL_OK', a.wait('acquired s3'))
            expect('last', False, a.held('s4')[0])
            a.give('s0')
            expect('next', 'CORRAL_OK', a.wait('acquired s4'))
            for name in ('s2', 's3', 's4'):
                a.give(name)
        pool = path if layout == 'kazoo' else path + '/leases'
        expect('leases', [], s.children(pool))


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
            line = a.ask('line ' + path).split(' ')
            expect('code', 'CORRAL_OK', line[1])
            expect('data', ['alice', 'bob'],
                   [item.split('=')[1] for item in line[2:]])
            assert all(word in item for item in line[2:]), line
            a.ask('destroy e')
            expect('next', 'CORRAL_OK', b.wait('acquired e'))
    expect('nobody', 'line CORRAL_OK', s_line(s, s.path()))


def s_line(s, path):
    with s.agent() as a:
        expect('revoke', 'revoke CORRAL_NO_NODE', a.ask('revoke ' + path))
        return a.ask('line ' + path)


@each_server
def test_revoked_is_told_and_still_held(s):
    path = s.path()
    with s.agent() as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        node = path + '/' + a.node('l')
        s.zk.set(node, b'something else')
        expect('revoke', 'revoke CORRAL_OK', b.ask('revoke ' + path))
        expect('told', 'CORRAL_REVOKED', a.wait('changed l'))
        expect('data', b'__REVOKE__', s.zk.get(node)[0])  # Curator's form
        expect('held', True, a.held('l')[0])
        # Who waits is told once it holds.
        b.acquire('l')
        s.wait_children(path, 2)
        s.zk.set(path + '/' + b.node('l'), b'__REVOKE__')
        a.give('l')
        expect('acquired', 'CORRAL_OK', b.wait('acquired l'))
        expect('told', 'CORRAL_REVOKED', b.wait('changed l'))
        b.give('l')
        expect('told once', False, a.has('changed') or b.has('changed'))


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
        expect('held', False, a.held('l')[0])
        s.zk.delete(early)
        expect('acquired', 'CORRAL_OK', a.wait('acquired l'))
    s.zk.delete(late)


@each_server
def test_on_an_event_base(s):
    path = s.path()
    command = [built_test('client-claims'), s.hosts, str(TIMEOUT_MS), 'base']
    with s.agent(command=command) as a, s.agent() as b:
        a.new('l', path=path)
        b.new('l', path=path)
        a.take('l')
        b.acquire('l')
        s.wait_children(path, 2)
        expect('a wait', 'revoke CORRAL_WOULD_DEADLOCK',
               a.ask('revoke ' + path))
        a.give('l')
        expect('next', 'CORRAL_OK', b.wait('acquired l'))
        a.acquire('l', 50)
        expect('time', 'CORRAL_OPERATION_TIMEOUT', a.wait('acquired l'))
        a.acquire('l')
        s.wait_children(path, 2)
        a.ask('destroy l')
        expect('destroyed', 'CORRAL_CLOSING', a.wait('acquired l'))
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
            contest.run([('lock', 'kazoo')] * 2 + [('lock', 'curator')], [],
                        30)
            wait_for(lambda: not s.zk.exists(os.path.dirname(contest.path)),
                     'the parents to go')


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
        expect('writer beside a reader', False, a.held('w')[0])
        theirs.release()
        expect('writer', 'CORRAL_OK', a.wait('acquired w'))
        expect('reader beside a writer', False,
               theirs.acquire(blocking=False))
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
        expect('another number', 'CORRAL_BAD_ARGUMENTS', a.wait('acquired s'))
        a.new('t', 'semaphore', path, 'kazoo', 4)
        a.take('t')
        expect('holders', {a.identity(), 'k'}, set(semaphore.lease_holders()))
        expect('holders', {a.identity(), 'k'}, set(a.holders(path)))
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
        expect('contenders', [a.identity(), 'b'],
               s.zk.Lock(ours).contenders())
        expect('holders', [a.identity()], b.holders(ours))
        lock.acquire()
        b.new('t', path=theirs)
        b.acquire('t')
        s.wait_children(theirs, 2)
        expect('holders', ['k'], a.holders(theirs))
        lock.release()
        expect('theirs', 'CORRAL_OK', b.wait('acquired t'))
        expect('holders', [b.identity()], a.holders(theirs))
        # Readers hold together, up to the first writer.
        for name in ('r1', 'r2', 'w', 'r3'):
            a.new(name, 'write' if name == 'w' else 'read', path + '/rw',
                  data=name)
            a.acquire(name)
            a.node(name)
        expect('holders', ['r1', 'r2'], b.holders(path + '/rw'))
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
        expect('contenders', ['ours', 'k'], election.contenders())
        expect('kazoo leads', False, leads.is_set())
        a.give('e')
        assert leads.wait(30), 'kazoo was not elected'
        a.acquire('e')
        s.wait_children(path, 2)
        expect('ours leads', False, a.held('e')[0])
        stop.set()
        expect('ours', 'CORRAL_OK', a.wait('acquired e'))
        thread.join(30)


# ---- what is taken away -------------------------------------------------------

def end_session(s, agent):
    """As another client that resumes it and closes it; the agent, which is cut
    off by that, may be back before the close."""
    number, password = agent.ask('session').split(' ')[1:]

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
        expect('holding', 'CORRAL_LOST', a.wait('changed l'))
        expect('held', (False, 0, ''), a.held('l'))
        expect('release', 'CORRAL_INVALID_STATE', a.ask('release l'))
        a.acquire('l')
        expect('again', 'CORRAL_SESSION_EXPIRED', a.wait('acquired l'))
        expect('next', 'CORRAL_OK', c.wait('acquired l'))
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
        expect('waiting', 'CORRAL_LOST', b.wait('acquired l'))
        b.acquire('l')
        s.wait_children(path, 2)
        s.zk.delete(path + '/' + a.node('l'))
        expect('holding', 'CORRAL_LOST', a.wait('changed l'))
        expect('held', (False, 0, ''), a.held('l'))
        expect('next', 'CORRAL_OK', b.wait('acquired l'))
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
        expect('lease', 'CORRAL_LOST', a.wait('changed s'))
        expect('next', 'CORRAL_OK', b.wait('acquired s'))
        a.acquire('s')
        s.wait_children(path + 's-__lock__', 1)
        s.zk.delete(path + 's-__lock__/' + a.node('s'))
        expect('door', 'CORRAL_LOST', a.wait('acquired s'))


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
        expect('told', 'CORRAL_LOST', a.wait('changed l'))
        after = time.monotonic() - began
        assert after > TIMEOUT_MS / 3000.0 - 0.2, 'lost after %.2f s' % after
        expect('held', False, a.held('l')[0])
        expect('before another is let in', False, b.has('acquired'))
        proxy.allow()
        # The session may live on: what is left of it goes, either way.
        expect('next', 'CORRAL_OK', b.wait('acquired l'))
        expect('not taken back', False, a.held('l')[0])
        expect('line', 1, len(s.children(path)))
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
            expect('next', 'CORRAL_OK', b.wait('acquired l'))
        finally:
            # Asked before it wakes: the thread that answers may be the first
            # to run, ahead of the client's.
            a.send('held l')
            os.kill(a.process.pid, signal.SIGCONT)
        expect('held', 'held l 0 0', a.answers.get(timeout=30)[:10])
        expect('told', 'CORRAL_LOST', a.wait('changed l'))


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
        a.send('late')
        # LOST where the server told of our nodes' end first.
        code = a.wait('acquired m')
        assert code in ('CORRAL_CLOSING', 'CORRAL_LOST'), code
        expect('holding', 'CORRAL_LOST', a.wait('changed l'))
        b.new('l', path=path)
        b.take('l')
        b.give('l')
    expect('status', 0, a.close())


# ---- connections cut at each byte ---------------------------------------------

# Every so many bytes; 1 takes minutes.
CUT_STEP = int(os.environ.get('CUT_STEP', '15'))


def cut_at(s, kind, layout, path, way, at):
    """True when the connection was cut while it was acquired or released."""
    pool = path + '/leases' if kind == 'semaphore' else path
    where = 'cut %s after %d' % (way, at)
    proxy = Proxy(s.address)
    with Agent(proxy.hosts, PATIENT_MS) as agent:
        # A new one each time: who is cut again and again waits longer and
        # longer before it connects.
        agent.new('l', kind, path, layout, 1)
        agent.wait('state connected')
        proxy.cut_after(at, way)
        token = agent.take('l')
        node = agent.node('l')
        expect('line, ' + where, [node], s.children(pool))
        expect('token, ' + where,
               s.zk.exists(pool + '/' + node).czxid, token)
        agent.give('l')
        expect('after release, ' + where, [], s.children(pool))
        expect('lost, ' + where, False, agent.has('changed'))
        cut = proxy.cuts > 0
        proxy.cut_after(None, way)
    proxy.close()
    return cut


def every_cut(s, kind, layout):
    done = 0
    for way in ('down', 'up'):
        at = 1
        # A fresh path each time: its parents are made, too.
        while cut_at(s, kind, layout, s.path() + '/a', way, at):
            at += CUT_STEP
            done += 1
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
                    expect('code', 'CORRAL_OPERATION_TIMEOUT',
                           agent.wait('acquired l'))
                    proxy.cut_after(None, way)
                    # A node that was not made yet may be, and must go.
                    agent.new('other', path=path + '-other')
                    agent.take('other')
                    s.wait_children(path, 1)
                proxy.close()
        expect('held', True, holder.held('l')[0])


if __name__ == '__main__':
    named_tests.main(globals())
