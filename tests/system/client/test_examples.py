#!/usr/bin/env python3
"""The programs of examples/, as their readers would try them: each against
corrald and, where it is installed, against Apache ZooKeeper. There they are the
examples of the baseline release, rebuilt with today's library.

LONG=yes also runs the baseline's own build of the examples against corrald."""

import contextlib
import os
import re
import signal
import time

from harness import apache_server, named_tests
from harness.baseline_programs import rebuilt_examples, released_examples
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.example_programs import EXAMPLES, Program
from harness.kazoo_client import Kazoo
from harness.proxy import Proxy
from harness.server_process import ServerProcess, free_port

# Sessions end soon after their owner was killed.
SHORT = 'tickTime=500\nmaxSessionTimeout=4000\n'


def one_after_the_other(hosts, _):
    """lock: two processes, tokens that grow, and the death of a holder."""
    tokens = []
    with Program('lock', hosts, '/locks/a') as a, \
            Program('lock', hosts, '/locks/a') as b:
        assert a.end() == 0 and b.end() == 0, '%s %s' % (a, b)
        first, second = sorted((a, b), key=lambda p: p.when('^held'))
        assert first.when('^step 4') <= second.when('^held'), (
            first.lines, second.lines)
        for p in first, second:
            steps = [re.fullmatch(r'step (\d) with token 0x([0-9a-f]+)', t)
                     for t in p.texts()[1:5]]
            assert [int(s.group(1)) for s in steps] == [1, 2, 3, 4], str(p)
            assert p.texts()[5:] == ['released'] and not p.errors, str(p)
            tokens.append({int(s.group(2), 16) for s in steps})
    assert len(tokens[0]) == len(tokens[1]) == 1, tokens
    assert min(tokens[0]) < min(tokens[1]), tokens
    with Program('lock', hosts, '/locks/a', 1000) as a:
        a.when('^held')
        with Program('lock', hosts, '/locks/a', 1) as b:
            assert a.end(signal.SIGKILL) == -signal.SIGKILL
            killed = time.monotonic()
            assert b.when('^held') > killed, str(b)
            assert b.end() == 0, str(b)


def loss_is_noticed(hosts, server):
    """lock: the servers are silent; the work stops before anybody else may
    begin with it."""
    with Program('lock', hosts, '/locks/b', 1000) as a:
        a.when('^step 2')
        os.kill(server.pid, signal.SIGSTOP)
        stopped = time.monotonic()
        try:
            lost = a.when('^lock lost before step')
            status = a.end()  # nothing hangs because nobody answers
        finally:
            os.kill(server.pid, signal.SIGCONT)
        # Two thirds of 4 s from the last ping, and a step of work.
        assert lost - stopped < 4.0, lost - stopped
        assert status == 1, str(a)
        assert any(text.startswith('lock state changed: lost')
                   for _, text in a.errors), str(a)


def members_come_and_go(hosts, _):
    with Program('membership', hosts, '/workers', 'alpha', 'on 1') as a:
        a.when('^membership: joined$')
        a.when('^joined: alpha: on 1$')
        a.when('^end of the member list$')
        with Program('membership', hosts, '/workers', 'beta', 'on 2') as b:
            b.when('^end of the member list$')
            assert sorted(t for t in b.texts() if t.startswith('joined')) == \
                ['joined: alpha: on 1', 'joined: beta: on 2'], str(b)
            a.when('^joined: beta: on 2$')
            assert b.end(signal.SIGTERM) == 0, str(b)
            a.when('^left: beta')
        with Program('membership', hosts, '/workers', 'gamma', '3') as c:
            a.when('^joined: gamma')
            c.end(signal.SIGKILL)
            a.when('^left: gamma')
        assert a.end(signal.SIGINT) == 0, str(a)


def items_are_worked_on_once(hosts, _):
    with Program('queue', hosts, '/jobs', 'put', 'one', 'two', 'three') as p:
        assert p.end() == 0 and p.texts() == ['enqueued 3'], str(p)
    with Program('queue', hosts, '/jobs', 'work') as w:
        assert w.end() == 0, str(w)
        assert w.texts() == ['working on one', 'finished', 'working on two',
                             'finished', 'working on three', 'finished'], w
    numbers = [str(n) for n in range(20)]
    with Program('queue', hosts, '/jobs', 'put', *numbers) as p, \
            Program('queue', hosts, '/jobs', 'work') as a, \
            Program('queue', hosts, '/jobs', 'work') as b:
        assert [q.end() for q in (p, a, b)] == [0, 0, 0], (str(a), str(b))
        worked = [t.split()[-1] for q in (a, b) for t in q.texts()
                  if t.startswith('working')]
        assert sorted(worked, key=int) == numbers, (str(a), str(b))


