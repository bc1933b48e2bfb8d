#!/usr/bin/env python3
"""corral's recipes: commands that run while something is held, and not a moment
longer."""

import json
import os
import pwd
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from typing import List

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower, corral
from harness.programs import CORRAL

# Of a session whose end is waited for. A third of it passes between two pings.
TIMEOUT_S = 4.0


# ---- locks ----------------------------------------------------------------


def beat_command(path):
    """A command that says every 20 ms that it runs, and does not mind TERM."""
    return [sys.executable, '-c', '''
import signal, sys, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
with open(sys.argv[1], 'ab', 0) as out:
    while True:
        out.write(b'%.3f\\n' % time.monotonic())
        time.sleep(0.02)
''', path]


def last_beat(path):
    with open(path) as beats:
        return float(beats.read().splitlines()[-1])


def test_lock_runs_a_command():
    with corral() as server:
        cli = Cli(server.hosts)
        first = cli('lock', '/l', '--', 'sh', '-c',
                    'echo $CORRAL_TOKEN $CORRAL_NODE $CORRAL_PATH')
        second = cli('lock', '/l', '--', 'sh', '-c', 'echo $CORRAL_TOKEN')
        token, node, path = first.split()
        assert int(second) > int(token) > 0
        assert '__lock__' in node and path == '/l'
        equal(cli.result('lock', '/l', '--', 'sh', '-c', 'exit 7')[0], 7)
        equal(cli.result('lock', '/l', '--', 'sh', '-c', 'kill -9 $$')[0], 137)
        equal(cli.result('lock', '/l', '--', '/no/such')[0], 127)
        equal(cli.result('lock', '/l', '--', '/')[0], 126)
        equal(cli('lock', '/l', '--', 'cat', stdin=b'through'), 'through')
        equal(cli('lock', '-r', '/rw', '--', 'echo', 'r'), 'r\n')
        equal(cli('lock', '-w', '/rw', '--', 'echo', 'w'), 'w\n')
        equal(cli('lock', '--layout', 'curator', '/l', '--', 'sh', '-c',
                  'echo $CORRAL_NODE')[:3], '_c_')
        equal(cli('semaphore', '-n', '2', '/s', '--', 'echo', 's'), 's\n')
        equal(cli('elect', '/e', '--', 'echo', 'e'), 'e\n')


def test_a_lock_in_a_lock_has_its_own_names():
    with corral() as server:
        path = '/inner' + 'x' * 2000
        out = Cli(server.hosts)('lock', '/outer', '--', CORRAL, 'lock', path,
                                '--', 'sh', '-c',
                                r'tr "\0" "\n" </proc/$$/environ')
        names = [line.partition('=') for line in out.splitlines()]
        equal([value for name, _, value in names if name == 'CORRAL_PATH'],
              [path])
        equal(len([1 for name, _, _ in names if name == 'CORRAL_TOKEN']), 1)


def test_one_lock_after_the_other():
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        log = os.path.join(directory, 'log')
        both = [cli.start('lock', '/l', '--', 'sh', '-c',
                          'echo in >>%s; sleep 0.3; echo out >>%s' % (log, log))
                for _ in range(2)]
        equal([one.wait(30) for one in both], [0, 0])
        with open(log) as lines:
            equal(lines.read().split(), ['in', 'out', 'in', 'out'])


def test_lock_does_not_wait_for_ever():
    with corral() as server:
        cli = Cli(server.hosts)
        holder = Follower(cli, 'lock', '/l', '--data', 'me')
        assert holder.line().startswith('held /l ')
        for wait in ('0', '200ms'):
            equal(cli('lock', '--wait', wait, '/l', '--', 'echo', 'x',
                      status=121), '')
        err = cli.result('lock', '--wait', '0', '/l', '--', 'true')[2]
        assert re.match(b'corral: timed out waiting for the lock'
                        rb', held by me, '
                        b'session 0x[0-9a-f]+: /l\n$', err), err
        assert ' me' in cli('contenders', '/l')
        equal(len(cli('contenders', '/l').splitlines()), 1)
        # Who waits and is told to end leaves the line.
        waiter = Follower(cli, 'lock', '/l', '--', 'echo', 'x')
        wait_for(lambda: len(cli('contenders', '/l').splitlines()) == 2, 'the line')
        equal(waiter.end()[:2], (128 + signal.SIGTERM, ''))
        equal(len(cli.json('contenders', '/l')), 1)
        equal(holder.end()[0], 0)
        equal(cli('contenders', '/l'), '')


