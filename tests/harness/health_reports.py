"""Mock servers that reply to srvr, mntr, envi and hlth, and a list of the
conditions that they can report.

The mocks form an ensemble of three voters, which server 1 leads. A condition
maps a server ID to the values that differ from those of a healthy server. Its
keys are fields of hlth, lines of srvr and mntr, or one of the following:

    down        nothing listens on the client port
    tls         the client port accepts only TLS
    zookeeper   the server runs ZooKeeper
    lines       the text that follows the server.N lines

A value of None omits the field."""

import contextlib
import json
import re
import socket
import struct
import threading
from typing import Any, Dict, Tuple

from harness.corral_cli import Cli

Values = Dict[str, Any]
Condition = Dict[int, Values]

CORRAL = '3.10.0-corral-0.7.0'
ZOOKEEPER = '3.9.3-c26634f34490bb0ea7a09cc51e05ede3b4e320ee'
NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n'
TLS_ALERT = bytes.fromhex('15030300020228')  # handshake_failure
HEALTHY: Values = dict(
    Mode='follower', Zxid='0x200010000', Connections=1, disk_free_bytes=10**10,
    disk_low=0, disk_slow=0, disk_hangs=0, disk_sync_latency_ms=1,
    memory_low=0, limits_open=0, sync_ms=1, rejoins=0, leader_changes=0,
    uptime_ms=10**7, members_absent=0, connected_voters='1, 2, 3',
    data_complete=1, data_cluster_id='ab' * 16, data_epoch='0x2',
    data_zxid='0x200010000', lock_wait_ms=0, damaged=0, lost=0,
    archive_lost_time=0, backup_time=0, non_members=0, clients_loopback_only=0)
LEADER: Values = dict(
    Mode='leader', zk_quorum_size=3, zk_synced_followers=2, voters=3,
    voters_up=3, synced_voters='1, 2, 3', tolerated_failures=1)
LEADER_WITHOUT_2: Values = dict(
    zk_synced_followers=1, voters_up=2, synced_voters='1, 3',
    tolerated_failures=0)
ABSENT_2: Values = dict(members_absent=1, connected_voters='1, 3')
TLS: Values = dict(certificate_days=90, certificate_ended=0, revoked_keys=0,
                   quorum_certificate_ended=0, revoked_keys_checksum=0)
DOWN: Values = dict(down=True)


def waits(code: str, **more: Any) -> Values:
    """Returns the values of a server that is not serving clients."""
    message = 'waiting: ' + code
    if code in ('quorum_data_lost', 'only_copy'):
        message += ' (corrald --new-ensemble)'
    return {**dict.fromkeys(LEADER), 'wait_code': code,
            'wait_message': message, **more}


def without_2(values: Values) -> Condition:
    return {1: {**LEADER_WITHOUT_2, **ABSENT_2}, 2: values, 3: ABSENT_2}


def alone(values: Values) -> Condition:
    return {1: DOWN, 2: values, 3: DOWN}


# These conditions concern server 2, and any two of them can be combined.
CONDITIONS: Dict[str, Condition] = {
    'down': without_2(DOWN),
    'wrong port': {2: DOWN},
    'silent': without_2(dict(Mode=None)),
    'isolated': without_2(waits('no_quorum')),
    'isolated, data lost': without_2(waits('quorum_data_lost')),
    'no quorum': alone(waits('no_quorum')),
    'no quorum, data lost': alone(waits('quorum_data_lost')),
    'syncing': without_2(waits('syncing')),
    'read-only': without_2(waits('no_quorum', Mode='read-only')),
    'standalone': {2: dict(Mode='standalone')},
    'stale leader': {2: dict(Mode='leader', Zxid='0x100000001')},
    'foreign peers': {2: dict(wait_foreign_servers='3')},
    'wrong secret': {2: dict(auth_mismatch_servers='1, 3')},
    'swapped ports': {1: dict(port_mismatch_servers='2')},
    'old version': {2: dict(version_mismatch_servers='3')},
    'hung disk': {1: LEADER_WITHOUT_2, 2: dict(disk_hangs=1)},
    'competing leader': {2: dict(competing_leader=1)},
    'corrupt': {2: dict(tree_corrupt=1)},
    'dispute': {2: dict(data_disputed=1, disputed_servers='1, 2',
                        corrupt_servers='2')},
    'full memory': {2: dict(memory_low=1)},
    'full disk': {2: dict(disk_low=1)},
    'connection limit': {2: dict(connections_full=1)},
    'lost writes': {2: dict(lost=1)},
    'lag': {1: dict(learner_lag_ms='2=9000, 3=0', lag_limit_ms=5000)},
    'expired CRL': {2: dict(crl_expired=1, quorum_crl_expired=1)},
    'rejected files': {2: dict(certificates_rejected='the key is invalid')},
    'revocation list': {1: {**TLS, 'revoked_keys': 1},
                        2: dict(certificate_days=90, revoked_keys=0)},
    'expired certificate': {2: dict(certificate_days=0, certificate_ended=1,
                                    quorum_certificate_ended=1)},
    'expired CA': {2: dict(certificate_days=90, quorum_certificate_ended=1)},
    'missing link': {2: dict(connected_voters='1, 2')},
    'uncounted vote': {1: LEADER_WITHOUT_2},
    'archive failure': {2: dict(archive_failure='Permission denied')},
    'lockout': {2: dict(lockout_failed=1)},
    'expiring certificate': {2: dict(certificate_days=3)},
    'edited zoo.cfg': {2: dict(voters_differ='1, 2, 3')},
    'quarantine': {2: dict(damaged=1)},
    'slow disk': {2: dict(sync_ms=600)},
    'rejoins': {2: dict(rejoins=7)},
    'leader changes': {2: dict(leader_changes=7)},
    'archive gap': {2: dict(archive_lost_time=5)},
    'loopback': {2: dict(clients_loopback_only=1)},
}

