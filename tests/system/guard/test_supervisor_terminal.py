#!/usr/bin/env python3
"""Checks terminal access and job control for the commands that take
"-- COMMAND". Where flock(1) behaves the same way, it runs as a reference.
The test names call these commands, such as corral lock, "wrappers"."""

import itertools
import os
import shlex
import signal
from typing import Sequence

from harness import named_tests
from harness.checks import equal, wait_for
from harness.processes import state_of
from harness.supervised import (DEADLINE_S, SHELL, WRAPPERS, Case, Worker,
                                run_table, wait_state)

WITH_FLOCK = ('flock', *WRAPPERS)
MAIN = ('flock', 'lock', 'guard')
BOTH = (False, True)


def check_reads(case: Case, worker: Worker) -> None:
    worker.tell('read')
    case.type('answer\n')
    worker.expect('answer')


def test_a_command_under_nested_wrappers_can_read_the_terminal() -> None:
    def check(case: Case, wrapper: str, inner: Sequence[str]) -> None:
        if inner[0] in WRAPPERS:
            inner = (*case.wrap(inner[0], suffix='-inner'), *inner[1:])
        case.start(*case.wrap(wrapper), *inner, *case.worker, terminal=True)
        worker = case.accept()
        check_reads(case, worker)
        case.type('\x03')
        worker.expect_signal(signal.SIGINT)

    inner = [SHELL, ('timeout', '1000'), ('lock',), ('guard', *SHELL),
             ('lock', 'timeout', '1000')]
    if os.geteuid() == 0:
        inner.append(('/sbin/runuser', '-u', 'root', '--'))
    run_table(check, itertools.product(WRAPPERS, inner))


def test_a_command_substitution_can_read_the_terminal() -> None:
    """An interactive shell runs these with SIGTTIN ignored."""
    def check(case: Case, wrapper: str) -> None:
        case.start_shell()
        case.type('x=$(%s)\n' % shlex.join(case.wrap(wrapper) + case.worker))
        check_reads(case, case.accept())

    run_table(check, itertools.product(MAIN))


def test_a_command_always_continues_after_requesting_the_terminal() -> None:
    """The SIGCONT from corral must not overtake the kernel's SIGTTIN. This
    race is rare and needs two CPUs, so the test makes many requests."""
    def check(case: Case) -> None:
        # Under a script, the command starts in the background.
        case.start(*SHELL, *case.wrap('lock'), *case.worker, terminal=True)
        worker = case.accept()
        for _ in range(400):
            worker.tell('foreground')
            worker.expect('0')
            worker.tell('borrow 100')
            worker.expect('done')

    run_table(check, [()] * 8)


def test_a_pipeline_always_continues_after_requesting_the_terminal() -> None:
    """SIGCONT must not overtake SIGTTIN in corral's own process group."""
    def check(case: Case) -> None:
        case.start_shell()
        # The script ignores SIGTTIN, so that bash keeps it in the foreground.
        case.enter(('sh', '-c',
                    'trap "" TTIN; env --default-signal %s | '
                    'env --default-signal "$@"' % shlex.join(case.worker),
                    'sh', *case.wrap('lock'), *case.worker))
        workers = case.accept(), case.accept()
        for worker in workers * 4000:
            worker.tell('request')
            worker.expect('done')

    run_table(check, [()] * 8)


def test_ctrl_c_in_the_command_also_terminates_its_jobs() -> None:
    """The signal does not reach corral, and the command exits at once."""
    def check(case: Case, wrapper: str) -> None:
        corral = case.start(
            *case.wrap(wrapper), 'sh', '-c', '"$@" & wait', 'sh',
            *case.worker, terminal=True)
        worker = case.accept()
        check_reads(case, worker)
        case.type('\x03')
        worker.expect_signal(signal.SIGTERM)
        assert wrapper == 'guard' or case.is_held()
        worker.tell('exit 0')
        equal(corral.wait(DEADLINE_S),
              0 if wrapper == 'partition' else -signal.SIGINT)

    run_table(check, itertools.product(WRAPPERS))


