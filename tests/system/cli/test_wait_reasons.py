#!/usr/bin/env python3
"""Checks how servers report why they are not serving, and how corral status
diagnoses each state.

    [LONG=yes] test_wait_reasons.py

With LONG=yes, each case also runs with the servers of the baseline release,
and both versions of corral status diagnose both versions of the server."""

import json
import os
from typing import Any, Dict, Iterator, Optional, Type

from harness import named_tests, releases
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member, NamedPorts
from harness.processes import capture
from harness.programs import CORRAL

CONFIG = 'diskReserve=0\npreAllocSize=1024\nreconfigEnabled=true\n'
JOIN = 'joinEnsemble=true\n'

# For each code: the start of the problem and a part of the advice that corral
# status reports.
STATES = {
    'empty_bootstrap': (
        'this server has no data and is waiting for all voters',
        'start all voters'),
    'empty_no_leader': (
        'this server has no data and is waiting to synchronize',
        'start the servers that have data'),
    'empty_peers_joining': (
        'cannot create a new ensemble',
        'remove joinEnsemble'),
    'no_quorum': (
        'no quorum: too few voters are reachable',
        'start the missing servers'),
    'no_quorum_with_data': (
        'no quorum: too few voters with data',
        'start the missing servers'),
    'quorum_data_lost': (
        'no quorum: too many voters have lost their data',
        'start the servers that still have data'),
    'only_copy': (
        'only this server has data', '--new-ensemble'),
    'join_not_added': (
        'not a member yet: waiting to be added',
        'corral server add'),
    'join_peers_empty': (
        'not a member yet: waiting to be added to the ensemble, but',
        'remove joinEnsemble'),
    'join_no_leader': (
        'not a member yet: waiting for a leader',
        'troubleshooting.md'),
    'join_peers_waiting': (
        'not a member yet: waiting for a leader, but',
        'troubleshooting.md'),
    'removed': ('this server was removed', 'stop the server'),
}


def ensembles(servers: int,
              kind: Type[Ensemble] = NamedPorts) -> Iterator[Ensemble]:
    """Yields a stopped ensemble for each version of the server."""
    old_server = releases.baseline_if_long()
    for binary in [None, old_server] if old_server else [None]:
        with kind(servers, config=CONFIG) as ensemble:
            for member in ensemble.servers:
                member.binary = binary
            yield ensemble


def health(member: Member) -> Dict[str, str]:
    try:
        lines = (member.word('hlth') or '').splitlines()
    except OSError:
        return {}
    return dict(line.split('\t', 1) for line in lines if '\t' in line)


def status(program: str, hosts: str) -> str:
    return capture([program, '-s', hosts, '--json', 'status']).stdout


def diagnosis(program: str, member: Member) -> Any:
    servers = json.loads(status(program, member.hosts))['servers']
    server, = (server for server in servers if server['number'] == member.id)
    return server


def check(member: Member, code: str, details: str = '',
          advice: str = '') -> None:
    """Waits until the server reports the code and a message that ends with the
    details, and then checks the diagnosis. advice overrides the advice that is
    expected for the code."""
    def is_reported() -> bool:
        fields = health(member)
        return (fields.get('wait_code') == code and
                fields['wait_message'].endswith(details))

    problem, usual_advice = STATES[code]
    wait_for(is_reported, code + details, 30)
    for program in filter(None, (CORRAL, releases.baseline_if_long('corral'))):
        found = diagnosis(program, member)
        assert found['problem'].startswith(problem), found
        assert (advice or usual_advice) in found['advice'], found


def restart_without_join(ensemble: Ensemble) -> None:
    """Follows the advice to remove joinEnsemble."""
    if not ensemble.servers[0].binary:
        for member in ensemble.servers:
            member.stop()
            member.config = member.config.replace(JOIN, '')
        ensemble.start().wait_serving()


def test_wait_reasons_are_reported_for_bootstrap_and_quorum_loss() -> None:
    for ensemble in ensembles(3):
        one, two, three = ensemble.servers
        one.start()
        check(one, 'empty_bootstrap', '; unreachable servers: 2, 3')
        two.start()
        three.start()
        ensemble.wait_serving()
        one.corral('create', '/a')
        assert not [key for key in health(one) if key.startswith('wait')]
        for member in two, three:
            member.kill()
            member.wipe()
        check(one, 'no_quorum', '; unreachable servers: 2, 3')
        two.start()
        check(one, 'no_quorum_with_data',
              '; servers that cannot vote: 2; unreachable servers: 3')
        check(two, 'empty_no_leader',
              '; servers with data: 1; unreachable servers: 3')
        three.start()
        check(one, 'quorum_data_lost', '; servers without data: 2, 3')


def test_new_servers_report_why_they_cannot_join() -> None:
    for ensemble in ensembles(2):
        one, two = ensemble.servers
        two.config += JOIN
        two.start()
        check(two, 'join_not_added', '; unreachable servers: 1')
        one.start()
        check(one, 'empty_peers_joining', '; servers that cannot vote: 2')
        one.kill()
        one.wipe()
        one.config += JOIN
        one.start()
        check(two, 'join_peers_empty')
        restart_without_join(ensemble)