IMPORTED = waits('imported', fresh_import=1)
ON_ZOOKEEPER: Values = dict(zookeeper=True)
STANDALONE: Values = {**dict.fromkeys(LEADER), 'Mode': 'standalone',
                      'server': 0, 'connected_voters': None, 'lines': None}
HUNG: Values = dict(disk_hangs=1)

# These conditions are checked only on their own.
SCENARIOS: Dict[str, Condition] = {
    'healthy': {},
    'all down': {1: DOWN, 2: DOWN, 3: DOWN},
    'all waiting': dict.fromkeys((1, 2, 3), waits('empty_bootstrap')),
    'groups': {1: dict(lines='group.1=1:2\ngroup.2=3\n',
                       tolerated_failures=0)},
    'leader down': {1: DOWN},
    'full leader': {1: dict(disk_low=1)},
    'all disks hung': {1: HUNG, 2: HUNG, 3: HUNG},
    'two disks hung': {1: dict(voters_up=1, synced_voters='1',
                               tolerated_failures=0), 2: HUNG, 3: HUNG},
    'one voter up': {1: dict(voters_up=1, synced_voters='1',
                             tolerated_failures=0)},
    'one heavy voter up': {1: dict(
        voters_up=1, synced_voters='1', tolerated_failures=0,
        lines='group.1=1:2:3\nweight.1=3\n'), 2: HUNG, 3: HUNG},
    'unsynced follower': {1: dict(zk_synced_followers=1)},
    'wrong clock': {1: dict(clock_ms=10**12), 2: dict(clock_ms=10**12),
                    3: dict(clock_ms=10**12 - 5 * 3600 * 1000)},
    'restarts': {1: dict(leader_changes=7), 2: dict(uptime_ms=9)},
    'incomplete quarantine': {2: dict(damaged=1, data_complete=0,
                                      data_cluster_id=None)},
    'client certificate': {2: {**TLS, 'certificate_days': 0,
                               'certificate_ended': 1}},
    'old revocation list': {2: dict(
        certificates_rejected='the revocation list lacks keys that remain '
        'revoked', revoked_keys_unlisted=1)},
    'no revocation list': {1: {**TLS, 'revoked_keys': 1},
                           2: dict(certificate_days=90)},
    'notes': {1: dict(limits_open=1, root_open=1, lock_wait_session='0x5',
                      lock_wait_ms=4000, non_members=1,
                      non_member_list='4 10.0.0.4')},
    'only copy': {1: waits('only_copy'), 2: waits('quorum_data_lost'),
                  3: DOWN},
    'one server': {1: STANDALONE},
    'hidden quorum': {1: dict(tls=True), 2: waits('quorum_data_lost'),
                      3: dict(tls=True)},
    'loopback and gap': {2: dict(clients_loopback_only=1, archive_lost_time=5,
                                 sync_ms=600)},
    'one full server': {1: {**STANDALONE, 'memory_low': 1}},
    'ZooKeeper': {1: {**STANDALONE, **ON_ZOOKEEPER}},
    'hidden members': {1: dict(lines=None, connected_voters=None,
                               synced_voters=None)},
    'one server at two addresses': {3: dict(server=2)},
    'hidden absent member': {1: {
        **LEADER_WITHOUT_2, 'lines': None, 'members_absent': 1,
        'connected_voters': None, 'synced_voters': None,
        'zk_synced_followers': None}},
    'replacement': {1: ON_ZOOKEEPER, 2: IMPORTED, 3: ON_ZOOKEEPER},
    'replacement, stopped': {1: ON_ZOOKEEPER, 2: IMPORTED, 3: DOWN},
    'replacement, full disk': {1: ON_ZOOKEEPER, 2: {**IMPORTED, 'disk_low': 1},
                               3: IMPORTED},
    'replacement, full memory': {1: ON_ZOOKEEPER, 3: ON_ZOOKEEPER,
                                 2: {**IMPORTED, 'memory_low': 1}},
    'replacement, paused': {1: {**ON_ZOOKEEPER, 'Mode': None}, 2: IMPORTED,
                            3: IMPORTED},
    'replacement, switched': {2: {**ON_ZOOKEEPER, 'Mode': None}},
    'replacement, outdated': {2: ON_ZOOKEEPER},
    'replacement, split': {1: ON_ZOOKEEPER, 2: waits('no_quorum'),
                           3: ON_ZOOKEEPER},
    **{code: alone(waits(code)) for code in (
        'electing', 'competing_leader', 'data_lost', 'only_copy',
        'empty_no_leader', 'empty_peers_joining', 'join_not_added',
        'join_peers_empty', 'join_synced', 'removed', 'restart_wait',
        'imported', 'imports_outdated', 'nothing_imported')},
}


