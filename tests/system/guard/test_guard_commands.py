#!/usr/bin/env python3
"""Tests that when corral lock or a similar command is killed, every process
that it started terminates, and the session is closed immediately afterward.
Runs on both Corral and Apache ZooKeeper."""

import ctypes
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any, List

from harness import named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import each_server, servers
from harness.corral_cli import Cli
from harness.guard_support import Program, children
from harness.lock_names import without_companions
from harness.processes import freeze, lives
from harness.programs import CORRAL
from kazoo.exceptions import NoNodeError

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
# Prints its pid, and that of a job in a session of its own. The job's parent
# has left the command's process group, too.
ESCAPES = ('sh', '-c', 'setsid sh -c "$1" sh "$2" $$ & wait', 'sh',
           'setsid sh -c "$1" sh "$2"; :', 'echo $1 $$; exec sleep 1000')


class Holder(Program):
    def __init__(self, s: Any, *words: str, **more: Any) -> None:
        super().__init__(CORRAL, '-s', s.hosts, '-t', '40s', *words, **more)

    def started(self) -> List[int]:
        """Reads a line of PIDs from the output, and returns them."""
        pids = [int(word) for word in self.line().split()]
        self.others += pids
        return pids

    def child(self, name: str) -> int:
        pids: List[int] = wait_for(lambda: children(self.process.pid, name),
                                   name)
        return pids[0]


def ephemerals(s: Any, path: str) -> List[str]:
    try:
        names, stat = s.zk.get_children(path, include_data=True)
    except NoNodeError:
        return []
    if stat.ephemeralOwner:
        return [path]
    return [found for name in without_companions(names)
            for found in ephemerals(s, path + '/' + name)]


def wait_free(s: Any, path: str, pids: List[int], what: str) -> None:
    began = time.monotonic()
    wait_for(lambda: not ephemerals(s, path), 'the end of the session')
    equal([pid for pid in pids if lives(pid)], [])
    print('        %s, %s: free after %.0f ms' % (
        s.kind, what, 1000 * (time.monotonic() - began)))


@each_server
def test_killing_a_wrapper_kills_its_jobs_and_session(s: Any) -> None:
    for words in ('lock %s', 'semaphore -n 2 %s', 'elect %s',
                  'member join %s alpha', 'partition %s 3', 'queue take %s',
                  'barrier enter %s 1'):
        path = s.path()
        if words.startswith('queue'):
            Cli(s.hosts)('queue', 'put', path, 'item')
        with Holder(s, *(words % path).split(), '--', *ESCAPES,
                    env={'HOME': '/no/such'}) as holder:
            for _ in range(3 if words.startswith('partition') else 1):
                equal(len(holder.started()), 2)
            assert ephemerals(s, path) and all(map(lives, holder.others))
            holder.process.kill()
            wait_free(s, path, holder.others, words.split()[0])


def test_the_session_stays_open_until_the_last_process_exits() -> None:
    """A suspended reaper process has not killed its command yet. The test
    suspends the reaper with ptrace, because the kernel would continue an
    orphan that was stopped with SIGSTOP."""
    s = servers('corral')
    path = s.path()
    ptrace = ctypes.CDLL(None).ptrace
    with Holder(s, 'partition', path, '2', '--', *ESCAPES) as holder:
        pids = holder.started() + holder.started()
        slow, quick = children(holder.process.pid, 'lock-keeper')
        helper = holder.child('lock-helper')
        if ptrace(PTRACE_SEIZE, slow, None, None) != 0:
            raise named_tests.Skip('no ptrace here')
        try:
            equal(ptrace(PTRACE_INTERRUPT, slow, None, None), 0)
            os.waitpid(slow, 0)
            holder.process.kill()
            wait_for(lambda: not lives(quick), 'the other keeper')
            equal(sum(map(lives, pids)), 2)
            # Run a whole session, which takes longer than a premature close
            # would.
            Cli(s.hosts)('lock', s.path(), '--', 'true')
            assert lives(helper) and ephemerals(s, path)
        finally:
            ptrace(PTRACE_DETACH, slow, None, None)
        wait_free(s, path, pids, 'after the last keeper')


def test_the_session_stays_open_if_the_reaper_is_killed_too() -> None:
    """The command's job keeps running, so the session must last until it
    expires."""
    s = servers('corral')
    path = s.path()
    with Holder(s, 'lock', path, '--', *ESCAPES) as holder:
        _, job = holder.started()
        keeper, helper = map(holder.child, ('lock-keeper', 'lock-helper'))
        freeze(holder.process.pid)
        os.kill(keeper, signal.SIGKILL)
        holder.process.kill()
        wait_for(lambda: not lives(helper), 'the end of the helper')
        assert lives(job) and ephemerals(s, path)


def test_corral_kills_the_command_if_only_the_reaper_is_killed() -> None:
    """corral kills only the processes that the reaper leaves behind. It spares
    a daemon of an earlier command, and a job of the shell that executed
    corral."""
    s = servers('corral')
    path = s.path()
    with Holder(s) as shell:
        shell.tell('lock %s -- sh -c \'sleep 1000 & echo $!\'' % path)
        daemon, = shell.started()
        shell.tell('lock %s -- %s' % (path, shlex.join(ESCAPES)))
        pids = shell.started()
        os.kill(shell.child('lock-keeper'), signal.SIGKILL)
        wait_free(s, path, pids, 'without its keeper')
        assert lives(daemon)
    with Program('sh', '-c', 'sleep 1000 & echo $!; exec "$@"', 'sh', CORRAL,
                 '-s', s.hosts, 'lock', path, '--', 'sh', '-c',
                 'kill -9 $PPID; exec sleep 1000') as holder:
        holder.others.append(int(holder.line()))
        assert holder.wait() != 0 and lives(holder.others[0])