def test_line_says_who_holds_and_what_helps():
    with corral() as server:
        cli = Cli(server.hosts)
        operator = ('--auth-file', server.operator_file)
        code, out, err = cli.result('contenders', '/l')
        equal((code, out), (0, b''))
        assert b'/l has no holders or waiters' in err, err
        holder = Follower(cli, 'lock', '/l', '--', 'sh', '-c',
                          'echo in; exec sleep 100')
        equal(holder.line(), 'in')
        waiter = Follower(cli, 'lock', '--data', 'a\nb', '/l')
        wait_for(lambda: len(cli.json('contenders', '/l')) == 2, 'the line')
        me = '%s@%s pid %d sh' % (pwd.getpwuid(os.geteuid()).pw_name,
                                  socket.gethostname(), holder.process.pid)
        code, out, err = cli.result('contenders', '/l')
        first, second = out.decode().splitlines()
        assert re.match(r'holds  queued \d+ m?s ago +0x\w+ +-  ', first), first
        assert first.endswith('  ' + me), first
        assert re.match(r'waits .*a\\nb$', second), second
        assert b'administrators can see client addresses' in err, err
        held, waits = cli.json(*operator, 'contenders', '/l')
        equal((held['data'], held['holds'], held['address'], waits['holds'],
               waits['data']), (me, True, '127.0.0.1', False, 'a\nb'))
        cli('exists', held['path'])
        code, out, err = cli.result(*operator, 'contenders', '/l')
        equal(out.decode().count('127.0.0.1'), 2)
        advice = re.findall(r"'corral ([^']*)'", err.decode())
        equal(advice, ['revoke /l', 'session close ' + held['session']])
        cli(*operator, *advice[1].split())
        assert waiter.line().startswith('held /l')
        holder.end()
        waiter.end()


def test_line_on_apaches_server():
    apache_server.require()
    with apache_server.ApacheServer() as server:
        cli = Cli('127.0.0.1:%d' % server.port)
        holder = Follower(cli, 'elect', '/e')
        assert holder.line().startswith('held /e')
        code, out, err = cli.result('contenders', '/e')
        equal(code, 0)
        assert re.match('holds .* corral$', out.decode()), out
        assert b'these servers do not report client addresses' in err, err
        holder.end()


def test_revoke_asks_for_it():
    with corral() as server:
        cli = Cli(server.hosts)
        holder = Follower(cli, 'lock', '--revocable', '/l', '--', 'sh', '-c',
                          'echo in; exec sleep 100')
        equal(holder.line(), 'in')
        # From then on its node does not say who it is.
        _, _, err = cli.result('revoke', '/l')
        assert b' pid %d sh, session 0x' % holder.process.pid in err, err
        equal(holder.process.wait(20), 128 + signal.SIGTERM)
        holder.end()


def test_signals_are_passed_on():
    with corral() as server:
        cli = Cli(server.hosts)
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            holder = Follower(
                cli, 'lock', '/l', '--', sys.executable, '-uc',
                'import signal, time\n'
                'for n in (1, 2, 15):\n'
                '  signal.signal(n, lambda n, _: (print(n), exit(40 + n)))\n'
                'print("in")\n'
                'time.sleep(100)')
            equal(holder.line(), 'in')
            code, out, _ = holder.end(number)
            equal((code, out), (40 + number, '%d\n' % number))
            equal(cli('contenders', '/l'), '')


def test_kill_9_lets_the_next_one_in():
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        beats = os.path.join(directory, 'beats')
        first = cli.start('-t', '%gs' % TIMEOUT_S, 'lock', '/l', '--',
                          *beat_command(beats))
        wait_for(lambda: os.path.exists(beats), 'the first')
        second = Follower(cli, 'lock', '/l', '--', sys.executable, '-c',
                          'import time; print("%.3f" % time.monotonic())')
        wait_for(lambda: len(cli('contenders', '/l').splitlines()) == 2, 'the line')
        first.kill()
        killed = time.monotonic()
        first.wait()
        came = float(second.line())
        equal(second.process.wait(20), 0)
        second.end()
        assert last_beat(beats) <= min(killed + 2, came), 'both at once'
        assert came - killed < 2 * TIMEOUT_S + 2, came - killed