def test_former_members_report_why_they_cannot_join() -> None:
    for ensemble in ensembles(2):
        ensemble.copy_standalone_data()
        one, two = ensemble.servers
        for member in one, two:
            member.config += JOIN
        one.start()
        check(one, 'join_no_leader', '; unreachable servers: 2')
        two.start()
        check(one, 'join_peers_waiting')
        restart_without_join(ensemble)


def test_a_removed_server_reports_its_removal() -> None:
    for ensemble in ensembles(3):
        ensemble.start().wait_serving()
        removed = ensemble.followers()[0]
        ensemble.leader().corral('server', 'remove', str(removed.id))
        check(removed, 'removed')
        if not removed.binary:
            line = ensemble.server_lines().splitlines()[removed.id - 1]
            ensemble.leader().corral('server', 'add', line[len('server.'):])
            removed.wait_serving()


def test_bootstrap_starts_servers_that_wait_for_an_existing_ensemble() -> None:
    with NamedPorts(2, config=CONFIG + 'db.autocreate=false\n') as ensemble:
        for member in ensemble.start().servers:
            wait_for(lambda: '--bootstrap' in status(CORRAL, member.hosts),
                     'the advice', 30)
        for member in ensemble.servers:
            member.stop()
            member.args.append('--bootstrap')
        ensemble.start().wait_serving()


class StandaloneFirst(Ensemble):
    """Runs its servers standalone until joined is set."""

    joined = False

    def server_lines(self) -> str:
        return str(super().server_lines()) if self.joined else ''


def test_formerly_standalone_servers_report_why_they_are_not_serving() -> None:
    for ensemble in ensembles(2, StandaloneFirst):
        one, two = ensemble.start().wait_serving().servers
        for member in one, two:
            member.corral('create', '/a')
        setattr(ensemble, 'joined', True)
        one.stop()
        one.start()
        check(one, 'no_quorum', '; unreachable servers: 2')
        assert 'running standalone' in status(CORRAL, ensemble.hosts)
        two.stop()
        two.start()
        check(one, 'no_quorum',
              '; unreachable servers: 2; servers with data from a different '
              'ensemble: 2 (see corrald --quarantine)', 'corrald --quarantine')
        two.stop()
        two.wipe()
        two.start()
        check(one, 'only_copy', '; servers without data: 2')
        wait_for(lambda: 'is waiting for the server that has data' in
                 status(CORRAL, ensemble.hosts), 'the diagnosis of server 2')


def set_secret(member: Member, secret: Optional[str]) -> None:
    member.config = CONFIG
    if secret:
        path = os.path.join(member.directory, 'secret')
        with open(path, 'w') as out:
            os.chmod(path, 0o600)
            out.write(secret * 32 + '\n')
        member.config += 'quorumSecretFile=%s\n' % path


def check_refused(ensemble: Ensemble, member: Member, cause: str,
                  advice: str) -> None:
    """Waits until the status blames the cause in the row of the member, and in
    no other row."""
    def is_blamed() -> bool:
        rows = json.loads(status(CORRAL, ensemble.hosts))['servers']
        return [row['number'] for row in rows
                if cause in (row['problem'] or '') and
                advice in row['advice'] and
                'unreachable' not in row['problem']] == [member.id]

    wait_for(is_blamed, 'the status to report: ' + cause, 30)


def test_status_names_a_wrong_or_missing_secret() -> None:
    """Server 1 accepts its election links, and server 3 opens them."""
    with NamedPorts(3, config=CONFIG) as ensemble:
        for member in ensemble.servers:
            set_secret(member, 'a')
        ensemble.start().wait_serving()
        for member in ensemble.servers[0], ensemble.servers[2]:
            for secret in 'b', None:
                member.stop()
                set_secret(member, secret)
                member.start()
                check_refused(ensemble, member,
                              'the shared secret is wrong or missing',
                              'quorumSecretFile')
            member.stop()
            set_secret(member, 'a')
            member.start()
            ensemble.wait_serving()
            wait_for(lambda: not any('auth_mismatch_servers' in health(each)
                                     for each in ensemble.servers),
                     'the mismatch to be cleared')


class SwappedPorts(NamedPorts):
    """Swaps the other servers' ports in the zoo.cfg of one server."""

    mistaken: Optional[Member] = None

    def config_text(self, member: Member) -> str:
        text = str(super().config_text(member))
        for other in self.servers:
            if member is self.mistaken and other is not member:
                text = text.replace(
                    ':%d:%d' % (other.quorum_port, other.election_port),
                    ':%d:%d' % (other.election_port, other.quorum_port))
        return text


def test_status_names_swapped_ports() -> None:
    """Server 3 fails to open its election links. Server 1 accepts them, and
    then fails to open its link to the leader."""
    for index in 2, 0:
        ensemble = SwappedPorts(3, config='diskReserve=0\n')
        with ensemble:
            ensemble.start().wait_serving()
            member = ensemble.mistaken = ensemble.servers[index]
            member.stop()
            member.wipe()
            member.start()
            check_refused(ensemble, member, 'ports are swapped',
                          'QUORUM_PORT:ELECTION_PORT')


if __name__ == '__main__':
    named_tests.main(globals())
