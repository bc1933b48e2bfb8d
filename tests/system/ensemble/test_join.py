#!/usr/bin/env python3
"""Tests corrald --join without systemd: the server becomes a voter with one
command, and a mistake leaves nothing behind.

    test_join.py"""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Dict, Iterator, List, Optional, Sequence

from harness import SOURCE, apache_server, named_tests
from harness.certificates import Authority, jaas_file
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, NamedPorts
from harness.processes import capture
from harness.programs import CORRAL, CORRALD

sys.path.insert(0, os.path.join(SOURCE, 'tests', 'chaos'))
import netns  # noqa: E402

SMALL = 'preAllocSize=64\ndiskReserve=1M\n'
# Makes a join without progress fail after 2 s.
IMPATIENT = 'tickTime=1000\ninitLimit=2\n'
SECRET = 'a secret of the ensemble'


class Joiner:
    """A machine that joins. config is its zoo.cfg, or None for no file."""

    def __init__(self, e: Ensemble, config: Optional[str] = '',
                 host: str = '127.0.0.1',
                 login: Optional[Sequence[str]] = None) -> None:
        self.member = e.servers[0].hosts
        self.login = list(login if login is not None else
                          ['--auth-file', e.servers[0].operator_file])
        self.home = Path(tempfile.mkdtemp(dir=e.directory))
        self.log = Path(str(self.home) + '.log')
        self.data = self.home / 'data'
        self.file = self.home / 'zoo.cfg'
        self.ports = [e.ports.take() for _ in range(3)]
        self.options = ['--advertise', '%s:%s:%s;%s' % (host, *self.ports)]
        self.prefix: List[str] = []
        self.env: Dict[str, str] = {}
        self.place = ['-d', str(self.data)]
        if config is not None:
            self.file.write_text('dataDir=%s\n%s' % (self.data, config))
            self.place = [str(self.file)]

    def start(self) -> 'Joiner':
        with self.log.open('w') as log:
            self.process = subprocess.Popen(
                [*self.prefix, CORRALD, '--join', self.member, *self.login,
                 *self.options, *self.place], stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, env={**os.environ, **self.env},
                start_new_session=True)
        RUNNING.append(self.process)
        return self

    def wait_output(self, text: str) -> str:
        def found() -> bool:
            alive = self.process.poll() is None
            output = self.log.read_text()
            assert alive or text in output, output
            return text in output

        wait_for(found, text, 60)
        return self.log.read_text()

    def wait_voter(self) -> int:
        output = self.wait_output('is now a voter')
        return int(re.findall(r'server (\d+) is now a voter', output)[0])

    def signal(self, number: int) -> int:
        """Signals both processes, as a terminal does."""
        os.killpg(self.process.pid, number)
        return self.process.wait(60)

    def files(self) -> Dict[str, object]:
        return {str(path): path.is_dir() or (path.stat().st_mode,
                                             path.read_bytes()[:4096])
                for path in self.home.rglob('*')}

    def fails(self, text: str) -> str:
        """Checks that the command fails and changes no file."""
        before = self.files()
        status = self.start().process.wait(60)
        output = self.log.read_text()
        assert status == 1 and text in output, (status, output)
        equal(self.files(), before)
        return output

    def servers(self) -> List[str]:
        return capture([CORRAL, '-s', self.member, *self.login, 'server',
                        'list'], 0).stdout.split()

    def voters(self) -> int:
        """Returns the number of servers, which must all be voters."""
        servers = self.servers()
        assert all(':participant' in line for line in servers), servers
        return len(servers)


RUNNING: List['subprocess.Popen[bytes]'] = []


def script_fixture() -> Iterator[None]:
    # If this succeeds, it restarts the script in a network namespace.
    if netns.enter() is None:
        capture(['ip', 'link', 'set', 'lo', 'up'], 0)
    yield


def case_fixture() -> Iterator[str]:
    with tempfile.TemporaryDirectory() as directory:
        try:
            yield directory
        finally:
            while RUNNING:
                process = RUNNING.pop()
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
                    process.wait()