def test_a_stopped_server_ends_the_command_in_time():
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        beats = os.path.join(directory, 'beats')
        holder = cli.start('-t', '%gs' % TIMEOUT_S, 'lock', '/l', '--',
                           *beat_command(beats), stderr=subprocess.PIPE)
        wait_for(lambda: os.path.exists(beats), 'the command')
        os.kill(server.pid, signal.SIGSTOP)
        stopped = time.monotonic()
        try:
            _, err = holder.communicate(timeout=30)
        finally:
            os.kill(server.pid, signal.SIGCONT)
        equal(holder.returncode, 120)
        assert b'lost' in err
        # Not before the time is up, nor later than the servers could end it,
        # counted from the last request, which was at most a third before.
        lived = last_beat(beats) - stopped
        assert TIMEOUT_S / 3 - 0.2 < lived < TIMEOUT_S, lived
        equal(cli('lock', '--wait', '30s', '/l', '--', 'echo', 'mine'),
              'mine\n')


def test_a_stopped_corral_ends_the_command_in_time():
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        beats = os.path.join(directory, 'beats')
        holder = cli.start('-t', '%gs' % TIMEOUT_S, 'lock', '/l', '--',
                           *beat_command(beats), stderr=subprocess.PIPE)
        wait_for(lambda: os.path.exists(beats), 'the command')
        os.kill(holder.pid, signal.SIGSTOP)
        try:
            # Another one is let in while the first is still stopped.
            came = float(cli(
                'lock', '/l', '--', sys.executable, '-c',
                'import time; print("%.3f" % time.monotonic())'))
        finally:
            os.kill(holder.pid, signal.SIGCONT)
        assert last_beat(beats) < came, 'both at once'
        _, err = holder.communicate(timeout=30)
        equal(holder.returncode, 120)


def test_a_deleted_node_is_a_lost_lock():
    with corral() as server:
        cli = Cli(server.hosts)
        holder = Follower(cli, '-t', '4s', 'lock', '/l', '--', 'sh', '-c',
                          'echo $CORRAL_NODE; exec sleep 100')
        cli('delete', '/l/' + holder.line())
        equal(holder.process.wait(20), 120)
        holder.end()
        leader = Follower(cli, '--json', 'elect', '/e')
        held = json.loads(leader.line())
        assert held['event'] == 'held' and held['token'] > 0
        cli('delete', '/e/' + held['node'])
        equal(json.loads(leader.line())['event'], 'lost')
        equal(leader.process.wait(20), 120)
        leader.end()


def test_servers_that_are_gone_keep_nobody():
    """What only they can end is waited for as long as the session can last."""
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        ended = os.path.join(directory, 'ended')
        work = ['--', 'sh', '-c',
                'echo in; while [ ! -e %s ]; do sleep 0.05; done' % ended]
        cli('queue', 'put', '/lost', 'a')
        cli('queue', 'put', '/done', 'b')
        begin = ['-t', '%gs' % TIMEOUT_S]
        running = [
            (Follower(cli, *begin, 'queue', 'take', '/lost', '--', 'sh', '-c',
                      'echo in; exec sleep 100'), 120),
            (Follower(cli, *begin, 'queue', 'take', '/done', *work), 7),
            (Follower(cli, *begin, 'lock', '/l', *work), 7)]
        for follower, _ in running:
            equal(follower.line(), 'in')
        os.kill(server.pid, signal.SIGSTOP)
        try:
            open(ended, 'w').close()
            equal([follower.process.wait(30) for follower, _ in running],
                  [code for _, code in running])
        finally:
            os.kill(server.pid, signal.SIGCONT)
        for follower, _ in running:
            follower.process.communicate(timeout=20)


# ---- the other recipes ----------------------------------------------------


