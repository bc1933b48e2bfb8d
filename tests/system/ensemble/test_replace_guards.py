#!/usr/bin/env python3
"""Tests what a server refuses, accepts and reports while it replaces a real
ZooKeeper server. test_replace_mistakes.py combines the mistakes at random."""

import itertools
import os
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, Dict, List, Sequence

from harness import apache_server, named_tests, zkwire
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.ensemble import Member
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.replacement import (OLDEST, Replacement, SameClientPort,
                                 answers_ruok)

FAST = 'tickTime=500\npreAllocSize=256\n'


def create(member: Member, *paths: str) -> None:
    with zkwire.open_session(member.address) as conn:
        for path in paths:
            conn.must('create', path=path)


def top_znodes(member: Member) -> List[str]:
    with zkwire.open_session(member.address) as conn:
        conn.must('sync', path='/')
        names = conn.must('getChildren', path='/').body['names']
    return sorted(name.decode() for name in names if name != b'zookeeper')


def wait_in_sync(members: Sequence[Member]) -> None:
    wait_for(lambda: len({member.info().get('Zxid') for member in members}) ==
             1, 'one zxid')


def status(servers: Replacement) -> str:
    return ' '.join(capture([CORRAL, '-s', servers.hosts,
                             'status']).stdout.split())


def wait_for_status(servers: Replacement, text: str) -> str:
    return str(wait_for(lambda: text in (said := status(servers)) and said,
                        repr(text) + ' in the status'))


def http_status(member: Member, path: str) -> int:
    try:
        with urllib.request.urlopen('http://127.0.0.1:%d%s' % (
                member.http_port(), path), timeout=20) as reply:
            return int(reply.status)
    except urllib.error.HTTPError as error:
        return error.code


def start_corral(servers: Replacement, member: Member) -> Member:
    """Replaces ZooKeeper without waiting for a probe."""
    member.stop()
    servers.replaced.add(member.id)
    return member.start()


def refusal(servers: Replacement, member: Member) -> str:
    equal(start_corral(servers, member).wait_exit(), 1)
    return member.log_text(member.log_start)


def zookeeper_files(member: Member) -> Dict[str, bytes]:
    return {path.name: path.read_bytes() for pattern in
            ('myid', 'version-2/snapshot.*', 'version-2/log.*')
            for path in Path(member.data_dir).glob(pattern)}


def test_status_and_lockout_through_a_replacement() -> None:
    with Replacement(config=FAST, logs=True).running() as servers:
        first, second, last = servers.in_order(2)
        create(last, '/before')
        servers.replace(first)
        said = wait_for_status(servers, 'servers that run ZooKeeper: %d, %d' %
                               tuple(sorted((second.id, last.id))))
        assert 'replace the next ZooKeeper server' in said, said
        assert 'unreachable' not in said and 'outage' not in said, said
        assert 'paused' not in said, said

        second.stop()
        before = zookeeper_files(second)
        epoch = Path(second.data_dir, 'version-2/currentEpoch').read_text()
        servers.replace(second)
        second.wait_serving()
        # ZooKeeper's leader may not have noticed yet that it has no quorum.
        assert 'Split brain' not in status(servers)
        create(second, '/after')
        said = wait_for_status(servers, 'Corral has taken over. You can')
        assert 'still runs ZooKeeper' in said, said
        assert 'can cause an outage' not in said, said

        servers.undo(second)
        assert second.wait_exit(60) != 0
        assert 'Corral has replaced ZooKeeper' in second.log_text()
        equal(zookeeper_files(second), before)
        # The import names the step that removes the lockout.
        said = capture([CORRALD, '--import', second.data_dir, '--check',
                        second.config_path], 1).stderr
        subprocess.run(said.partition('first run: ')[2].split(), check=True)
        equal(Path(second.data_dir, 'version-2/currentEpoch').read_text(),
              epoch)
        second.start().wait_serving()
        equal(top_znodes(second), ['before'])
        said = status(servers)
        assert 'Split brain' in said and 'stop ZooKeeper' in said, said
        assert 'repair the network' not in said, said


def test_corral_restores_a_removed_lockout_and_never_imports_again() -> None:
    with Replacement(config=FAST).running() as servers:
        create(servers.leader(), '/before')
        for member in servers.in_order(2):
            servers.replace(member)
        servers.wait_serving()
        member = servers.followers()[0]
        member.stop()
        files = Path(member.data_dir, 'version-2')
        (files / 'currentEpoch.zookeeper').replace(files / 'currentEpoch')
        member.start().wait_serving()
        assert 'Corral' in (files / 'currentEpoch').read_text()

        member.stop()
        for path in Path(member.data_dir).iterdir():
            if path != files:
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        assert 'move version-2 out of dataDir' in refusal(servers, member)
        shutil.rmtree(files)
        member.start().wait_serving()
        equal(top_znodes(member), ['before'])
        keep_going(servers)