def suspend(case: Case, worker: Worker) -> None:
    case.type('\x1a')
    case.see('Stopped')
    wait_state(worker.pid, 'T')


def check_foreground(case: Case, worker: Worker) -> None:
    """Continues a job whose worker is about to read from the terminal."""
    case.type('fg\nanswer\n')
    worker.expect('answer')


def test_ctrl_z_bg_and_fg_control_the_command() -> None:
    def check(case: Case, wrapper: str, script: bool, reads: bool) -> None:
        case.start_shell()
        case.enter((*SHELL * script, *case.wrap(wrapper), *SHELL * script,
                    *case.worker))
        worker = case.accept()
        if reads:
            check_reads(case, worker)
        suspend(case, worker)
        case.type('bg\n')
        worker.ping()
        worker.tell('read')
        case.see('Stopped')
        check_foreground(case, worker)
        suspend(case, worker)
        case.type('kill %1\n')
        worker.expect_signal(signal.SIGTERM)

    run_table(check, itertools.product(WITH_FLOCK, BOTH, BOTH))


def test_a_wrapped_command_runs_in_the_terminals_foreground() -> None:
    """Programs such as top(1) fail if they start in the background."""
    def check(case: Case, wrapper: str) -> None:
        case.start_shell()
        case.enter(case.wrap(wrapper) + case.worker)
        worker = case.accept()
        worker.tell('foreground')
        worker.expect('1')
        suspend(case, worker)
        worker.tell('foreground')
        case.type('fg\n')
        worker.expect('1')

    run_table(check, itertools.product(MAIN))


def test_ctrl_c_reaches_leftover_processes_of_a_command() -> None:
    def check(case: Case, wrapper: str) -> None:
        case.start(*case.wrap(wrapper), 'sh', '-c',
                   'setsid -f "$@"; exec sleep 1000', 'sh', *case.worker,
                   terminal=True)
        worker = case.accept()
        case.type('\x03')
        worker.expect_signal(signal.SIGINT)
        case.see('waiting for the processes')
        case.type('\x03')
        worker.expect_signal(signal.SIGINT)

    run_table(check, itertools.product(('lock', 'guard')))


def test_job_control_works_through_nested_wrappers() -> None:
    def check(case: Case, outer: str, inner: str) -> None:
        case.start_shell()
        case.enter((*case.wrap(outer), *case.wrap(inner, suffix='-inner'),
                    *case.worker))
        worker = case.accept()
        for _ in range(2):
            suspend(case, worker)
            worker.tell('read')
            check_foreground(case, worker)
        worker.tell('exit 3')
        case.type('echo "status $?"\n')
        case.see('status 3')

    run_table(check, itertools.product(MAIN, MAIN))


def test_a_command_that_suspends_itself_can_be_resumed() -> None:
    def check(case: Case, wrapper: str, number: int) -> None:
        case.start_shell()
        case.enter(case.wrap(wrapper) + case.worker)
        worker = case.accept()
        check_reads(case, worker)
        worker.tell('suspend %d' % number)
        case.see('Stopped')
        case.type('fg\n')
        worker.expect('done')
        check_reads(case, worker)

    run_table(check, itertools.product(MAIN, (signal.SIGTSTP, signal.SIGSTOP)))


def test_a_suspended_holder_keeps_its_session() -> None:
    def check(case: Case, wrapper: str) -> None:
        case.start_shell()
        case.enter(case.wrap(wrapper, timeout='3s') + case.worker)
        worker = case.accept()
        held = case.site.ephemerals(case.path)
        suspend(case, worker)
        # Wait for the expiry of a later session that has the same timeout.
        other = case.start(*case.wrap('lock', timeout='3s', suffix='-other'),
                           *case.worker)
        case.accept()
        other.send_signal(signal.SIGSTOP)
        wait_for(lambda: not case.site.ephemerals(case.path + '-other'),
                 'the expiry')
        case.see('the command stays suspended')
        equal(state_of(worker.pid), 'T')
        equal(case.site.ephemerals(case.path), held)
        worker.tell('read')
        check_foreground(case, worker)

    run_table(check, itertools.product(('lock', 'member', 'partition')))


