#!/usr/bin/env python3
"""A recovery needs one command on one server. corral status names that server,
the other servers rejoin while they keep running, and one command promotes
them."""

import contextlib
import glob
import json
import os
import re
import signal
import subprocess
from collections import Counter
from typing import Any, List

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Member, NamedPorts
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL, CORRALD

UNAVAILABLE, TIMED_OUT = 7, 121  # exit statuses of corral


def recover(server: Member, status: int = 0) -> str:
    done = capture([CORRALD, '--new-ensemble', '--yes', server.config_path],
                   status=status)
    return str(done.stdout + done.stderr)


def write(server: Member, path: str) -> int:
    """Creates a znode in a session that stays open, and returns the zxid."""
    conn = zkwire.open_session(server.address, timeout=40000)
    return int(conn.must('create', path=path).zxid)


def newest_data(e: Ensemble) -> Any:
    done = capture([CORRAL, '-s', e.hosts, '--json', 'status'])
    return json.loads(done.stdout)['newest_data']


def status_text(e: Ensemble) -> str:
    return str(capture([CORRAL, '-s', e.hosts, 'status'],
                       status=UNAVAILABLE).stdout)


def descriptors(server: Member) -> List[str]:
    """Lists the open descriptors, except for established TCP connections and
    the files of the current data."""
    with open('/proc/%d/net/tcp' % server.pid) as table:
        connected = {'socket:[%s]' % row[9] for row in map(str.split, table)
                     if row[3] == '01'}
    found = []
    for path in glob.glob('/proc/%d/fd/*' % server.pid):
        with contextlib.suppress(FileNotFoundError):
            target = os.readlink(path)
            if target not in connected and (
                    not target.startswith(server.data_dir) or
                    'damaged.' in target):
                found.append(re.sub(r':\[\d+\]', '', target))
    return sorted(found)


def test_running_servers_rejoin_and_one_command_promotes_them() -> None:
    with NamedPorts(servers=5, config=NO_RESTART_WAIT).running() as e:
        stale, newest, emptied, late, lost = e.servers
        equal(newest_data(e), None)
        write(stale, '/early')
        stale.stop()
        e.leader()
        zxid = write(newest, '/late')
        for server in emptied, late, lost:
            server.kill()
        emptied.wipe()
        emptied.start()
        stale.start()
        wait_for(lambda: (newest_data(e) or {}).get('unknown') ==
                 [late.hosts, lost.hosts], 'three answers')
        equal([newest_data(e)[key] for key in ('number', 'zxid')],
              [2, hex(zxid)])

        # Starting server 4 or 5 would restore the quorum without any loss.
        text = status_text(e)
        assert 'Server 2 (%s) has the newest data' % newest.hosts in text, text
        assert 'could be newer: 4 (%s), 5 (' % late.hosts in text, text
        assert 'loses no writes' in text and 'new-ensemble' not in text, text

        stale.stop()
        assert 'has NEWER DATA, zxid 0x%x' % zxid in recover(stale, status=1)
        stale.start()
        wait_for(lambda: stale.hosts not in newest_data(e)['unknown'],
                 'an answer from server 1')
        before = descriptors(stale)
        newest.stop()
        assert 'corral server promote 1 3 4 5\n' in recover(newest)
        newest.start().wait_serving()

        # Absent servers delay nobody, and do not become voters.
        for server in stale, emptied:
            server.wait_serving()
        text = newest.corral('server', 'promote', '--wait', '1s', '4', '1',
                             '3', '5', status=TIMED_OUT)
        assert 'server 4: the server is not running, or has not' in text, text
        equal(newest.corral('server', 'list').count(':observer'), 2)
        assert 'no server with this ID' in newest.corral(
            'server', 'promote', '4', '9', status=1)
        late.start()
        newest.corral('server', 'promote', '1', '3', '4')
        newest.kill()
        e.leader()
        for server in stale, emptied, late:
            server.wait_serving()
            server.corral('exists', '/late')
        equal(stale.log_text().count('event=replaced '), 1)
        wait_for(lambda: not Counter(descriptors(stale)) - Counter(before),
                 'no more descriptors than before the server rejoined')
        equal(stale.signal(signal.SIGTERM), 0)


def test_status_recommends_a_recovery_if_a_majority_has_lost_its_data(
) -> None:
    with NamedPorts().running() as e:
        one, two, three = e.servers
        write(two, '/kept')
        for server in one, three:
            server.kill()
        for server in one, three:
            server.wipe()
            server.start()
        wait_for(lambda: "stop server 2, run 'corrald --new-ensemble" in
                 (newest_data(e) or {}).get('message', ''), 'the advice')
        equal(newest_data(e)['unknown'], [])
        two.stop()
        equal(recover(two).count('running without data'), 2)
        two.start().wait_serving()
        two.corral('server', 'promote', '1', '3')
        two.kill()
        e.leader().corral('exists', '/kept')


def test_promotion_works_after_a_restart_under_a_fixed_zoo_cfg() -> None:
    with NamedPorts() as e:
        one, two, three = e.servers
        # The name of the temporary file would be too long for a rewrite.
        one.config_path = os.path.join(one.directory, 'z' * 250)
        e.start().wait_serving()
        for server in e.servers:
            server.kill()
        recover(one)
        one.start().wait_serving()
        one.wait_log('event=members_not_written')
        one.stop()
        for server in e.servers:
            server.start()
        one.wait_serving()
        one.corral('server', 'promote', '2', '3')
        keep_going(e)
        one.kill()
        e.leader()


def test_a_waiting_promotion_notices_that_its_server_was_removed() -> None:
    with NamedPorts(servers=3, observers=1).running() as e:
        leader = e.leader()
        e.observers[0].kill()
        leader.wait_log('event=peer_down link=learner id=4')
        with subprocess.Popen(
                [CORRAL, '-s', leader.hosts, '--auth-file',
                 leader.operator_file, 'server', 'promote', '--wait', '60s',
                 '4'], stderr=subprocess.PIPE, text=True) as promote:
            assert promote.stderr
            assert 'has not synchronized' in promote.stderr.readline()
            leader.corral('server', 'remove', '4')
            assert 'no server with this ID' in promote.stderr.read()


def test_running_servers_are_queried_and_rejoin_over_tls() -> None:
    with NamedPorts() as e:
        one, two, three = e.servers
        certificates = os.path.join(e.directory, 'certs')
        for words in ['init'], ['server', '127.0.0.1']:
            capture([CORRAL, 'cert', *words, '--dir', certificates], status=0)
        for server in e.servers:
            server.config += 'tlsDir=%s/servers/127.0.0.1\n' % certificates

        def corral(server: Member, *words: str) -> None:
            capture([CORRAL, '-s', server.hosts, '--tls-dir', certificates +
                     '/clients/admin', *words], status=0)

        e.start()
        for server in e.servers:
            server.wait_log('event=serving ')
        three.stop()
        corral(one, 'create', '/kept')
        assert 'STILL RUNNING with a quorum' in recover(three, status=1)
        one.stop()
        two.wait_log('no quorum')
        assert 'can form a quorum' in recover(one, status=1)
        two.stop()
        two.wipe()
        two.start().wait_log('this server has no data')
        assert 'running without data' in recover(one)
        one.start().wait_log('event=lock_wait_started ')
        corral(one, 'server', 'promote', '2')
        corral(two, 'exists', '/kept')


if __name__ == '__main__':
    named_tests.main(globals())