def test_standalone_zookeeper_is_locked_out() -> None:
    with apache_server.ApacheServer() as zookeeper:
        with zkwire.open_session(zookeeper.address) as conn:
            conn.must('create', path='/before')
        zookeeper.stop()
        command = zookeeper.process.args
        with subprocess.Popen([CORRALD, '--import-first', zookeeper.config],
                              stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.DEVNULL) as corral:
            assert any('serving' in line for line in corral.stdout or ())
            corral.terminate()
        lockout, = Path(zookeeper.dir).glob('data/version-2/log.7f*')
        done = capture(command, timeout=120)
        assert done.returncode != 0 and str(lockout) in done.stderr, done
        lockout.unlink()
        with zkwire.open_session(zookeeper.start().address) as conn:
            conn.must('exists', path='/before')


def check_empty_voter_stops_the_rollout(servers: Replacement) -> Member:
    """Returns the voter, whose files are now in the directory "volume"."""
    # This server's ID is too low to open the election links in normal times.
    member = servers.servers[0]
    create(servers.leader(), '/app')
    wait_in_sync(servers.servers)
    member.stop()
    os.rename(member.data_dir + '/version-2', member.directory + '/volume')
    member.enable_http()
    member.config += 'readyWithoutVotersMs=1\n'
    start_corral(servers, member)

    def has_logged() -> bool:
        assert not answers_ruok(member)
        return 'searched: %s/version-2' % member.data_dir in member.log_text()

    member.wait_until(has_logged, 'the diagnosis', 30)
    equal([http_status(member, path) for path in (
        '/livez', '/readyz', '/readyz?exclude=quorum', '/commands/ruok')],
        [200, 503, 503, 503])
    assert capture([CORRAL, '-s', member.hosts, '4lw', 'ruok']).returncode != 0
    return member


def test_empty_voter_stops_the_rollout_until_it_has_its_files() -> None:
    with Replacement(config=FAST).running() as servers:
        member = check_empty_voter_stops_the_rollout(servers)
        wait_for_status(servers, 'Do not replace another server')
        member.stop()
        os.rename(member.directory + '/volume', member.data_dir + '/version-2')
        servers.replace(member)
        member.wait_log('replace the next ZooKeeper server')


def test_empty_voter_rejoins_after_the_switchover() -> None:
    with Replacement(config=FAST).running() as servers:
        member = check_empty_voter_stops_the_rollout(servers)
        for other in servers.servers[1:]:
            servers.replace(other)
        servers.wait_serving()
        assert answers_ruok(member)
        equal(top_znodes(member), ['app'])


def test_empty_voters_form_no_ensemble_in_zookeepers_place() -> None:
    with Replacement(config=FAST).running() as servers:
        member = check_empty_voter_stops_the_rollout(servers)
        for other in servers.servers[1:]:
            other.stop()
            other.wipe()
            start_corral(servers, other)
        for other in servers.servers[1:]:
            other.wait_log("neither server has found ZooKeeper's data")
        assert not answers_ruok(member)
        equal([other.mode() for other in servers.servers], [None] * 3)
        # A restart confirms that the data is to be discarded.
        for other in servers.servers:
            other.stop()
        servers.start().wait_serving()
        equal(top_znodes(member), [])


def test_empty_voter_recognizes_the_oldest_release() -> None:
    named_tests.require_long()
    with Replacement(version=OLDEST, config=FAST).running() as servers:
        check_empty_voter_stops_the_rollout(servers)


def test_empty_voter_recognizes_zookeeper_with_sasl_and_tls() -> None:
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        jaas = Path(directory, 'jaas.conf')
        module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
        jaas.write_text(
            'QuorumServer { %s user_peer="a-long-enough-secret"; };\n'
            'QuorumLearner { %s username="peer" '
            'password="a-long-enough-secret"; };\n' % (module, module))
        setting = 'java.security.auth.login.config=%s' % jaas
        config = (
            'quorum.auth.enableSasl=true\nquorum.auth.serverRequireSasl=true\n'
            'quorum.auth.learnerRequireSasl=true\nsslQuorum=true\n'
            'ssl.quorum.keyStore.location=%s\nssl.quorum.trustStore.type=PEM\n'
            'ssl.quorum.trustStore.location=%s\n%s\n' % (
                authority.issue('member'), authority.file, setting))
        with Replacement(config=config, args=[
                '-D' + setting, '-Dzookeeper.fips-mode=false',
        ]).running() as servers:
            check_empty_voter_stops_the_rollout(servers)