def all_in_all_out(hosts, _):
    with Program('barrier', hosts, '/steps/1', 3) as a, \
            Program('barrier', hosts, '/steps/1', 3) as b:
        for p in a, b:
            p.when('^waiting for 3')
        with Kazoo(hosts) as kz:  # both stand there
            wait_for(lambda: kz.exists('/steps/1') and
                     len(kz.get_children('/steps/1')) == 2, 'two to wait')
        assert 'all participants have entered' not in a.texts() + b.texts()
        started = time.monotonic()
        with Program('barrier', hosts, '/steps/1', 3) as c:
            for p in a, b, c:
                assert p.end() == 0, str(p)
                assert p.texts()[1:] == ['all participants have entered',
                                         'all participants have left'], str(p)
                assert p.when('all participants have entered') > started


def test_only_an_unfinished_phase_is_repeated() -> None:
    with CorralServer(SHORT) as server, \
            Program('phases', server.hosts, '/run', 2, 'a') as a:
        with Program('phases', server.hosts, '/run', 2, 'b') as crashed:
            crashed.when('^working on phase 2')
        with Program('phases', server.hosts, '/run', 2, 'b') as b:
            assert [a.end(), b.end()] == [0, 0], (str(a), str(b))
        assert [[text[-1] for text in p.texts()[:-1]] for p in (a, b)] == \
            [['1', '2', '3'], ['2', '3']], (str(a), str(b))
        assert a.when('phase 3') > b.when('phase 2'), (a.lines, b.lines)


def another_leads(hosts, server):
    with Program('election', hosts, '/leader', 'alpha') as a:
        a.when('^leading$')
        with Program('election', hosts, '/leader', 'beta') as b:
            with Kazoo(hosts) as kz:
                wait_for(lambda: len(kz.get_children('/leader')) == 2,
                         'two in line')
            assert b.texts() == [], str(b)
            assert a.end(signal.SIGTERM) == 0, str(a)
            b.when('^leading$')
            # Cut off it leads no more; found again it leads anew, unless its
            # session is over.
            os.kill(server.pid, signal.SIGSTOP)
            try:
                b.when('^no longer the leader$')
            finally:
                os.kill(server.pid, signal.SIGCONT)
            wait_for(lambda: b.texts().count('leading') == 2 or
                     b.process.poll() is not None, 'beta to go on')
            if b.process.poll() is None:
                assert b.end(signal.SIGTERM) == 0, str(b)
            else:
                assert b.end() == 1 and b.errors, str(b)


def every_change_is_shown(hosts, _):
    with Program('config', hosts, '/config/web') as c, Kazoo(hosts) as kz:
        c.when('^the znode does not exist yet$')
        kz.create('/config/web', b'port=1', makepath=True)
        c.when('^version 0: port=1$')
        kz.set('/config/web', b'port=2')
        c.when('^version 1: port=2$')
        kz.delete('/config/web')
        wait_for(lambda: c.texts().count('the znode does not exist yet') == 2,
                 str(c))
        kz.create('/config/web', b'port=3')
        c.when('^version 0: port=3$')
        assert c.end(signal.SIGINT) == 0 and not c.errors, str(c)


def a_switch_is_in_memory(hosts, server):
    with Kazoo(hosts) as kz:
        kz.create('/switches/new', b'off', makepath=True)
        with Program('cache', hosts, '/switches', 'new') as c:
            c.when('^the cache is up to date$')
            c.when('^feature flag /switches/new is off$')
            kz.set('/switches/new', b'on')
            c.when('^feature flag /switches/new is on$')
            os.kill(server.pid, signal.SIGSTOP)
            try:
                c.when('^disconnected: the cache may be stale$')
            finally:
                os.kill(server.pid, signal.SIGCONT)
            wait_for(lambda: c.texts().count('the cache is up to date') == 2,
                     'the server again')
            assert c.end(signal.SIGTERM) == 0, str(c)


def one_loop_for_all(hosts, _):
    for total in b'4', b'8':
        with Program('loop', hosts, '/counter') as p:
            assert p.end() == 0, str(p)
            assert p.texts() == ['added'] * 4, str(p)
        with Kazoo(hosts) as kz:
            assert kz.get('/counter')[0] == total


def shares_go_to_the_members(hosts, _):
    with Program('partition', hosts, '/jobs') as a:
        a.when('^partition 7: acquired$')
        with Program('partition', hosts, '/jobs') as b:
            wait_for(lambda: sum(text.endswith('acquired')
                                 for text in b.texts()) == 4, str(b))
            assert sum(text.endswith('release requested')
                       for text in a.texts()) == 4, str(a)
            b.when('^working on partition 7 with token')
            b.end(signal.SIGKILL)
        wait_for(lambda: sum(text.endswith('acquired')
                             for text in a.texts()) == 12, str(a))
        assert a.end(signal.SIGTERM) == 0 and not a.errors, str(a)