def ensemble(config: str = '', servers: int = 2) -> Ensemble:
    return NamedPorts(servers=servers, config=SMALL + config)


def secret_file(directory: str, name: str, secret: str = SECRET) -> str:
    """Writes a peer secret, and returns the line that configures it."""
    path = Path(directory, name)
    path.write_text(secret)
    path.chmod(0o600)
    return 'quorumSecretFile=%s\n' % path


def test_join_merges_settings_and_is_ignored_later(directory: str) -> None:
    shared = 'childrenMax=77\ntickTime=2500\nlogLevel=warn\n' \
        'administrators=digest:bob:fyVmFCwVbTJYrznoSu1koqYEYF0=\n'
    with ensemble(shared + secret_file(directory, 's'), 3).running() as e:
        e.servers[0].corral('create', '/a', 'value')
        new = Joiner(e, '# Mine\ntickTime=2000\nmaxCnxns=500\n', login=[])
        password = e.servers[0].operator_login()
        new.env['CORRAL_AUTH'] = 'digest:' + password
        new.login = ['--auth', 'digest:' + password]
        equal(new.start().wait_voter(), 4)
        output = new.log.read_text()
        assert 'changing tickTime from 2000 to 2500' in output, output
        assert 'commenting out maxCnxns=500' in output, output
        equal(output.count('event=starting'), 1)
        equal(new.voters(), 4)
        equal(capture([CORRAL, '-s', '127.0.0.1:%d' % new.ports[2], 'get',
                       '/a'], 0).stdout.strip(), 'value')
        text = new.file.read_text()
        for line in '# Mine', '#tickTime=2000', 'childrenMax=77':
            assert line in text.splitlines(), text
        assert 'logLevel' not in text and SECRET not in text, text
        equal(new.file.stat().st_mode & 0o777, 0o600)
        assert not list(new.home.glob('*.before-join'))
        for path in (new.file, Path('/proc/%d/environ' % new.process.pid),
                     Path('/proc/%d/cmdline' % new.process.pid)):
            assert password.encode() not in path.read_bytes(), path

        # The same command line needs neither the member nor the credentials.
        equal(new.signal(signal.SIGTERM), 0)
        e.servers[0].kill()
        new.login = ['--auth-file', '/nonexistent']
        assert 'ignoring --join' in new.start().wait_output('serving on')
        equal(new.signal(signal.SIGINT), 0)


def test_client_address_is_published_only_if_all_members_have_one(
        _: str) -> None:
    for kind, published in (Ensemble, 0), (NamedPorts, 3):
        with kind(servers=2, config=SMALL).running() as e:
            new = Joiner(e)
            new.options[1] = new.options[1].replace(';', ';127.0.0.2:')
            equal(new.start().wait_voter(), 3)
            equal(sum(';' in line for line in new.servers()), published)
            equal(new.signal(signal.SIGTERM), 0)
            new.start().wait_output('serving on 127.0.0.2:%d' % new.ports[2])
            equal(new.signal(signal.SIGTERM), 0)


def test_concurrent_joins_get_different_ids(_: str) -> None:
    with ensemble().running() as e:
        joiners = [Joiner(e, None).start() for _ in range(3)]
        equal(sorted(new.wait_voter() for new in joiners), [3, 4, 5])
        equal(joiners[0].voters(), 5)
        for new in joiners:
            line = '%s=127.0.0.1:%d:' % (
                (new.data / 'myid').read_text().strip(), new.ports[0])
            assert any(s.startswith(line) for s in new.servers()), line