def test_queues():
    with corral() as server:
        cli = Cli(server.hosts)
        for item in ('one', 'two', 'three'):
            cli('queue', 'put', '/q', item)
        cli('queue', 'put', '--priority', '5', '/q', 'first')
        equal(cli('queue', 'count', '/q'), '4\n')
        equal(cli('queue', 'take', '/q'), 'first')
        taken, = cli.json('queue', 'take', '/q')
        equal(taken['data'], 'one')
        # One that fails gives it back.
        equal(cli.result('queue', 'take', '/q', '--', 'false')[0], 1)
        equal(cli('queue', 'take', '/q', '--', 'sh', '-c',
                  'cat; echo; echo $CORRAL_ITEM | grep -c entry'),
              'two\n1\n')
        cli('queue', 'put', '/q', 'four')
        status, _, err = cli.result('queue', 'take', '--repeat', '/q', '--',
                                    'false')
        assert status == 1 and b'use --attempts' in err, (status, err)
        equal(cli('queue', 'take', '--repeat', '--wait', '200ms', '/q', '--',
                  'cat', status=121), 'threefour')
        equal(cli.json('queue', 'count', '/q')[0]['count'], 0)
        waiter = Follower(cli, 'queue', 'take', '/q', '--', 'cat')
        wait_for(waiter.takes_signals, 'the waiting')
        equal(waiter.end()[0], 128 + signal.SIGTERM)


def test_a_worker_that_is_asked_to_end_takes_no_more():
    with corral() as server:
        cli = Cli(server.hosts)
        cli('queue', 'put', '/q', 'a')
        cli('queue', 'put', '/q', 'b')
        worker = Follower(cli, 'queue', 'take', '--repeat', '/q', '--', 'sh',
                          '-c', 'trap "exit 0" TERM; echo in; '
                          'while :; do sleep 0.1; done')
        equal(worker.line(), 'in')
        equal(worker.end()[:2], (0, ''))
        equal(cli('queue', 'count', '/q'), '1\n')


def test_a_dead_consumer_loses_nothing():
    with corral() as server:
        cli = Cli(server.hosts)
        cli('queue', 'put', '/q', 'item')
        taker = Follower(cli, '-t', '4s', 'queue', 'take', '/q', '--', 'sh',
                         '-c', 'cat; echo; exec sleep 100')
        equal(taker.line(), 'item')
        taker.process.kill()
        taker.process.communicate(timeout=20)
        equal(cli('queue', 'take', '--wait', '20s', '/q'), 'item')


def test_barriers():
    with corral() as server:
        cli = Cli(server.hosts)
        equal(cli('barrier', 'wait', '/b'), '')
        cli('barrier', 'raise', '/b')
        equal(cli('barrier', 'wait', '--wait', '100ms', '/b', status=121), '')
        waiter = Follower(cli, 'barrier', 'wait', '/b')
        cli('barrier', 'lift', '/b')
        equal(waiter.process.wait(20), 0)
        waiter.end()
        equal(cli('barrier', 'enter', '--wait', '100ms', '/d', '2',
                  status=121), '')
        both = [Follower(cli, 'barrier', 'enter', '/d', '2', '--', 'echo',
                         'in') for _ in range(2)]
        equal([(one.line(), one.process.wait(20)) for one in both],
              [('in', 0)] * 2)
        for one in both:
            one.end()


def test_barrier_admits_an_extra_member_only_on_request():
    with corral() as server:
        cli = Cli(server.hosts)
        first = Follower(cli, 'barrier', 'enter', '/round', '1', '--', 'sh',
                         '-c', 'echo first; exec sleep 600')
        equal(first.line(), 'first')
        words = '/round', '1', '--', 'echo', 'extra'
        equal(cli('barrier', 'enter', '--wait', '0', *words, status=121), '')
        extra = Follower(cli, 'barrier', 'enter', '--at-least', *words)
        equal(extra.line(), 'extra')
        first.end()
        equal(extra.process.wait(20), 0)
        extra.end()