def test_observers_without_complete_files_wait_and_resynchronize() -> None:
    with Replacement(observers=2, config=FAST) as servers:
        without_log, empty = servers.observers
        without_log.config += 'syncEnabled=false\n'
        servers.start().wait_serving()
        create(servers.leader(), '/app')
        servers.replace(without_log)
        empty.stop()
        empty.wipe()
        servers.replace(empty)
        empty.wait_log('servers that run ZooKeeper')
        assert answers_ruok(empty)
        without_log.stop()
        servers.replace(without_log)
        for member in servers.in_order(2):
            servers.replace(member)
        servers.wait_serving()
        for member in servers.observers:
            equal(top_znodes(member), ['app'])


def test_snapshot_without_logs_needs_an_empty_log_directory() -> None:
    """The other servers keep their logs with their snapshots."""
    with Replacement(config=FAST) as servers:
        separate, shared, _ = servers.servers
        logs = Path(separate.directory, 'datalog')
        separate.config += 'dataLogDir=%s\n' % logs
        servers.start().wait_serving()
        for member in separate, shared:
            member.stop()
        assert 'connect a client once' in refusal(servers, shared)
        (logs / 'version-2').rmdir()
        assert '%s/version-2' % logs in refusal(servers, separate)
        said = capture([CORRALD, '--import', separate.data_dir, '--check',
                        separate.config_path], 1).stderr
        assert 'its volume is mounted' in said, said
        (logs / 'version-2').mkdir()
        servers.replace(separate)
        separate.wait_log('replace the next ZooKeeper server')


def test_ensemble_that_restarted_before_its_first_client() -> None:
    with Replacement(config=FAST) as servers:
        voters = servers.servers[:2]

        def restart() -> None:
            for member in voters:
                member.stop()
            for member in voters:
                member.start()
            for member in voters:
                member.wait_serving()

        restart()
        restart()
        create(voters[0], '/first')
        restart()
        create(voters[0], '/second')
        # A log is missing at the same point if the digest does not match.
        copy = Path(shutil.copytree(voters[0].data_dir + '/version-2',
                                    voters[0].directory + '/copy'))
        first, second = sorted(copy.glob('log.*'))
        assert first.name != 'log.100000001'
        first.unlink()
        for snapshot in copy.glob('snapshot.[1-9]*'):
            snapshot.unlink()
        said = capture([CORRALD, '--import', str(copy), '--check'], 1).stderr
        assert 'preceding transactions are missing' in said, said
        for member in voters:
            member.stop()
            for snapshot in Path(member.data_dir).glob('*/snapshot.[1-9]*'):
                snapshot.unlink()
            servers.replace(member)
        voters[0].wait_serving()
        equal(top_znodes(voters[0]), ['first', 'second'])


def test_locks_of_server_255_are_kept_until_their_sessions_expire() -> None:
    """One server imports the sessions from a snapshot, and one from a log."""
    with Replacement(config=FAST, first_id=253) as servers:
        from_snapshot, from_log, highest = servers.servers
        from_snapshot.config += 'snapCount=10\n'
        servers.start().wait_serving()
        holder = zkwire.open_session(highest.address, timeout=10000)
        holder.must('create', path='/lock', flags=1)
        with zkwire.open_session(highest.address) as conn:
            conn.must('create', path='/released', flags=1)
            conn.must('closeSession')
        for _ in range(30):
            holder.must('setData', path='/lock', data=b'', version=-1)
        for member in servers.servers:
            member.kill()
        for member in from_snapshot, from_log:
            servers.replace(member)
            said = member.log_text(member.log_start)
            assert '1 ephemeral, 0 containers, 0 with a TTL' in said, said
            assert "matches ZooKeeper's digest" in said, said
            assert '1 sessions were created by the server with the ID 255' in \
                said, said
        from_log.wait_serving()
        equal(top_znodes(from_log), ['lock'])
        wait_for(lambda: not top_znodes(from_log), 'the expiry', 60)