def test_tls_dir_and_default_address(directory: str) -> None:
    """The new server has another loopback address and the member's ports."""
    certs = directory + '/certs'
    for words in (['init'], ['server', '127.0.0.1'], ['server', '127.0.0.2'],
                  ['client', 'app']):
        capture([CORRAL, 'cert', *words, '--dir', certs], 0)
    own = 'tlsDir=%s/servers/127.0.0.2\nclientPortAddress=127.0.0.2\n' % certs
    with ensemble('tlsDir=%s/servers/127.0.0.1\n' % certs) as e:
        e.start()
        new = Joiner(e, own, login=['--tls-dir', certs + '/clients/admin'])
        equal(new.voters(), 2)
        Joiner(e, own, login=['--tls-dir', certs + '/clients/app']).fails(
            'does not accept you as an administrator')
        Joiner(e, own).fails('accepts only TLS')
        new.options = []
        equal(new.start().wait_voter(), 3)
        assert new.servers()[2].startswith(
            '3=127.0.0.2:%d:' % e.servers[0].quorum_port), new.servers()


def test_ssl_keys_and_passwords(directory: str) -> None:
    authority = Authority(directory)
    config = 'sslQuorum=true\nssl.quorum.keyStore.location=%s\n' \
        'ssl.quorum.trustStore.location=%s\n' % (
            authority.issue('server', san='IP:127.0.0.1'), authority.file)
    password = 'ssl.quorum.keyStore.password=hunter2\n'
    with ensemble(config + password).running() as e:
        assert 'hunter2' not in Joiner(e).fails('passwords are not sent')
        other = authority.issue('other', san='DNS:other.example')
        Joiner(e, password + 'ssl.quorum.keyStore.location=' + other).fails(
            'certificate is not valid for 127.0.0.1')
        equal(Joiner(e, password).start().wait_voter(), 3)


def test_required_sasl(_: str) -> None:
    config = 'java.security.auth.login.config=%s\nadministrators=sasl:bob\n' \
        'sessionRequireClientSASLAuth=true\n' % jaas_file()
    with ensemble(config).running() as e:
        new = Joiner(e, login=['--sasl', 'DIGEST-MD5:bob'])
        new.env['CORRAL_SASL_PASSWORD'] = 'wrong'
        new.fails('cannot authenticate')
        Joiner(e, login=[]).fails('requires authentication')
        new.env['CORRAL_SASL_PASSWORD'] = 'secret'
        equal(new.start().wait_voter(), 3)
        assert 'sessionRequireClientSASLAuth=true' in new.file.read_text()
        assert b'=secret' not in Path(
            '/proc/%d/environ' % new.process.pid).read_bytes()


def test_standalone_server(_: str) -> None:
    with Ensemble(servers=1, config=SMALL) as e:
        setattr(e, 'server_lines', lambda: '')
        e.start().wait_serving()
        Joiner(e).fails("Add the lines 'server.1=HOST:2888:3888'")
    with ensemble(servers=1).running() as e:
        new = Joiner(e)
        equal(new.start().wait_voter(), 2)
        equal(new.voters(), 2)

        # A voter starts even if its join seems unfinished, because the
        # ensemble has no quorum without it.
        new.signal(signal.SIGKILL)
        Path(str(new.file) + '.before-join').write_text(
            'dataDir=%s\n' % new.data)
        equal(new.start().wait_voter(), 2)


def run_standalone(new: Joiner, *commands: Sequence[str]) -> None:
    """Leaves the data of a standalone server in the data directory."""
    server = subprocess.Popen(
        [CORRALD, '-p', str(new.ports[2]), str(new.file)],
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
        start_new_session=True)
    RUNNING.append(server)
    assert server.stdout is not None and b'serving' in server.stdout.readline()
    for words in commands:
        capture([CORRAL, '-s', '127.0.0.1:%d' % new.ports[2], *words], 0)
    server.terminate()
    server.communicate()


def test_only_an_unused_data_directory_is_accepted(_: str) -> None:
    config = SMALL + 'clientPort=1\nclientPortAddress=127.0.0.1\n' \
        'admin.enableServer=false\n'
    with ensemble().running() as e:
        used, unused = Joiner(e, config), Joiner(e, config)
        run_standalone(used, ['create', '/mine', 'kept'])
        equal(used.start().process.wait(60), 1)
        used.wait_output('contains data')
        run_standalone(used, ['get', '/mine'])
        run_standalone(unused, ['ls', '/'])
        equal(unused.start().wait_voter(), 3)


