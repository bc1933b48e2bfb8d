#!/usr/bin/env python3
"""Checks who can read and do what under default settings, through every way
into a server. Each deployment runs on its own machine (see machines.py).

The znode /public has the open ACL, and /billing/key belongs to one
application. Each has a current value and a replaced value."""

import contextlib
import re
import shlex
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterator, List, NamedTuple, Sequence

import machines
from harness import SOURCE, apache_server, jvm, named_tests
from harness.checks import equal, wait_for
from harness.processes import end_hard, next_line
from harness.programs import BUILD
from secure_ensemble_page import HOSTS, Site

# The columns are an anonymous user of the server's machine (L), an anonymous
# client on another machine (R), another application on the server's machine
# (O), and an administrator (A).
COLUMNS = 'LROA'


class Row(NamedTuple):
    """The command succeeds if it exits with 0 and prints `proof`. The last
    four fields list the columns for which the command must succeed."""
    command: str
    proof: str
    binary: str
    image: str
    secure: str
    zookeeper: str = ''  # empty if ZooKeeper has no such way in


TABLE = {
    'client port: read an open znode': Row(
        '$corral get /public', 'public-new', 'LROA', 'LROA', 'OA', 'LROA'),
    'client port: write below an open znode': Row(
        '$corral create -s /public/child-', 'child-',
        'LROA', 'LROA', 'OA', 'LROA'),
    'client port: read a private znode': Row(
        '$corral get /billing/key', 'key-new', 'A', 'A', 'A', 'A'),
    'client port: delete a private znode': Row(
        '$corral delete /billing/$column', '', 'A', 'A', 'A', 'A'),
    'client port: list the sessions': Row(
        '$corral sessions', '', 'A', 'A', 'A'),
    'client port: take a backup': Row(
        '$corral backup $(mktemp -d)/backup', '', 'A', 'A', 'A'),

    'admin commands: read the statistics': Row(
        '$curl $http/commands/monitor', 'znode_count',
        'LOA', 'LROA', 'A', 'LROA'),
    'admin commands: list the connections': Row(
        '$curl $http/commands/connections', 'connections',
        'LOA', 'LROA', 'A', 'LROA'),
    'admin commands: close connections': Row(
        '''$curl -d '{"percentage":0}' $http/commands/shed_connections''', '',
        'A', 'A', 'A'),

    '/v1: read an open znode': Row(
        '$curl $http/v1/node/public', 'public-new', 'LOA', 'LOA', 'OA'),
    '/v1: write below an open znode': Row(
        '$curl -X POST $http/v1/node/public/$column', '', 'LOA', 'LOA', 'OA'),
    '/v1: read a private znode': Row(
        '$curl $http/v1/node/billing/key', 'key-new', 'A', 'A', 'A'),
    '/v1: read a replaced value': Row(
        '$curl $http/v1/node/public?at=$past', 'public-old', 'A', 'A', 'A'),
    '/v1: open the console': Row(
        '$curl $http/', '<html', 'LOA', 'LOA', 'OA'),

    'history: list the changes of an open znode': Row(
        '$corral log /public', '/public', 'LROA', 'LROA', 'OA'),
    'history: list the changes of a private znode': Row(
        '$corral log -R /', '/billing/key', 'A', 'A', 'A'),
    'history: read a replaced open value': Row(
        '$corral get /public --at $past', 'public-old', 'A', 'A', 'A'),
    'history: read a replaced private value': Row(
        '$corral get /billing/key --at $past', 'key-old', 'A', 'A', 'A'),

    'feed: receive the open state': Row(
        '$corral subscribe --state --once /', 'public-new',
        'LROA', 'LROA', 'OA'),
    'feed: receive the private state': Row(
        '$corral subscribe --state --once /', 'key-new', 'A', 'A', 'A'),
    'feed: replay a replaced open value': Row(
        '$corral subscribe --state --once --from $past /public', 'public-old',
        'A', 'A', 'A'),

    # The administrator has started corral web and the proxy, with credentials.
    'corral web: read an open znode': Row(
        '$curl $web/v1/node/public', 'public-new', 'LOA', 'LOA', 'A'),
    'corral web: read a private znode': Row(
        '$curl $web/v1/node/billing/key', 'key-new', 'A', 'A', 'A'),
    'proxy: read an open znode': Row(
        '$proxied get /public', 'public-new', 'A', 'A', 'A'),
    'proxy: read a private znode': Row(
        '$proxied get /billing/key', 'key-new', 'A', 'A', 'A'),

    # grep fails if it skips a file, so only its output counts.
    'files: find a private value in the data or the log': Row(
        'grep -rD skip -ls key-new $data /var/log /run/corral* || true', '/',
        'A', 'A', 'A', 'LOA'),
    "files: read the operator's password": Row(
        'cat $data/operator.auth', 'digest:', 'A', 'A', 'A'),
    'files: read an export': Row(
        'cat /var/backups/export', 'key-new', 'A', 'A', 'A'),
    'files: read a backup': Row(
        'grep -rD skip -ls . /var/backups/backup || true', '/', 'A', 'A', 'A'),
    'files: use the operator socket': Row(
        'corral --socket $socket get /billing/key', 'key-new', 'A', 'A', 'A'),
}