def test_members():
    with corral() as server:
        cli = Cli(server.hosts)
        equal(cli('member', 'list', '/g'), '')
        watcher = Follower(cli, '--json', 'member', 'watch', '/g')
        equal(json.loads(watcher.line())['event'], 'known')
        member = Follower(cli, 'member', 'join', '--data', 'here', '/g', 'one')
        equal(member.line(), 'joined one')
        equal(cli('member', 'list', '/g'), 'one here\n')
        equal(cli.json('member', 'list', '/g'),
              [{'member': 'one', 'data': 'here'}])
        equal(json.loads(watcher.line()),
              {'event': 'joined', 'member': 'one', 'data': 'here'})
        two = cli.start('member', 'join', '/g', 'two', '--', 'sh', '-c',
                        'read go; exit 3', stdin=subprocess.PIPE)
        equal(json.loads(watcher.line())['event'], 'joined')
        two.communicate(b'go\n', timeout=20)
        equal(two.returncode, 3)
        equal(json.loads(watcher.line())['event'], 'left')
        equal(member.end()[0], 0)
        equal(json.loads(watcher.line())['event'], 'left')
        equal(watcher.end()[0], 0)


# ---- shares of a job --------------------------------------------------------

def partition(cli: Cli, directory: str,
              name: str) -> 'subprocess.Popen[bytes]':
    """A member whose commands write, each into its share's file, who works."""
    return cli.start('-t', '%gs' % TIMEOUT_S, 'partition', '--data', name,
                     '/j', '4', '--', 'sh', '-c', 'while sleep 0.05; do echo '
                     '"$CORRAL_TOKEN $0 $CORRAL_SHARES" >>"$1/$CORRAL_SHARE"; '
                     'done', name, directory, stderr=subprocess.PIPE)


def workers(directory: str) -> List[str]:
    """Who has written last into each file."""
    last = []
    for share in range(4):
        try:
            with open(os.path.join(directory, str(share))) as lines:
                last.append(lines.read().split('\n')[-2].split()[1])
        except (FileNotFoundError, IndexError):
            last.append('')
    return last


def test_shares_move_and_none_has_two_workers() -> None:
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        members = [partition(cli, directory, 'a')]
        wait_for(lambda: workers(directory) == ['a'] * 4, 'all with one')
        members.append(partition(cli, directory, 'b'))
        wait_for(lambda: sorted(workers(directory)) == list('aabb'), 'halves')
        equal(sorted(row['data'] for row in cli.json('member', 'list',
                                                     '/j/shares')),
              list('aabb'))
        # The first stands still: its commands end before its session does.
        members[0].send_signal(signal.SIGSTOP)
        try:
            wait_for(lambda: workers(directory) == ['b'] * 4, 'the other half')
        finally:
            members[0].send_signal(signal.SIGCONT)
        _, err = members[0].communicate(timeout=30)
        equal(members[0].returncode, 7)
        assert b'session expired' in err, err
        members[1].terminate()
        _, err = members[1].communicate(timeout=30)
        equal((members[1].returncode, err), (0, b''))
        equal(cli('ls', '/j/shares'), '')
        for share in range(4):
            with open(os.path.join(directory, str(share))) as lines:
                tokens = [int(line.split()[0]) for line in lines]
            equal(tokens, sorted(tokens))  # never two in turns


def test_a_share_without_a_command() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        first = Follower(cli, 'partition', '/j', '2')
        equal([first.line(), first.line()], ['taken 0', 'taken 1'])
        second = Follower(cli, '--json', 'partition', '/j', '2')
        equal(json.loads(second.line()),
              {'event': 'taken', 'path': '/j', 'share': 1})
        equal(first.line(), 'given 1')
        equal(second.end()[0], 0)
        equal(first.line(), 'taken 1')
        equal(first.end()[0], 0)
        for count in ('0', 'x', '10001'):
            equal(cli.result('partition', '/j', count)[0], 2)
        equal(cli.result('partition', '/j', '2', '--', '/no/such')[0], 127)


def test_counters():
    with corral() as server:
        cli = Cli(server.hosts)
        equal(cli('counter', '/n'), '0\n')
        equal(cli('counter', '/n', '5'), '5\n')
        equal(cli('counter', '/n', '-7'), '-2\n')
        equal(cli.json('counter', '/n', '+2')[0]['value'], 0)
        equal(cli('counter', '--layout', 'curator', '/c', '258'), '258\n')
        equal(cli.json('get', '/c')[0]['stat']['bytes'], 8)


if __name__ == '__main__':
    named_tests.main(globals())