def test_old_copy_of_a_volume_does_not_complete_the_majority() -> None:
    with Replacement(config=FAST).running() as servers:
        first, stale, last = servers.in_order(2)
        create(last, '/early')
        wait_in_sync(servers.servers)
        copy = shutil.copytree(stale.data_dir, stale.directory + '/copy')
        create(last, '/middle')
        wait_in_sync(servers.servers)
        servers.replace(first)
        first.wait_log('servers that run ZooKeeper')
        create(last, '/late')
        stale.stop()
        wait_for_status(servers, 'before you stop another server')
        shutil.rmtree(stale.data_dir)
        os.rename(copy, stale.data_dir)
        servers.replace(stale)
        stale.wait_log('has imported older files')
        equal([first.mode(), stale.mode()], [None, None])
        # Without polls, only the stored refusal protects the writes.
        first.stop()
        wait_for_another_refusal(first.start())
        equal([first.mode(), stale.mode()], [None, None])
        servers.replace(last)
        servers.wait_serving()
        equal(top_znodes(stale), ['early', 'late', 'middle'])


def wait_for_polls(member: Member) -> None:
    """Waits until a waiting server has polled ZooKeeper, which is otherwise
    idle. ZooKeeper counts each command, including those of this function."""
    def received() -> int:
        return int(member.info()['Received']) - next(own)

    own = itertools.count()
    goal = received() + 4
    wait_for(lambda: received() >= goal, 'the polls')


def wait_for_another_refusal(member: Member) -> None:
    wait_for(lambda: 'event=imports_outdated' in member.log_text(
        member.log_start), 'a refusal since the restart')