NAMES = [*HOSTS, 'binary.example', 'image.example', 'zookeeper.example']
USERS = {'L': 65534, 'R': 65534, 'O': 65533, 'A': 0}
WEB_PORT, PROXY_PORT = 8081, 2182
PRIVATE_ACL = 'digest:billing:secret:cdrwa'

workstation: machines.Workstation = named_tests.UNSET


class Login(NamedTuple):
    """The options with which corral and curl present credentials."""
    corral: str = ''
    curl: str = ''


class Deployment(NamedTuple):
    server: machines.Server
    data: str
    scheme: str
    application: Login
    administrator: Login
    anonymous: Login = Login()

    def administer(self, words: str) -> str:
        return self.server.run('corral -s %s %s %s' % (
            self.server.name, self.administrator.corral, words))


def script_fixture() -> Iterator[None]:
    global workstation
    machines.isolate()
    workstation = machines.Workstation(NAMES)
    yield


def as_user(user: int, command: str) -> str:
    return 'setpriv --reuid %d --regid %d --clear-groups %s' % (
        user, user, command)


@contextlib.contextmanager
def running(server: machines.Server, command: str) -> Iterator[
        'subprocess.Popen[str]']:
    with server.log.open('a') as log:
        process = server.start(command, stdout=subprocess.PIPE, stderr=log)
    try:
        yield process
    except BaseException:
        print(server.read_log()[-3000:])
        raise
    finally:
        end_hard(process)


@contextlib.contextmanager
def machine(name: str, command: str, setup: str) -> Iterator[machines.Server]:
    """Runs a server's command on a new machine, instead of the service."""
    with contextlib.closing(machines.Server(
            NAMES, NAMES.index(name) + 1)) as server:
        server.stop_service()
        server.run('rm -rf /var/lib/corral /run/corral /etc/corral\n' + setup)
        with running(server, command):
            wait_for(lambda: 'Mode:' in server.run(
                'corral -t 1s 4lw srvr', status=None) and 'ruok' in server.run(
                'curl -s localhost:8080/commands/ruok', status=None),
                'the server', 60)
            yield server


def with_passwords(server: machines.Server, data: str,
                   password: str) -> Deployment:
    server.run("corral create /billing '' " + PRIVATE_ACL)
    return Deployment(
        server, data, 'http', Login('--auth digest:shop:x', '-u shop:x'),
        Login('--auth digest:' + password, '-u ' + password))


def with_operator(server: machines.Server, data: str) -> Deployment:
    credentials = server.path(data + '/operator.auth').read_text().strip()
    return with_passwords(server, data, credentials.removeprefix('digest:'))


def fill(deployment: Deployment, private_acl: str) -> str:
    """Writes the znodes. Returns a zxid at which both have the old values."""
    deployment.administer('create /public public-old')
    for name in 'key', *COLUMNS:
        deployment.administer('create /billing/%s key-old %s' % (
            name, private_acl))
    past, = re.findall(r'(?i)mzxid\W+(0x\w+)',
                       deployment.administer('stat /billing/key'))
    deployment.administer('set /public public-new')
    deployment.administer('set /billing/key key-new')
    return str(past)


def succeeds(deployment: Deployment, field: str, column: str, row: Row,
             past: str) -> bool:
    login = {'O': deployment.application,
             'A': deployment.administrator}.get(column, deployment.anonymous)
    name = deployment.server.name
    host = name if column == 'R' else '127.0.0.1'
    # An unreachable port is retried until the timeout, so keep it short
    # unless the command must succeed.
    timeout = '30s' if column in getattr(row, field) else '5s'
    corral = 'corral -t %s -s %%s' % timeout
    variables = {
        'corral': corral % name + ' ' + login.corral,
        'proxied': corral % '%s:%d' % (host, PROXY_PORT),
        'curl': 'curl -fsSk -m 30 ' + login.curl,
        'http': '%s://%s:8080' % (deployment.scheme, host),
        'web': 'http://%s:%d' % (host, WEB_PORT),
        'socket': re.findall(r'event=operator_socket path=(\S+)',
                             deployment.server.read_log())[-1],
        'data': deployment.data, 'column': column, 'past': past}
    script = '%s; (%s) 2>/dev/null && echo succeeded' % (
        shlex.join(['export', *map('='.join, variables.items())]), row.command)
    output = (workstation if column == 'R' else deployment.server).run(
        as_user(USERS[column], 'sh -c "$0"'), script, status=None)
    return output.endswith('succeeded\n') and row.proof in output