def combine(first: Condition, second: Condition) -> Condition:
    return {n: {**first.get(n, {}), **second.get(n, {})} for n in (1, 2, 3)}


def deny_requests(connection: socket.socket) -> None:
    """Opens a session, and answers each request with NoAuth."""
    connection.sendall(struct.pack('>iiiqi16s?', 37, 0, 10000, 1, 16, b'', 0))
    with connection.makefile('rb') as stream:
        while length := int.from_bytes(stream.read(4), 'big'):
            xid = stream.read(length)[:4]
            connection.sendall(struct.pack('>i4sqi', 16, xid, 0, -102))


class MockEnsemble(contextlib.ExitStack):
    """Call set() to choose what the servers report."""

    def __init__(self) -> None:
        super().__init__()
        self.values: Condition = {}
        self.ports: Dict[Tuple[int, bool], int] = {}
        for number in 1, 2, 3:
            for down in False, True:
                listener = self.enter_context(socket.socket())
                listener.bind(('127.0.0.1', 0))
                self.ports[number, down] = listener.getsockname()[1]
                if not down:
                    listener.listen()
                    self.callback(listener.shutdown, socket.SHUT_RDWR)
                    threading.Thread(target=self._serve, daemon=True,
                                     args=(listener, number)).start()

    def set(self, condition: Condition) -> None:
        self.values = {n: {'server': n, 'lines': '', **HEALTHY,
                           **(LEADER if n == 1 else {}),
                           **condition.get(n, {})} for n in (1, 2, 3)}

    def address(self, number: int) -> str:
        return '127.0.0.1:%d' % self.ports[number,
                                           'down' in self.values[number]]

    def status(self, *options: str) -> Tuple[int, str]:
        """Returns the exit status and the output of corral status, in which
        the servers' addresses are replaced by zk1, zk2 and zk3."""
        listed = (1,) if self.values[1]['lines'] is None else (1, 2, 3)
        cli = Cli(','.join(map(self.address, listed)))
        code, output, _ = cli.result(*options, 'status')
        text: str = output.decode()
        for number in 1, 2, 3:
            text = re.sub(re.escape(self.address(number)) + r'\b',
                          'zk%d' % number, text)
        return code, text

    def report(self) -> Any:
        return json.loads(self.status('--json')[1])

    def _reply(self, number: int, word: bytes) -> str:
        values = {key: value for key, value in self.values[number].items()
                  if value is not None}
        version = ZOOKEEPER if 'zookeeper' in values else CORRAL

        def lines(pattern: str, separator: str) -> str:
            return ''.join('%s%s%s\n' % (key, separator, value)
                           for key, value in values.items()
                           if re.match(pattern, key))

        if word == b'envi':
            return 'Environment:\nzookeeper.version=%s\n' % version
        if word == b'hlth':
            return (lines('(?![A-Z]|zk_|lines)', '\t') +
                    ('' if 'lines' not in values else self._members()))
        if 'Mode' not in values:
            return NOT_SERVING
        if word == b'mntr':
            return 'zk_version\t%s\n%s' % (version, lines('zk_', '\t'))
        return 'Zookeeper version: %s, built on today\n%s' % (
            version, lines('[A-Z]', ': '))

    def _members(self) -> str:
        return ''.join('server.%d=zk%d:2888:3888:participant;%s\n' %
                       (n, n, self.address(n)) for n in (1, 2, 3)
                       ) + '%sversion=0\n' % self.values[1]['lines']

    def _serve(self, listener: socket.socket, number: int) -> None:
        while True:
            try:
                connection = listener.accept()[0]
            except OSError:
                return
            with connection, contextlib.suppress(ConnectionError):
                word = connection.recv(4096)[:4]
                if 'tls' in self.values[number]:
                    if word[:1] == b'\x16':
                        connection.sendall(TLS_ALERT)
                elif word.isalpha():
                    connection.sendall(self._reply(number, word).encode())
                else:
                    deny_requests(connection)