def test_killing_the_process_group_releases_the_lock() -> None:
    """timeout(1) and a shell's "kill %1" signal the whole group."""
    s = servers('corral')
    path = s.path()
    with Holder(s, 'lock', path, '--', *ESCAPES,
                start_new_session=True) as holder:
        pids = holder.started()
        os.killpg(holder.process.pid, signal.SIGKILL)
        wait_free(s, path, pids, 'its group')


def test_a_killed_waiter_leaves_the_wait_queue() -> None:
    s = servers('corral')
    path = s.path()
    with Holder(s, 'lock', path, '--', *ESCAPES) as holder:
        holder.started()
        with Holder(s, 'lock', path, '--', 'true'):
            s.wait_children(path, 2)
        s.wait_children(path, 1)
        assert all(map(lives, holder.others))


def test_killing_the_outer_lock_command_releases_nested_locks() -> None:
    s = servers('corral')
    path = s.path()
    with Holder(s, 'lock', path + '/outer', '--', CORRAL, '-s', s.hosts, '-t',
                '40s', 'lock', path + '/inner', '--', *ESCAPES) as holder:
        pids = holder.started()
        equal(len(ephemerals(s, path)), 2)
        holder.process.kill()
        wait_free(s, path, pids, 'both')


def test_killing_the_interactive_shell_releases_its_lock() -> None:
    """The shell's session was created before the command started."""
    s = servers('corral')
    path = s.path()
    with Holder(s) as shell:
        shell.tell('create ' + path)
        equal(shell.line(), path)
        shell.tell('lock %s -- true' % path)
        shell.tell('lock %s -- sh -c \'echo $$; exec sleep 1000\'' % path)
        pids = shell.started()
        shell.process.kill()
        wait_free(s, path, pids, 'the shell')


def test_release_delay_postpones_the_release() -> None:
    s = servers('corral')
    path = s.path()
    with Holder(s, 'lock', '--release-delay', '1s', path, '--',
                *ESCAPES) as holder:
        pids = holder.started()
        began = time.monotonic()
        holder.process.kill()
        wait_free(s, path, pids, 'with a delay of 1 s')
        assert time.monotonic() - began >= 1
    Cli(s.hosts)('lock', '--release-delay', '1s', path, status=2)


def test_background_jobs_are_killed_on_lock_loss_or_sigkill() -> None:
    """A daemon survives only if the command exits for another reason, such as
    SIGTERM."""
    s = servers('corral')
    for event, status in (('loss', 120), ('kill', 137), ('term', 143)):
        path = s.path()
        with Holder(s, 'lock', path, '--', *ESCAPES) as holder:
            command, job = holder.started()
            ours = [holder.child('lock-keeper'), holder.child('lock-helper')]
            if event == 'loss':
                s.zk.delete(ephemerals(s, path)[0])
            else:
                os.kill(command, status - 128)
            equal(holder.wait(), status)
            equal((event, lives(job)), (event, event == 'term'))
            equal(ephemerals(s, path), [])
            equal([pid for pid in ours if os.path.exists('/proc/%d' % pid)],
                  [])


def test_the_reaper_is_transparent_to_the_command() -> None:
    """The command inherits no descriptor from corral, and its parent forwards
    signals to corral."""
    cli = Cli(servers('corral').hosts)
    # The shell itself blocks signals while it starts a program.
    look = ('sh', '-c', 'ls /proc/$$/fd; exec grep SigBlk /proc/self/status')
    equal(cli('lock', '/plain', '--', *look),
          subprocess.run(look, input='', capture_output=True, text=True,
                         check=True).stdout)
    equal(cli.result('lock', '/plain', '--', 'sh', '-c',
                     'kill $PPID; exec sleep 1000')[0], 128 + signal.SIGTERM)
    # The reaper also ignores environment variables that corral would reject.
    equal(cli('-s', cli.env['CORRAL_SERVERS'], 'lock', '/plain', '--', 'echo',
              env={'CORRAL_SERVERS': '', 'CORRAL_SERVER': 'other'}), '\n')


def test_corral_lock_works_if_started_by_ld_so_or_if_its_binary_is_replaced(
) -> None:
    """corral must find its own executable in both cases."""
    s = servers('corral')
    with open(CORRAL, 'rb') as program:
        loader = re.search(rb'/[\w/-]*/ld-[\w.-]+', program.read(4096))
    assert loader
    with Program(loader[0].decode(), CORRAL, '-s', s.hosts, 'lock', s.path(),
                 '--', 'echo', 'started') as holder:
        equal((holder.line(), holder.wait()), ('started', 0))
    with tempfile.TemporaryDirectory() as directory:
        copy = shutil.copy(CORRAL, directory)
        with Program(copy, '-s', s.hosts) as shell:
            os.remove(copy)
            shutil.copy('/bin/false', copy)
            shell.tell('lock %s -- echo started' % s.path())
            equal(shell.line(), 'started')


def test_the_lock_of_a_killed_corral_lock_process_is_released_without_procfs(
) -> None:
    s = servers('corral')
    bare = ('unshare', '--mount', 'sh', '-c',
            'mount -t tmpfs none /proc && exec "$@"', 'sh')
    if subprocess.run(bare + (CORRAL, '--version'),
                      capture_output=True).returncode != 0:
        raise named_tests.Skip('no mount namespaces here, or a sanitizer')
    path = s.path()
    with Program(*bare, CORRAL, '-s', s.hosts, '-t', '40s', 'lock', path, '--',
                 'sh', '-c', 'echo $$; exec sleep 1000') as holder:
        holder.others.append(int(holder.line()))
        holder.process.kill()
        wait_free(s, path, holder.others, 'without /proc')


if __name__ == '__main__':
    named_tests.main(globals())