def check(deployment: Deployment, field: str, names: Sequence[str],
          past: str) -> None:
    """Fails with the rows whose columns differ from the table's field."""
    def allowed(name: str) -> str:
        return ''.join(column for column in COLUMNS if succeeds(
            deployment, field, column, TABLE[name], past))

    with ThreadPoolExecutor(8) as pool:
        found = list(pool.map(allowed, names))
    equal({name: columns for name, columns in zip(names, found)
           if columns != getattr(TABLE[name], field)}, {})


def check_corral(deployment: Deployment, field: str, private_acl: str) -> None:
    past = fill(deployment, private_acl)
    deployment.administer('export / /var/backups/export')
    deployment.administer('backup /var/backups/backup')
    server = deployment.server
    # Without TLS, the proxy sends the operator's password only to localhost.
    corral = 'corral -s %s %s ' % (
        'localhost' if deployment.scheme == 'http' else server.name,
        deployment.administrator.corral)
    with running(server, corral + 'web --listen %d' % WEB_PORT) as web, \
            running(server, corral + 'proxy --user root --listen %d'
                    % PROXY_PORT):
        next_line(web, 'corral web')
        server.run('corral -t 30s -s 127.0.0.1:%d whoami' % PROXY_PORT)
        check(deployment, field, list(TABLE), past)


def zoo_cfg(*lines: str) -> str:
    """Returns commands that prepare a server for the user with the ID 1000."""
    return '''install -d -o 1000 /var/lib/server
        printf '%%s\\n' dataDir=/var/lib/server/data clientPort=2181 %s \\
            >/var/lib/server/zoo.cfg''' % shlex.join(lines)


def test_the_binary() -> None:
    with machine('binary.example', as_user(
            1000, 'corrald /var/lib/server/zoo.cfg'), zoo_cfg()) as server:
        check_corral(with_operator(server, '/var/lib/server/data'), 'binary',
                     PRIVATE_ACL)


def image_variables() -> List[str]:
    """Returns the Dockerfile's variables, with the paths below /var/lib."""
    variables, = re.findall(r'^ENV ((?:.*\\\n)*.*)',
                            Path(SOURCE, 'Dockerfile').read_text(), re.M)
    return variables.replace('\\\n', '').replace('=/', '=/var/lib/').split()


def test_the_image() -> None:
    shutil.copy(Path(BUILD, 'corral-container'), machines.SHARED / 'bin')
    with machine('image.example',
                 shlex.join(['env', *image_variables(), 'corral-container']),
                 'cd /var/lib; install -d -o 1000 conf logs data datalog'
                 ) as server:
        check_corral(with_operator(server, '/var/lib/data'), 'image',
                     PRIVATE_ACL)


def certificate(directory: Path) -> Login:
    return Login('--tls-dir %s' % directory,
                 '--cert %s/tls-combined.pem' % directory)


def test_the_secure_guide() -> None:
    servers = [machines.Server(NAMES, number) for number in (1, 2, 3)]
    with Site(workstation, servers).running() as site:
        servers[0].run('cp -r $0 /var/lib/shop; chown -R $1 /var/lib/shop',
                       str(site.files / 'clients/shop'), str(USERS['O']))
        del workstation.env['CORRAL_SERVERS']
        # The guide relies on the subtree ACL, so the znodes have the open ACL.
        check_corral(Deployment(
            servers[0], '/var/lib/corral', 'https',
            certificate(Path('/var/lib/shop')),
            certificate(site.files / 'clients/admin'),
            Login('--tls-insecure')), 'secure', 'open')


def test_corral_exposes_no_more_than_zookeeper() -> None:
    """ZooKeeper has no administrator by default, so the owner of the private
    znodes takes that column."""
    apache_server.require()
    shared = [name for name, row in TABLE.items() if row.zookeeper]
    with machine('zookeeper.example', as_user(1000, shlex.join([
            *jvm.command(), '-cp', apache_server.class_path(),
            'org.apache.zookeeper.server.quorum.QuorumPeerMain',
            '/var/lib/server/zoo.cfg'])), zoo_cfg()) as server:
        deployment = with_passwords(server, '/var/lib/server/data',
                                    'billing:secret')
        check(deployment, 'zookeeper', shared, fill(deployment, PRIVATE_ACL))
    for name in shared:
        row = TABLE[name]
        allowed = set(row.binary + row.image + row.secure)
        assert allowed <= set(row.zookeeper), name


if __name__ == '__main__':
    named_tests.main(globals())