def test_an_open_api_is_not_copied(_: str) -> None:
    with ensemble('admin.unrestrictedApi=true\n').running() as e:
        new = Joiner(e).start()
        new.wait_voter()
        assert 'unrestrictedApi' not in new.file.read_text()


def test_mistakes_are_refused_early(directory: str) -> None:
    with ensemble(secret_file(directory, 's')).running() as e:
        config = e.servers[0].corral('config')
        Joiner(e, None, login=[]).fails('as an administrator')
        Joiner(e, login=['--auth', 'digest:operator:wrong']).fails(
            'as an administrator')
        Joiner(e, login=['--auth-file', '/nonexistent']).fails('cannot read')
        Joiner(e, 'tickTme=1\n').fails('unknown key tickTme')
        Joiner(e, host='0.0.0.0').fails('wildcard')
        Joiner(e, host='a b').fails('invalid address')
        Joiner(e, host='remote.example').fails('could not reach')
        new = Joiner(e)
        for port in new.ports:
            with socket.create_server(('127.0.0.1', port)):
                new.fails('cannot listen on port %d' % port)
        new.options = []
        new.fails('server 1 already has the address')
        new.data.mkdir()
        (new.data / 'myid').write_text('7\n')
        new.file.write_text(new.file.read_text() + e.server_lines())
        new.fails('--join chooses the ID')
        os.rename(directory + '/s', directory + '/moved')
        Joiner(e).fails('/s, which does not exist on this machine; copy')
        equal(e.servers[0].corral('config'), config)
    for words in (['--advertise', 'a'], ['--tls-dir', 'a'], ['--join', ''],
                  ['--join', 'localhost:1', '--bootstrap']):
        capture([CORRALD, *words], 2)


def test_unreachable_member(_: str) -> None:
    with ensemble() as e:
        new = Joiner(e, None, login=[]).start()
        wait_for(new.data.exists, 'the data directory')
        equal(new.signal(signal.SIGINT), 1)
        equal(new.files(), {})
        if os.environ.get('LONG'):
            new.fails('no session with ' + new.member)


def test_wrong_secret_is_rolled_back(directory: str) -> None:
    with ensemble(IMPATIENT + secret_file(directory, 's')).running() as e:
        new = Joiner(e, secret_file(directory, 'mine', SECRET.upper()))
        output = new.fails('received no data from the leader')
        assert "the ensemble's first membership change" in output, output
        equal(new.voters(), 2)


@contextlib.contextmanager
def stalled_join(directory: str) -> Iterator[Joiner]:
    """Yields a running observer that has a wrong secret in the file "mine"."""
    with ensemble(secret_file(directory, 's')).running() as e:
        new = Joiner(e, secret_file(directory, 'mine', SECRET.upper()))
        new.start().wait_output('event=peer_')
        assert ':observer' in new.servers()[2]
        yield new


def test_interrupt_is_rolled_back(directory: str) -> None:
    with stalled_join(directory) as new:
        equal(new.signal(signal.SIGINT), 1)
        equal(new.voters(), 2)
        equal(list(new.files()), [str(new.file)])
        assert 'joinEnsemble' not in new.file.read_text()


def test_killed_join_is_completed(directory: str) -> None:
    with stalled_join(directory) as new:
        new.signal(signal.SIGKILL)
        secret_file(directory, 'mine')
        equal(new.start().wait_voter(), 3)
        equal(new.voters(), 3)
    with ensemble().running() as e:  # The ID is reserved, but not stored yet.
        new = Joiner(e)
        new.start().wait_output('joining as server 3')
        new.signal(signal.SIGKILL)
        equal(new.start().wait_voter(), 3)
        equal(new.voters(), 3)


