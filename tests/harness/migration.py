"""A running ZooKeeper ensemble and the Corral ensemble that will replace it,
for the tests and tests/bench/migrate.py.

    with Migration() as m:
        m.old.start().wait_serving()
        m.follow()
        m.finish()"""

import json
import os
import subprocess
import threading
import urllib.request
from pathlib import Path
from typing import Any, Dict, List, Optional

from harness.background import Background
from harness.checks import wait_for
from harness.ensemble import Ensemble, NamedPorts
from harness.fenced import hashed
from harness.kazoo_client import Kazoo
from harness.keep_going import keep_going
from harness.processes import capture, next_line
from harness.programs import CORRAL

SESSION_S = 15.0
LOGIN = 'migration:secret'  # the administrator
AUTH = '--auth', 'digest:' + LOGIN
# Makes ZooKeeper's server 1 a quorum by itself.
WEIGHTS = 'group.1=1:2:3\nweight.1=3\nweight.2=1\nweight.3=1\n'


def without(*ids: int) -> str:
    """Returns a --run command that fails for the given servers."""
    return ''.join('[ {id} != %d ] && ' % one for one in ids) + 'sh'


class Migration:
    """old_config and new_config are added to every zoo.cfg of ZooKeeper and of
    Corral, respectively. args is passed to ZooKeeper's JVMs. If clients_move
    is true, Corral's servers have their own client ports. Otherwise, they take
    over ZooKeeper's ports. old replaces the default ZooKeeper ensemble."""

    def __init__(self, old_config: str = '', new_config: str = '',
                 args: Any = (), clients_move: bool = True,
                 servers: int = 3,
                 heap: str = '128m', old: Optional[Ensemble] = None) -> None:
        self.old = old or Ensemble(
            servers, kind='apache', args=args, heap=heap,
            config='tickTime=500\n' + old_config)
        self.new = NamedPorts(servers, config='tickTime=500\n' + new_config)
        self.admin: Dict[int, int] = {}
        lines = ''.join(
            'migrateFrom.%s\n' % line
            for line in self.old.server_lines().splitlines())
        for theirs, member in zip(self.old.servers, self.new.servers):
            self.admin[member.id] = self.new.ports.take()
            if not clients_move:
                member.port = theirs.port
            member.config += lines + (
                'administrators=digest:%s, x509:CN=admin\n'
                'admin.serverPort=%d\n' % (hashed(LOGIN),
                                           self.admin[member.id]))

    @property
    def hosts(self) -> str:
        """Lists both ensembles, so that a client finds the serving one."""
        return ','.join(sorted(set((self.old.hosts + ',' + self.new.hosts)
                                   .split(','))))

    @property
    def pages(self) -> str:
        return ','.join('127.0.0.1:%d' % port for port in self.admin.values())

    def write_pids(self) -> None:
        for member in self.old.servers:
            with open(os.path.join(member.directory, 'pid'), 'w') as out:
                out.write('%d\n' % member.pid)

    def state(self, member: Any) -> Dict[str, Any]:
        """Returns the server's migration status, or {} if it is
        unreachable."""
        url = 'http://127.0.0.1:%d/commands/migrate' % self.admin[member.id]
        try:
            with urllib.request.urlopen(url, timeout=5) as answer:
                state: Dict[str, Any] = json.load(answer)
                return state
        except OSError:
            return {}

    def follow(self) -> None:
        """Starts Corral's servers, which do not open client ports yet."""
        for member in self.new.servers:
            member.start()
        self.wait_following()

    def wait_following(self, members: Optional[List[Any]] = None,
                       deadline_s: float = 60.0) -> None:
        """Waits until the servers have caught up with ZooKeeper's leader."""
        def done() -> bool:
            zxid = int(self.old.leader().info().get('Zxid', '0'), 16)
            if zxid & 0xffffffff == 0:  # a new epoch without transactions
                zxid = 0
            states = [self.state(m) for m in members or self.new.servers]
            return all(s.get('stage') == 'following' and
                       int(s['zxid'], 16) >= zxid for s in states)

        wait_for(done, 'Corral to follow ZooKeeper', deadline_s)

    def corral(self, *args: str,
               pages: str = '') -> 'subprocess.CompletedProcess[str]':
        try:
            return capture([CORRAL, 'migrate', args[0], pages or self.pages,
                            *AUTH, *args[1:]], merge=True)
        except subprocess.TimeoutExpired as e:
            print((e.stdout or b'').decode())
            raise

    def by_shell(self, shell: str = 'sh') -> List[str]:
        """Returns the options for controlling ZooKeeper's servers, which all
        run on this machine. The start command only creates a marker file. The
        stop command consumes its standard input."""
        place = os.path.join(self.old.directory, '{id}')
        return ['--run', shell, '--zoo-cfg', os.path.join(place, 'zoo.cfg'),
                '--stop', 'cat; kill $(cat %s/pid)' % place,
                '--start', 'touch %s/wanted' % place]

    def by_bare_config(self, shell: str = 'sh') -> List[str]:
        """Like by_shell(), but --zoo-cfg sets only dataDir, as it does for
        containers."""
        for member in self.old.servers:
            Path(member.directory, 'host.cfg').write_text(
                'dataDir=%s\n' % member.data_dir)
        return [word.replace('zoo.cfg', 'host.cfg')
                for word in self.by_shell(shell)]

    def refuses(self, options: List[str], *reasons: str) -> None:
        """Checks that corral migrate finish fails and changes nothing."""
        self.write_pids()
        done = capture([CORRAL, 'migrate', 'finish', self.pages, *AUTH,
                        *options], 1, merge=True, input='')
        for reason in ('nothing was changed', *reasons):
            assert reason in done.stdout, done.stdout
        for member in self.old.servers:
            assert member.mode()
            assert 'myid.corral' not in os.listdir(member.data_dir)

    def check_takeover(self) -> None:
        wait_for(lambda: not any(member.mode() for member in self.old.servers),
                 'ZooKeeper to stop serving')
        keep_going(self.new)

    def finish(self, shell: str = 'sh') -> str:
        self.write_pids()
        done = self.corral('finish', *self.by_shell(shell))
        assert done.returncode == 0, done.stdout
        return done.stdout

    def finish_by_hand(self, *options: str) -> str:
        """Follows the manual instructions of corral migrate finish, but omits
        one step at first."""
        process = subprocess.Popen(
            [CORRAL, 'migrate', 'finish', *AUTH,
             self.pages, '--copies',
             os.path.join(self.old.directory, '{id}', 'data'), *options],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert process.stdin and process.stdout
        said = ''
        while 'press Enter' not in said:
            said += next_line(process, 'the prompt')
        for member in self.old.servers:
            member.stop()
        process.stdin.write('\n')
        process.stdin.flush()
        while 'still contains myid' not in said:
            said += next_line(process, 'what to do by hand')
        for member in self.old.servers:
            myid = os.path.join(member.data_dir, 'myid')
            os.rename(myid, myid + '.corral')
        said += process.communicate('\n', timeout=60)[0]
        assert process.returncode == 0, said
        return said

    def close(self) -> None:
        self.old.close()
        self.new.close()

    def __enter__(self) -> 'Migration':
        return self

    def __exit__(self, kind: Any, value: Any, trace: Any) -> None:
        if kind is not None:
            print(self.new.log_tails())
        self.close()


class Client(Background):
    """A client that owns an ephemeral znode, contends for a lock, watches a
    znode and writes. acked lists the acknowledged writes."""

    # The holder of a ZooKeeper lock also takes the matching local lock, which
    # detects overlapping holders.
    held: Dict[str, threading.Lock] = {}
    turns = 0

    def __init__(self, number: int, hosts: str, lock: str = '/lock') -> None:
        retry = {'max_tries': -1, 'delay': 0.02, 'backoff': 1,
                 'max_delay': 0.1}
        self.number, self.lock = number, lock
        Client.held.setdefault(lock, threading.Lock())
        self.zk = Kazoo(hosts, timeout=SESSION_S, connection_retry=retry,
                        command_retry=dict(retry))
        self.session = self.zk.client_id
        self.acked: List[str] = []
        self.events: List[Any] = []
        self.zk.create('/ephemerals/%d' % number, b'', ephemeral=True)
        self.recipe = self.zk.Lock(lock, str(number))
        super().__init__(self.take_turn)

    def take_turn(self) -> None:
        held = Client.held[self.lock]
        with self.recipe:
            assert held.acquire(blocking=False), 'the lock was held twice'
            Client.turns += 1
            self.write()
            held.release()

    def write(self) -> None:
        """Creates a znode, which may already exist if a reply was lost."""
        path = '/writes/%d-%d' % (self.number, len(self.acked))
        self.zk.retry(self.create, path)
        self.acked.append(path)

    def create(self, path: str) -> None:
        if not self.zk.exists(path):
            self.zk.create(path, path.encode())

    def watch(self) -> None:
        assert self.zk.retry(self.zk.get, '/watched', watch=self.events.append)

    def end(self) -> None:
        self.stop()
        assert self.zk.client_id == self.session, 'another session'


def fill(zk: Any) -> None:
    """Creates the data that exists before the migration."""
    for path in ('/ephemerals', '/writes', '/lock', '/kinds'):
        zk.create(path, b'')
    zk.create('/watched', b'old')
    zk.create('/kinds/null', None)
    zk.create('/kinds/sequence-', b'x' * 5000, sequence=True)
    zk.create('/kinds/deleted', b'')
    zk.delete('/kinds/deleted')
    for version in range(3):
        zk.set('/kinds/null', b'%d' % version)