def test_ignoring_sigtstp_disables_ctrl_z() -> None:
    def check(case: Case, wrapper: str) -> None:
        case.start_shell()
        case.enter(('env', '--ignore-signal=TSTP', *case.wrap(wrapper),
                    *case.worker))
        worker = case.accept()
        for _ in range(2):
            case.type('\x1a')
            check_reads(case, worker)

    run_table(check, itertools.product(MAIN))


def test_job_control_works_in_a_wrapped_interactive_shell() -> None:
    def check(case: Case, wrapper: str) -> None:
        case.start_shell()
        case.enter((*case.wrap(wrapper), 'env', 'PS1=inner\\076', 'bash',
                    '--norc', '--noediting', '-i'))
        case.see('inner>')
        case.type('\x1a')
        case.enter(case.worker)
        worker = case.accept()
        suspend(case, worker)
        case.see('inner>')
        worker.tell('read')
        check_foreground(case, worker)
        worker.tell('exit 0')
        case.see('inner>')
        case.type('exit 3\necho "status $?"\n')
        case.see('status 3')

    run_table(check, itertools.product(MAIN))


def test_ctrl_c_does_not_stop_an_interactive_shell() -> None:
    """The shell later exits by itself, so it may leave a daemon behind."""
    def check(case: Case, wrapper: str) -> None:
        case.start_shell()
        case.enter((*case.wrap(wrapper), 'env', 'PS1=inner\\076', 'bash',
                    '--norc', '--noediting', '-i'))
        case.see('inner>')
        case.type('\x03')
        case.see('inner>')
        case.enter(('setsid', '-f', *case.worker))
        daemon = case.accept()
        case.type('exit 0\necho "status $?"\n')
        case.see('status 0')
        daemon.ping()

    run_table(check, itertools.product(('flock', 'lock', 'barrier')))


def test_all_commands_of_a_pipeline_can_read_the_terminal() -> None:
    def check(case: Case, wrapper: str, depth: int) -> None:
        words = [word for level in range(depth)
                 for word in case.wrap(wrapper, suffix='-%d' % level)]
        case.start_shell()
        case.enter((*words, *case.worker), '| ' + shlex.join(case.worker))
        workers = [case.accept(), case.accept()]
        for worker in workers * 2:
            check_reads(case, worker)

    run_table(check, itertools.product((*MAIN, 'partition'), (1, 2)))


def test_a_script_can_read_the_terminal_after_a_wrapped_command_exits(
) -> None:
    def check(case: Case, wrapper: str) -> None:
        case.start_shell()
        case.enter(('sh', '-c', '"$@"; read x; echo "got $x"', 'sh',
                    *case.wrap(wrapper), *case.worker))
        worker = case.accept()
        check_reads(case, worker)
        worker.tell('exit 0')
        case.type('more\n')
        case.see('got more')

    run_table(check, itertools.product(MAIN))


def test_a_terminal_hangup_sends_sighup_to_the_job_of_a_wrapped_shell(
) -> None:
    def check(case: Case, wrapper: str, reads: bool) -> None:
        case.start_shell()
        case.enter((*case.wrap(wrapper), *SHELL, *case.worker))
        worker = case.accept()
        if reads:
            check_reads(case, worker)
        case.hang_up()
        worker.expect_signal(signal.SIGHUP)
        assert wrapper in ('flock', 'guard') or case.is_held()
        worker.tell('exit 0')
        wait_for(lambda: not case.is_held(), 'the release')

    run_table(check, itertools.product(WITH_FLOCK, BOTH))


def test_an_orphaned_job_that_reads_the_terminal_receives_sighup() -> None:
    def check(case: Case) -> None:
        case.start_shell()
        case.type('(%s &); echo "started $?"\n' % shlex.join(
            (*case.wrap('lock'), *case.worker)))
        case.see('started 0')
        worker = case.accept()
        worker.tell('read')
        worker.expect_signal(signal.SIGHUP)

    run_table(check, [()])


if __name__ == '__main__':
    named_tests.main(globals())