@contextlib.contextmanager
def separate_machines(config: str) -> Iterator[Joiner]:
    """Yields a new machine with the packaged zoo.cfg. That machine and the two
    members each have a network namespace and use the default ports."""
    why_not = netns.enter()
    if why_not:
        raise named_tests.Skip(why_not)
    packaged = Path(SOURCE, 'contrib/systemd/zoo.cfg.in').read_text()
    with netns.Network(3) as network, Ensemble(
            servers=2, config=SMALL + config, network=network).running() as e:
        new = Joiner(e, packaged.replace('dataDir=', '#'))
        new.prefix = network.prefix(2)
        new.options = ['--advertise', network.host(2)]
        yield new


def test_packaged_file_on_another_machine(_: str) -> None:
    with separate_machines('clientPortAddress=0.0.0.0\n') as new:
        host = new.options[1]
        new.options[1] = 'localhost'
        new.fails('resolves only to a loopback address')
        new.options[1] = host
        equal(new.start().wait_voter(), 3)
        new.wait_output('commenting out clientPortAddress=127.0.0.1')
        new.member = host
        # The members' lines have no client port either.
        equal(new.servers()[2], '3=%s:2888:3888:participant' % host)
        status = capture([CORRAL, '-s', host, *new.login, 'status']).stdout
        assert status.count(':2181 ') >= 3 and 'Healthy' in status, status


def test_unreachable_new_server_is_rolled_back(_: str) -> None:
    """The new server can reach the members, but they cannot reach it."""
    named_tests.require_long()
    with separate_machines(IMPATIENT) as new:
        new.options[1] = '10.88.0.1'
        capture([*new.prefix, 'ip', 'address', 'add', '10.88.0.1/32', 'dev',
                 'lo'], 0)
        new.fails('no other server connected to port 3888')
        equal(new.voters(), 2)


def test_resumed_join_is_rolled_back(directory: str) -> None:
    named_tests.require_long()
    with stalled_join(directory) as new:
        new.signal(signal.SIGKILL)
        new.start().wait_output('event=peer_')
        equal(new.signal(signal.SIGINT), 1)
        equal(new.voters(), 2)
        assert 'joinEnsemble' not in new.file.read_text()
        assert not (new.data / 'myid').exists()


def test_the_id_of_a_removed_server_is_not_reused(_: str) -> None:
    with ensemble(servers=3).running() as e:
        e.servers[0].corral('server', 'remove', '3')
        equal(Joiner(e).start().wait_voter(), 4)


def test_the_id_of_a_removed_observer_is_not_reused(_: str) -> None:
    with Ensemble(servers=2, observers=1, config=SMALL).running() as e:
        e.servers[0].corral('server', 'remove', '3')
        e.servers[2].stop()
        equal(Joiner(e).start().wait_voter(), 4)


def test_a_stopped_removed_server_is_known_after_a_restart(_: str) -> None:
    with ensemble('checkpointRecords=1\n').running() as e:
        one, removed = e.servers[0], Joiner(e).start()
        equal(removed.wait_voter(), 3)
        removed.signal(signal.SIGKILL)
        one.corral('server', 'remove', '3')
        # A restart reads only the records that follow the checkpoint.
        for _write in range(10):
            one.corral('set', '/', 'x')
        one.stop()
        one.start().wait_serving()
        equal(Joiner(e).start().wait_voter(), 4)


def test_a_running_removed_server_is_known_after_a_restart(_: str) -> None:
    with Ensemble(servers=2, observers=1, config=SMALL).running() as e:
        one, removed = e.servers[0], e.servers[2]
        one.corral('server', 'remove', '3')
        one.corral('create', '/private', 'written after the removal')
        one.stop()
        one.start().wait_serving()
        one.wait_log('event=peer_up link=election id=3 ')
        equal(Joiner(e).start().wait_voter(), 4)
        assert not any(b'after the removal' in file.read_bytes()
                       for file in Path(removed.data_dir).glob('log.*'))


def test_zookeeper_is_refused(_: str) -> None:
    apache_server.require()
    with Ensemble(servers=3, kind='apache').running() as e:
        Joiner(e, login=[]).fails('does not support --join')


if __name__ == '__main__':
    named_tests.main(globals())
