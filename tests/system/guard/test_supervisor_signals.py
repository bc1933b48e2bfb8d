#!/usr/bin/env python3
"""Checks how the commands that take "-- COMMAND" forward signals, and that
they release what they hold only after a stopped command's last process.
The test names call these commands, such as corral lock, "wrappers".

    [LONG=yes] test_supervisor_signals.py [NAME...]"""

import itertools
import os
import re
import select
import signal
import subprocess
from signal import SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1
from typing import Dict, Sequence

from harness import named_tests
from harness.checks import equal, wait_for
from harness.processes import state_of
from harness.programs import CORRAL
from harness.supervised import (DEADLINE_S, SHELL, WRAPPERS, Case, Worker,
                                run_table, wait_state)

COMMON_SIGNALS = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, signal.SIGUSR2,
                  signal.SIGALRM, signal.SIGPIPE]
RARE_SIGNALS = [signal.SIGABRT, signal.SIGXCPU, signal.SIGXFSZ, signal.SIGIO,
                signal.SIGVTALRM, signal.SIGPROF, signal.SIGPWR,
                signal.SIGRTMIN, signal.SIGRTMIN + 16, signal.SIGRTMAX]
KEYS: Dict[int, str] = {SIGINT: '\x03', SIGQUIT: '\x1c'}
BOTH = (False, True)


def status_after(wrapper: str, number: int) -> int:
    """Returns corral's status after a signal has terminated the command."""
    if wrapper == 'partition':
        return 0
    return -SIGINT if number == SIGINT else 128 + number


def check_still_held(case: Case, wrapper: str, worker: Worker) -> None:
    # Run a whole session, which takes longer than a premature release would.
    subprocess.run([CORRAL, 'exists', '/'], env=case.env, check=True,
                   stdout=subprocess.DEVNULL, timeout=DEADLINE_S)
    worker.ping()
    assert case.processes[0].poll() is None, 'corral has exited too early'
    assert wrapper == 'guard' or case.is_held(), 'released too early'


def check_signal(case: Case, wrapper: str, number: int, source: str,
                 shell: bool) -> None:
    corral = case.start(*case.wrap(wrapper), *SHELL * shell, *case.worker,
                        terminal=source != 'kill')
    worker = case.accept()
    if source != 'terminal':
        corral.send_signal(number)
    elif number == SIGHUP:
        case.hang_up()
    else:
        case.type(KEYS[number])
    worker.expect_signal(number)
    check_still_held(case, wrapper, worker)
    worker.tell('die %d' % number)
    equal(corral.wait(DEADLINE_S), status_after(wrapper, number))
    assert not case.is_held()


def test_every_wrapper_forwards_every_signal() -> None:
    sources = ('kill', 'kill with a terminal')
    rare = WRAPPERS if os.environ.get('LONG') else ('lock', 'guard')
    run_table(check_signal, itertools.chain(
        itertools.product(WRAPPERS, COMMON_SIGNALS, sources, BOTH),
        itertools.product(rare, RARE_SIGNALS, sources, BOTH),
        itertools.product(WRAPPERS, (SIGHUP, *KEYS), ['terminal'], BOTH)))


def test_a_handled_signal_does_not_stop_the_command() -> None:
    """A command that then exits by itself may leave a daemon behind."""
    def check(case: Case, wrapper: str, number: int) -> None:
        corral = case.start(
            *case.wrap(wrapper), 'sh', '-c',
            'setsid "$@" & read line; exec "$@"', 'sh', *case.worker,
            stdin=subprocess.PIPE)
        daemon = case.accept()
        assert corral.stdin is not None
        corral.stdin.close()
        command = case.accept()
        corral.send_signal(number)
        command.expect_signal(number)
        command.tell('exit 3')
        if wrapper == 'guard':
            wait_state(command.pid, 'Z')
            check_still_held(case, wrapper, daemon)
            corral.send_signal(number)
            daemon.expect_signal(number)
            daemon.tell('exit 0')
        equal(corral.wait(DEADLINE_S), 3)
        assert not case.is_held()
        if wrapper != 'guard':
            daemon.ping()

    run_table(check, [('guard', SIGHUP), *itertools.product(
        ('lock', 'member', 'barrier', 'guard'), (SIGUSR1, signal.SIGWINCH))])