def check_recent_copy(size: int) -> None:
    """The copy is newer than the imports of the waiting servers."""
    with SameClientPort(size, config=FAST).running() as servers:
        order = servers.in_order(size - 1)
        create(order[-1], '/app')
        wait_in_sync(order)
        waiting, stale = order[:size // 2], order[size // 2]
        for member in waiting:
            servers.replace(member)
            member.wait_log('servers that run ZooKeeper')
            create(order[-1], '/after%d' % member.id)
        for member in waiting:
            assert 'older files' not in member.log_text()
        wait_in_sync(order[size // 2:])
        copy = shutil.copytree(stale.data_dir, stale.directory + '/copy')
        create(order[-1], '/late')
        expected = top_znodes(order[-1])
        wait_for_polls(order[-1])
        stale.stop()
        shutil.rmtree(stale.data_dir)
        os.rename(copy, stale.data_dir)
        servers.replace(stale)
        stale.wait_log('event=imports_outdated')
        wait_for_status(servers, 'Missing or copied volumes')
        # Restarting everything, as an operator might, changes nothing.
        for member in *waiting, stale:
            member.stop()
        for member in *waiting, stale:
            member.start()
        wait_for_another_refusal(stale)
        equal({member.mode() for member in [*waiting, stale]}, {None})
        for member in order[size // 2 + 1:]:
            servers.replace(member)
        servers.wait_serving()
        equal(top_znodes(stale), expected)
        assert not Path(waiting[0].data_dir, 'zookeeper.committed').exists()


def test_recent_copy_does_not_complete_a_majority_of_three() -> None:
    check_recent_copy(3)


def test_recent_copy_does_not_complete_a_majority_of_five() -> None:
    check_recent_copy(5)


def test_copies_of_all_volumes_stop_the_switchover() -> None:
    """The volumes were cloned in advance, and ZooKeeper has continued."""
    with SameClientPort(config=FAST).running() as servers:
        order = first, second, last = servers.in_order(2)
        create(last, '/early')
        wait_in_sync(order)
        for member in order:
            shutil.copytree(member.data_dir, member.data_dir + '.clone')
        create(last, '/late')
        for member in order:
            member.stop()
            os.rename(member.data_dir, member.data_dir + '.original')
            os.rename(member.data_dir + '.clone', member.data_dir)
            servers.replace(member)
            if member is first:
                wait_for_polls(last)
            elif member is second:
                member.wait_log('event=imports_outdated')
        # The servers that never polled ZooKeeper must remember its zxid too.
        wait_for(Path(last.data_dir, 'zookeeper.committed').exists, 'the zxid')
        for member in order:
            member.stop()
        second.start()
        wait_for_another_refusal(last.start())
        first.start()
        equal({member.mode() for member in order}, {None})
        assert 'Healthy' not in status(servers)
        last.stop()
        shutil.rmtree(last.data_dir)
        os.rename(last.data_dir + '.original', last.data_dir)
        # The complete import is seen, but cannot take part in the election.
        secret = Path(last.directory, 'secret')
        secret.write_text('a secret that the others do not have\n')
        secret.chmod(0o600)
        config = servers.rewritten[last.id]
        servers.rewritten[last.id] += 'quorumSecretFile=%s\n' % secret
        last.start().wait_log('secret')
        second.stop()
        wait_for_another_refusal(second.start())
        equal({member.mode() for member in order}, {None})
        last.stop()
        servers.rewritten[last.id] = config
        last.start()
        servers.wait_serving()
        equal(top_znodes(second), ['early', 'late'])


def test_two_copies_do_not_outvote_the_server_that_polled() -> None:
    """The copies are older than the first import, and the servers have a
    secret, so a refusal must not keep them from learning the zxid."""
    with SameClientPort(config=FAST).running() as servers:
        first, second, last = servers.in_order(1)
        create(second, '/early')
        wait_in_sync(servers.servers)
        for member in second, last:
            shutil.copytree(member.data_dir, member.data_dir + '.clone')
        create(second, '/middle')
        wait_in_sync(servers.servers)
        secret = Path(servers.directory, 'secret')
        secret.write_text('a secret of the ensemble\n')
        secret.chmod(0o600)
        for member in servers.servers:
            member.config += 'quorumSecretFile=%s\n' % secret
        start_corral(servers, first).wait_log('servers that run ZooKeeper')
        create(second, '/late')
        wait_for_polls(second)
        for member in second, last:
            member.stop()
            shutil.rmtree(member.data_dir)
            os.rename(member.data_dir + '.clone', member.data_dir)
            start_corral(servers, member)
            wait_for(Path(member.data_dir, 'zookeeper.committed').exists,
                     'the zxid')
        first.stop()
        for member in second, last:
            member.wait_log('event=imports_outdated')
        equal([second.mode(), last.mode()], [None, None])


def test_zookeeper_that_is_a_quorum_by_itself_is_a_split_brain() -> None:
    weights = 'group.1=1:2:3\nweight.1=3\nweight.2=1\nweight.3=1\n'
    with SameClientPort(config=FAST + weights).running() as servers:
        heavy = servers.servers[0]
        create(heavy, '/app')
        wait_in_sync(servers.servers)
        for member in reversed(servers.servers):
            servers.replace(member)
        servers.wait_serving()
        heavy.stop()
        files = Path(heavy.data_dir, 'version-2')
        (files / 'currentEpoch.zookeeper').replace(files / 'currentEpoch')
        servers.undo(heavy)
        heavy.wait_serving()
        wait_for_status(servers, 'Split brain')


def test_idle_zookeeper_on_the_same_files_is_detected() -> None:
    """Corral has other ports, as if it ran in another container."""
    with Replacement(config=FAST).running() as servers, \
            Replacement(config=FAST) as others:
        zookeeper = servers.followers()[0]
        create(zookeeper, '/app')
        corral = others.servers[servers.servers.index(zookeeper)]
        corral.data_dir = zookeeper.data_dir
        assert 'in another container' in refusal(others, corral)
        zookeeper.stop()
        corral.start().wait_log('event=waiting')


def test_standalone_server_refuses_the_files_of_an_ensemble() -> None:
    with Replacement(config=FAST).running() as servers:
        member = servers.leader()
        create(member, '/app')
        servers.rewritten[member.id] = servers.config_text(member).replace(
            servers.server_lines(), '')
        assert "Add the ensemble's server.N lines" in refusal(servers, member)
        # The logs alone are refused too.
        logs = Path(member.directory, 'datalog')
        logs.mkdir()
        os.rename(member.data_dir + '/version-2', logs / 'version-2')
        servers.rewritten[member.id] += 'dataLogDir=%s\n' % logs
        assert 'no snapshot or epoch file' in refusal(servers, member)


def test_pending_reconfiguration_is_refused() -> None:
    with Replacement(config=FAST).running() as servers:
        create(servers.leader(), '/app')
        member = servers.followers()[0]
        member.stop()
        lines = servers.server_lines()
        dynamic = Path(member.config_path + '.dynamic.100000000')
        dynamic.write_text(lines)
        Path(member.config_path).write_text(
            servers.config_text(member).replace(
                lines, 'dynamicConfigFile=%s\n' % dynamic))

        def check(pending: str, exit_status: int) -> Any:
            Path(member.config_path + '.dynamic.next').write_text(pending)
            return capture([CORRALD, '--import', member.data_dir, '--check',
                            member.config_path], exit_status).stderr

        more = lines + 'server.4=127.0.0.1:1:2:participant\n'
        check(lines + 'version=200000000', 0)
        check(more + 'version=100000000', 0)
        check(more.replace(':2:participant', ':2:observer') +
              'version=100000005', 0)
        assert 'zoo.cfg.dynamic.next contains the configuration version ' \
            '100000005' in check(more + 'version=100000005', 1)
        said = capture([CORRALD, '--import-first', member.config_path],
                       1).stderr
        assert 'stopped during a reconfiguration' in said, said


if __name__ == '__main__':
    named_tests.main(globals())
