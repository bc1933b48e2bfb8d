#!/usr/bin/env python3
"""Tests that three standalone servers, as packages start them, can form one
ensemble. They do so automatically if no znode was created, and otherwise
through the commands that their messages suggest.

    ./runtests tests/system/ensemble/test_first_members.py"""

import os
import shutil
import subprocess
from typing import List
from unittest import mock

from harness import named_tests, zkwire
from harness.ensemble import Ensemble, Member
from harness.lock_wait import TIMED_OUT
from harness.processes import capture
from harness.programs import CORRAL, CORRALD


def shell(*command: str) -> str:
    done = capture(command, status=0, merge=True)
    return done.stdout


def alone(member: Member, *commands: List[str]) -> None:
    """Runs the server standalone, and executes the commands against it."""
    member.write_files()
    with subprocess.Popen(
            [CORRALD, '--data-dir', member.data_dir, '--port',
             str(member.port)], stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, cwd=member.directory) as process:
        assert process.stdout and process.stdout.readline()
        for command in commands:
            shell(CORRAL, '-s', member.hosts, *command)
        process.terminate()
        assert process.wait(60) == 0


def test_unmodified_standalone_servers_form_an_ensemble() -> None:
    with Ensemble(servers=3) as e:
        for member in e.servers:
            alone(member, ['ls', '/'], ['status'], ['whoami'])
        e.start()
        e.wait_serving()
        shell(CORRAL, '-s', e.servers[0].hosts, 'create', '/x', 'y')
        for member in e.servers:
            member.corral('sync')
            assert member.corral('get', '/x') == 'y'
            assert 'event=own_data_left' in member.log_text()
            assert not [name for name in os.listdir(member.data_dir)
                        if name.startswith(('left', 'damaged'))]
        one = e.servers[0]
        one.stop()
        one.start().wait_serving()
        assert one.log_text().count('event=own_data_left') == 1


def test_bootstrap_is_accepted_only_at_the_first_start() -> None:
    def check_refused(member: Member) -> None:
        assert member.start().wait_exit(60) == 1
        member.wait_log('remove the option from the start command')

    with Ensemble(servers=3, args=['--bootstrap']) as e:
        one, two, three = e.servers
        alone(one, ['ls', '/'])
        for member in one, two:
            member.start()
        for member in one, two:
            member.wait_serving()
        one.corral('create', '/x', 'y')
        three.start().wait_serving()
        one.stop()
        check_refused(one)
        shell(CORRALD, '--quarantine', '--yes', one.config_path)
        check_refused(one)
        one.args = []
        one.start().wait_serving()
        assert one.corral('get', '/x') == 'y'


def test_conflicting_data_is_kept_until_the_operator_chooses() -> None:
    with Ensemble(servers=3) as e:
        one, two, three = e.servers
        for member in e.servers:
            alone(member, ['create', '/of-%d' % member.id])
        e.start()
        for member in e.servers:
            others = ', '.join(str(m.id) for m in e.servers if m != member)
            member.wait_log('data from a different ensemble: %s (see corrald '
                            '--quarantine)' % others)
        for member in two, three:
            member.stop()
            said = shell(CORRALD, '--quarantine', member.config_path)
            assert 'Moved the data to %s/left.1.' % member.data_dir in said, \
                said
            assert 'in left.1 except state.0 and state.1' in said, said
            member.start()
        one.wait_log('only this server has data')
        one.stop()
        said = shell(CORRALD, '--new-ensemble', one.config_path)
        one.start().wait_serving()
        assert '    corral server promote 2 3\n' in said, said
        assert 'new locks' in said and 'closed' not in said, said
        one.corral('server', 'promote', '2', '3')
        for member in e.servers:
            member.wait_serving()
            member.corral('sync')
            assert member.corral('ls') == 'of-1\nzookeeper\n'


def test_an_old_standalone_copy_repeats_no_token_and_revives_no_lock() -> None:
    """The command cannot tell the copy from current data, whose sessions it
    must keep."""
    def resume(old: zkwire.Conn, zxid: int) -> zkwire.Conn:
        return zkwire.open_session(one.address, session=old.session,
                                   password=old.password, last_zxid=zxid)

    with Ensemble(servers=3) as e:
        one = e.servers[0]
        copy = one.data_dir + '.copy'
        with mock.patch.object(e, 'server_lines', return_value=''):
            one.start().wait_serving()
            holder = zkwire.open_session(one.address)
            holder.close()
            with zkwire.open_session(one.address) as idle:
                seen = idle.must('create', path='/e', data=b'', flags=1).zxid
            one.stop()
            shutil.copytree(one.data_dir, copy)
            for _ in range(3):
                one.start().wait_serving()
                with resume(holder, 0) as conn:
                    token = conn.must('create', path='/lock', data=b'',
                                      flags=3).zxid
                one.stop()
        shutil.rmtree(one.data_dir)
        os.rename(copy, one.data_dir)
        one.write_files()
        shell(CORRALD, '--new-ensemble', one.config_path)
        one.start().wait_serving()
        one.corral('lock', '--wait', '0', '/lock', '--', 'true',
                   status=TIMED_OUT)
        with resume(idle, seen) as conn:
            conn.must('getData', path='/e')
            assert conn.must('create', path='/new', data=b'').zxid > token
        with zkwire.Conn(one.address) as conn:
            assert not conn.handshake(session=holder.session,
                                      password=holder.password,
                                      last_zxid=token)


def test_manual_quarantine_is_refused_on_the_only_server() -> None:
    with Ensemble(servers=1) as e:
        alone(e.servers[0], ['create', '/a'])
        done = subprocess.run(
            [CORRALD, '--quarantine', e.servers[0].config_path],
            stderr=subprocess.PIPE, text=True, timeout=60)
        assert (done.returncode, 'lists no other servers' in done.stderr) == \
            (1, True), done


if __name__ == '__main__':
    named_tests.main(globals())