def test_leftover_processes_receive_sigterm_after_a_signal_stops_the_command(
) -> None:
    """Processes in other groups, and background jobs that ignore SIGINT,
    receive SIGTERM when the command has exited."""
    def check(case: Case, wrapper: str, script: str, number: int) -> None:
        corral = case.start(*case.wrap(wrapper), 'sh', '-c', script, 'sh',
                            *case.worker)
        worker = case.accept()
        corral.send_signal(number)
        worker.expect_signal(SIGTERM)
        check_still_held(case, wrapper, worker)
        worker.tell('exit 0')
        corral.wait(DEADLINE_S)
        assert not case.is_held()

    run_table(check, [(wrapper, *row) for wrapper in WRAPPERS for row in (
        ('setsid "$@"; :', SIGTERM), ('setsid "$@"; :', SIGUSR1),
        ('(setsid sh -c \'"$@"; :\' sh "$@" &); exec sleep 1000', SIGTERM),
        ('"$@" & wait', SIGINT),
        ('trap "exit 0" TERM; "$@" & wait', SIGTERM))])


def test_a_guarded_daemon_stops_its_own_children() -> None:
    """The command has detached a daemon, which has one child."""
    def check(case: Case) -> None:
        guard = case.start(
            *case.wrap('guard'), 'setsid', '-f', 'sh', '-c',
            '"$@" & exec "$@"', 'sh', *case.worker)
        daemon, child = sorted((case.accept(), case.accept()),
                               key=lambda one: one.pid != os.getsid(one.pid))
        guard.terminate()
        daemon.expect_signal(SIGTERM)
        check_still_held(case, 'guard', child)
        daemon.tell('exit 0')
        child.expect_signal(SIGTERM)
        child.tell('exit 0')
        equal(guard.wait(DEADLINE_S), 0)

    run_table(check, [()])


def test_revocation_and_rebalancing_wait_for_the_command_to_exit() -> None:
    def check(case: Case, wrapper: str) -> None:
        if wrapper == 'partition':
            words: Sequence[str] = (CORRAL, 'partition', case.path, '2', '--')
        else:
            words = case.wrap(wrapper, '--revocable')
        case.start(*words, *SHELL, *case.worker)
        old = [case.accept() for _ in range(1 + (wrapper == 'partition'))]
        case.start(*words, *case.worker)
        if wrapper != 'partition':
            case.start(CORRAL, 'revoke', case.path)
        ready = select.select([one.link for one in old], [], [], DEADLINE_S)[0]
        worker, = (one for one in old if one.link in ready)
        worker.expect_signal(SIGTERM)
        check_still_held(case, wrapper, worker)
        assert not select.select([case.listener], [], [], 0)[0], \
            'two holders work at once'
        worker.tell('exit 0')
        case.accept()

    run_table(check, [('lock',), ('elect',), ('partition',)])


def test_sigterm_passes_through_nested_wrappers() -> None:
    def check(case: Case, outer: str, inner: Sequence[str]) -> None:
        if inner[0] in WRAPPERS:
            inner = case.wrap(inner[0], suffix='-inner')
        corral = case.start(*case.wrap(outer), *SHELL, *inner, *SHELL,
                            *case.worker)
        worker = case.accept()
        corral.terminate()
        worker.expect_signal(SIGTERM)
        assert corral.poll() is None
        assert outer == 'guard' or case.is_held()
        worker.tell('exit 0')
        equal(corral.wait(DEADLINE_S), 128 + SIGTERM)
        equal(state_of(worker.pid), 'Z')
        equal(case.site.ephemerals(case.path + '-inner'), [])

    inner = [('lock',), ('guard',), ('timeout', '1000'), ('nohup',)]
    if os.geteuid() == 0:
        inner.append(('su', '-s', '/bin/sh', '-c', 'exec "$@"', '--', 'root',
                      'sh'))
    run_table(check, itertools.product(('lock', 'guard'), inner))


def signal_set(pid: int, name: str) -> int:
    with open('/proc/%d/status' % pid) as status:
        return int(re.findall(name + r':\t(.*)', status.read())[0], 16)