def survive_expirations(server: ServerProcess) -> None:
    """The long-running examples keep working in each new session."""
    with contextlib.ExitStack() as stack:
        proxy = stack.enter_context(contextlib.closing(Proxy(server.address)))
        kz = stack.enter_context(Kazoo(server.hosts))
        kz.create('/flags/x', b'on', makepath=True)
        running = {
            stack.enter_context(Program(name, proxy.hosts, *words)): pattern
            for pattern, name, *words in (
                (': VALUE$', 'config', '/flags/x'),
                (' is VALUE$', 'cache', '/flags', 'x'),
                ('x VALUE$', 'mirror', '/flags'),
                ('^membership: joined', 'membership', '/group', 'a', '1'),
                ('^leading', 'election', '/leader', 'a'),
                ('^partition 7: acquired', 'partition', '/job'))}
        for value, following in ('on', b'off'), ('off', b'on'), ('on', None):
            for program, pattern in running.items():
                program.when(pattern.replace('VALUE', value))
            wait_for(lambda: kz.exists('/leader-heartbeat'), 'a heartbeat')
            if following:
                proxy.refuse()
                wait_for(lambda: server.metrics()['zk_global_sessions'] == '1',
                         'the sessions to expire')
                for program in running:
                    program.lines.clear()
                kz.set('/flags/x', following)
                kz.delete('/leader-heartbeat')
                proxy.allow()
        for program in running:
            assert program.end(signal.SIGTERM) == 0, str(program)


def test_examples_survive_expirations() -> None:
    with CorralServer(SHORT + '4lw.commands.whitelist=*\n') as server:
        survive_expirations(server)


def test_examples_survive_expirations_on_apache() -> None:
    apache_server.require()
    with apache_server.ApacheServer(
            tick_ms=500, config=['maxSessionTimeout=4000']) as server:
        survive_expirations(server)


def no_server(_, __):
    """Each says so, and ends."""
    hosts = '127.0.0.1:%d' % free_port()
    programs = [Program('lock', hosts), Program('queue', hosts, '/q', 'work'),
                Program('barrier', hosts, '/b', 2),
                Program('election', hosts, '/e', 'a'),
                Program('cache', hosts, '/c', 'x'),
                Program('config', hosts), Program('partition', hosts, '/p'),
                Program('membership', hosts, '/m', 'a', '1')]
    with contextlib.ExitStack() as stack:
        for program in programs:
            stack.enter_context(program)
        for program in programs:
            assert program.end() == 1, str(program)
            assert program.errors and not program.lines, str(program)


def on_corral(scenario):
    def test():
        with CorralServer(SHORT) as server:
            scenario(server.hosts, server)
    return test


@contextlib.contextmanager
def examples_in(folder):
    Program.folder = folder
    try:
        yield
    finally:
        Program.folder = EXAMPLES


def on_apache(scenario):
    def test():
        apache_server.require()
        with examples_in(rebuilt_examples()), apache_server.ApacheServer(
                tick_ms=500, config=['maxSessionTimeout=4000']) as server:
            hosts = '127.0.0.1:%d' % server.port
            with Kazoo(hosts) as client:
                client.create('/chroot')
            scenario(hosts + '/chroot', server)
    return test


def run_programs_that_need_corral() -> None:
    with CorralServer(SHORT) as server, Kazoo(server.hosts) as client:
        a_switch_is_in_memory(server.hosts, server)
        with Program('mirror', server.hosts, '/switches') as mirror:
            mirror.when('^known')
            client.set('/switches/new', b'again')
            mirror.when('^changed /switches/new again$')
        with Program('follow', server.hosts, '/switches/new',
                     os.path.join(server.directory, 'cursor')) as follow:
            follow.when('^node /switches/new again$')
            assert follow.end() == 0, str(follow)


def test_rebuilt_programs_that_need_corral() -> None:
    """Apache's server has no history."""
    with examples_in(rebuilt_examples()):
        run_programs_that_need_corral()


SCENARIOS = (one_after_the_other, loss_is_noticed, members_come_and_go,
             items_are_worked_on_once, all_in_all_out, another_leads,
             every_change_is_shown, one_loop_for_all, shares_go_to_the_members)


def test_programs_that_are_linked_with_the_baseline_library() -> None:
    with examples_in(released_examples()):
        for scenario in SCENARIOS:
            on_corral(scenario)()
        run_programs_that_need_corral()


for _scenario in SCENARIOS:
    globals()['test_' + _scenario.__name__] = on_corral(_scenario)
    globals()['test_' + _scenario.__name__ + '_on_apache'] = \
        on_apache(_scenario)
globals()['test_a_switch_is_in_memory'] = on_corral(a_switch_is_in_memory)
globals()['test_no_server'] = lambda: no_server(None, None)


if __name__ == '__main__':
    named_tests.main(globals())