def test_ignored_signals_stay_ignored() -> None:
    """nohup ignores SIGHUP, and a script's background jobs ignore SIGINT."""
    def check(case: Case, wrapper: str) -> None:
        corral = case.start('env', '--ignore-signal=HUP,INT,QUIT,CHLD',
                            *case.wrap(wrapper), *case.worker)
        worker = case.accept()
        for number in (SIGHUP, SIGINT, SIGQUIT):
            assert signal_set(worker.pid, 'SigIgn') >> (number - 1) & 1
            corral.send_signal(number)
        corral.send_signal(SIGUSR1)
        worker.expect_signal(SIGUSR1)
        if wrapper == 'partition':  # It restarts a command that exits.
            worker.tell('exit 0')
            worker = case.accept()
        corral.terminate()
        worker.expect_signal(SIGTERM)
        worker.tell('die %d' % SIGTERM)
        equal(corral.wait(DEADLINE_S), status_after(wrapper, SIGTERM))

    run_table(check, itertools.product(WRAPPERS))


def test_corral_ignores_sighup_while_it_waits_under_nohup() -> None:
    """SIGHUP would be read before SIGTERM and determine the exit status."""
    def check(case: Case, words: str) -> None:
        case.site.zk.create(case.path + '/a__lock__', sequence=True,
                            makepath=True)
        corral = case.start('nohup', CORRAL, *(words % case.path).split())
        # Read the mask only once per attempt, because corral briefly blocks
        # all signals while it creates the client.
        term, usr1 = 1 << (SIGTERM - 1), 1 << (SIGUSR1 - 1)
        wait_for(lambda: signal_set(corral.pid, 'SigBlk') & (term | usr1)
                 == term, 'the start')
        corral.send_signal(SIGHUP)
        corral.terminate()
        equal(corral.wait(DEADLINE_S), 128 + SIGTERM)

    run_table(check, itertools.product((
        'lock %s -- true', 'barrier enter %s 9', 'barrier wait %s',
        'queue take %s/empty')))


def test_the_command_inherits_the_signal_mask() -> None:
    def check(case: Case, wrapper: str) -> None:
        case.start('env', '--block-signal=USR1', *case.wrap(wrapper),
                   *case.worker)
        equal(signal_set(case.accept().pid, 'SigBlk'), 1 << (SIGUSR1 - 1))

    run_table(check, itertools.product(('flock', *WRAPPERS)))


def test_a_stopped_barrier_member_does_not_wait_for_the_others() -> None:
    def check(case: Case, order: str) -> None:
        words = (CORRAL, 'barrier', 'enter', case.path, '2', '--')
        corral = case.start(*words, *case.worker)
        case.start(*words, 'sleep', '1000')
        worker = case.accept()
        corral.terminate()
        worker.expect_signal(SIGTERM)
        worker.tell(order)
        equal(corral.wait(DEADLINE_S), 128 + SIGTERM)

    run_table(check, [('exit 0',), ('die %d' % SIGTERM,)])


def test_blocked_input_or_output_does_not_prevent_termination() -> None:
    def check(case: Case, words: str, number: int) -> None:
        zk = case.site.zk
        zk.create(case.path + '/member', bytes(500000), makepath=True)
        subprocess.run([CORRAL, 'queue', 'put', case.path + '/queue', '-'],
                       input=bytes(500000), env=case.env, check=True)
        corral = case.start(CORRAL, *words.format(case.path).split(),
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert corral.stdin is not None and corral.stdout is not None
        with corral.stdin, corral.stdout:
            corral.stdin.write(b'ls /\n')
            corral.stdin.flush()
            # Read into the large value, so that corral is writing the rest of
            # it. The shell prints one line and then waits for input.
            wanted = 10000 if words else 1
            equal(len(corral.stdout.read(wanted)), wanted)
            corral.send_signal(number)
            assert corral.wait(DEADLINE_S) in (-number, 128 + number)
        assert zk.get_children(case.path + '/queue')

    run_table(check, [('subscribe --state {}', SIGTERM), ('', SIGTERM),
                      ('member watch {}', SIGINT),
                      ('queue take {}/queue', SIGHUP)])


def test_a_member_joins_again_after_its_session_expires() -> None:
    def check(case: Case) -> None:
        corral = case.start(*case.wrap('member', timeout='3s'), *SHELL,
                            *case.worker)
        worker = case.accept()
        for _ in range(2):
            corral.send_signal(signal.SIGSTOP)
            wait_for(lambda: not case.is_held(), 'the expiry')
            corral.send_signal(signal.SIGCONT)
            wait_for(case.is_held, 'the new membership')
            worker.ping()
        corral.kill()
        wait_for(lambda: not case.is_held(), 'the end of the membership')
        equal(state_of(worker.pid), 'Z')

    run_table(check, [()])


if __name__ == '__main__':
    named_tests.main(globals())
