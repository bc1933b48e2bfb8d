#!/usr/bin/env python3
"""Checks that the container applies Java properties as ZooKeeper's scripts do:
from variables, java.env and zookeeper-env.sh, with and without a zoo.cfg."""

import atexit
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Dict, Optional, Tuple

from harness import apache_server, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.processes import capture
from harness.programs import BUILD, CORRALD

CONTAINER = os.path.join(BUILD, 'corral-container')
DIGEST = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
USERS = 'Server { %s user_app="secret"; };\n' % DIGEST
JAAS = 'java.security.auth.login.config'
REQUIRE = 'sessionRequireClientSASLAuth'
QUORUM_AUTH = ('quorum.auth.enableSasl=true\n'
               'quorum.auth.learnerRequireSasl=true\n'
               'quorum.auth.serverRequireSasl=true\n')
NO_AUTH, SESSION_CLOSED_REQUIRE_SASL = -102, -124

top = tempfile.mkdtemp()
os.chmod(top, 0o755)
atexit.register(shutil.rmtree, top)


class Container:
    """The directories and variables of a container for the official image.
    config contains extra lines for a mounted zoo.cfg, or is None."""

    def __init__(self, config: Optional[str] = '', **variables: str) -> None:
        self.directory = Path(tempfile.mkdtemp(dir=top))
        self.directory.chmod(0o755)
        self.conf = self.directory / 'conf'
        self.conf.mkdir()
        data = str(self.directory / 'data')
        self.variables = dict(
            PATH=os.environ['PATH'], ZOOCFGDIR='/conf', ZOO_DATA_DIR=data,
            ZOO_CONF_DIR=str(self.conf), ZOO_DATA_LOG_DIR=data, **variables)
        self.write('users.conf', USERS)
        if config is not None:
            self.write('zoo.cfg',
                       'dataDir=%s\nclientPort=2181\n%s' % (data, config))

    def write(self, name: str, text: str) -> 'Container':
        (self.conf / name).write_bytes(text.encode())
        (self.conf / name).chmod(0o644)
        return self

    def run(self, *command: str,
            status: int = 0) -> 'subprocess.CompletedProcess[str]':
        return capture([CONTAINER, *command], status, env=self.variables)

    def check(self, status: int = 0) -> Tuple[Dict[str, str], str]:
        """Returns the server's effective settings and all messages."""
        done = self.run(CORRALD, '--check-config', str(self.conf / 'zoo.cfg'),
                        status=status)
        pairs = (line.partition('=') for line in done.stdout.splitlines())
        return {key: value for key, _, value in pairs}, done.stderr

    def __getitem__(self, key: str) -> str:
        return self.check()[0][key]

    def refusal(self) -> str:
        return self.check(status=1)[1]


def require_root() -> None:
    if os.geteuid() != 0:
        raise named_tests.Skip('only root can switch users')


def test_every_source_applies_with_and_without_a_mounted_zoo_cfg() -> None:
    for config in ('', None):
        for source in ('JVMFLAGS', 'SERVER_JVMFLAGS', 'KAFKA_OPTS',
                       'KAFKA_JMX_OPTS', 'EXTRA_ARGS', 'JAVA_TOOL_OPTIONS',
                       'JDK_JAVA_OPTIONS', '_JAVA_OPTIONS', 'JVMFLAGS_FILE',
                       'java.env', 'zookeeper-env.sh'):
            container = Container(config)
            users = str(container.conf / 'users.conf')
            flags = '-Xmx1g -D%s=%s -Dzookeeper.%s=true' % (
                JAAS, users, REQUIRE)
            if '.' in source:
                container.write(source, 'SERVER_JVMFLAGS="%s"\n' % flags)
            elif source.endswith('_FILE'):
                container.write('flags', flags)
                container.variables[source] = str(container.conf / 'flags')
            else:
                container.variables[source] = flags
            found = container.check()[0]
            equal((source, found[REQUIRE], found[JAAS]),
                  (source, 'true', users))


def test_a_server_on_a_host_rejects_anonymous_clients() -> None:
    container = Container().write('java.env', (
        'SERVER_JVMFLAGS="-D%s==$ZOOCFGDIR/users.conf -Dzookeeper.%s=true"\n'
        % (JAAS, REQUIRE)))
    with Ensemble(servers=1) as ensemble:
        server = ensemble.servers[0]
        server.prefix = ['env', 'CORRAL_ON_HOST=yes',
                         'ZOOCFGDIR=%s' % container.conf, CONTAINER]
        ensemble.start().wait_serving()
        with zkwire.open_session(server.address) as conn:
            equal(conn.ask('getData', path='/').err,
                  SESSION_CLOSED_REQUIRE_SASL)


def test_nothing_is_written_on_a_host() -> None:
    container = Container(CORRAL_ON_HOST='yes',
                          KAFKA_OPTS='-Djute.maxbuffer=5000')
    container.variables['ZOOCFGDIR'] = str(container.conf)
    container.write('java.env', 'JVMFLAGS=-Dzookeeper.maxCnxns=7\n')

    def state() -> object:
        return [(path, path.stat().st_uid, path.stat().st_mtime_ns)
                for path in sorted(container.directory.rglob('*'))]

    before = state()
    found = container.check()[0]
    equal((found['maxCnxns'], found['jute.maxbuffer']), ('7', '1048575'))
    equal(state(), before)


def test_the_environment_file_of_debian_applies_only_on_a_host() -> None:
    container = Container().write('environment', (
        'JAVA_OPTS=-Dzookeeper.maxCnxns=7\nJVMFLAGS=-Djute.maxbuffer=5000\n'))
    container.variables['ZOOCFGDIR'] = str(container.conf)
    equal(container['maxCnxns'], '0')
    container.variables['CORRAL_ON_HOST'] = 'yes'
    found = container.check()[0]
    equal((found['maxCnxns'], found['jute.maxbuffer']), ('7', '5000'))


def test_precedence_is_that_of_zookeeper() -> None:
    def flag(number: int) -> str:
        return '-Dzookeeper.maxCnxns=%d' % number

    for config in ('', None):
        container = Container(config, JAVA_TOOL_OPTIONS='"%s"' % flag(1))
        equal(container['maxCnxns'], '1')
        container.variables['SERVER_JVMFLAGS'] = flag(9) + ' ' + flag(2)
        equal(container['maxCnxns'], '2')
        # ZooKeeper does not read the property without the prefix.
        container.variables['JVMFLAGS'] = flag(3) + ' -DmaxCnxns=9'
        equal(container['maxCnxns'], '3')
        container.write('zookeeper-env.sh', 'JVMFLAGS+=" %s"\n' % flag(4))
        equal(container['maxCnxns'], '4')
        container.write('java.env', 'JVMFLAGS="%s $JVMFLAGS"\n' % flag(9))
        equal(container['maxCnxns'], '4')
        container.write('java.env', 'JVMFLAGS="$JVMFLAGS %s"\n' % flag(5))
        equal(container['maxCnxns'], '5')
        container.variables['_JAVA_OPTIONS'] = flag(6)
        equal(container['maxCnxns'], '6')
    found, messages = Container('maxCnxns=8\n', JVMFLAGS=flag(1)).check()
    equal(found['maxCnxns'], '8')
    assert 'overrides the Java property maxCnxns' in messages, messages
    # ZooKeeper ignores a line that has the prefix.
    container = Container('zookeeper.maxCnxns=8\n', JVMFLAGS=flag(1))
    equal(container['maxCnxns'], '1')


def test_a_property_that_removes_a_protection_only_warns() -> None:
    for line in ('skipACL=yes', 'forceSync=no', 'ssl.clientAuth=none',
                 'allowSaslFailedClients=true', 'enforceQuota=false',
                 'ssl.quorum.hostnameVerification=false', 'superUser=bob',
                 'ssl.allowReverseDnsLookup=true'):
        flag = '-Dzookeeper.' + line
        for container in (
                Container(JVMFLAGS=flag),
                Container(None).write('java.env', 'JVMFLAGS=' + flag)):
            found, messages = container.check()
            assert 'add the line %s to zoo.cfg' % line in messages, messages
            key, _, value = line.partition('=')
            assert found.get(key) != value and 'superUser.1' not in found
    digest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='
    messages = Container(JVMFLAGS='-Dzookeeper.DigestAuthenticationProvider.'
                         'superDigest=' + digest).check()[1]
    assert 'superDigest=VALUE' in messages and digest not in messages, messages


def test_variables_of_a_generated_zoo_cfg_can_remove_a_protection() -> None:
    container = Container(None, JVMFLAGS='-Dzookeeper.skipACL=yes')
    found, messages = container.check()
    equal((found['skipACL'], 'ignored' in messages), ('yes', False))
    # ZooKeeper would not see the property.
    equal(container.write('java.env', 'JVMFLAGS=-Xmx1g\n')['skipACL'], 'no')
    container = Container(None, JVMFLAGS='-Dzookeeper.audit.enable=true')
    container.write('java.env', 'JVMFLAGS=-Dzookeeper.audit.enable=false\n')
    equal(container['audit.enable'], 'true')


def test_a_property_can_restrict_but_not_expose_the_http_port() -> None:
    flag = 'JVMFLAGS=-Dzookeeper.admin.serverAddress='
    container = Container(None).write('java.env', flag + '127.0.0.1')
    equal(container['admin.serverAddress'], '127.0.0.1')
    found = Container().write('java.env', flag + '0.0.0.0').check()[0]
    assert 'admin.serverAddress' not in found


def test_a_protection_that_cannot_be_applied_prevents_startup() -> None:
    for flag, name in (
            ('-Dzookeeper.ssl.ocsp=true', 'ssl.ocsp'),
            ('-Dzookeeper.authProvider.1=com.example.Own', 'authProvider.1'),
            ('-Dzookeeper.audit.enable=on', 'audit.enable'),
            ('-Dzookeeper.audit.enable', 'audit.enable'),
            ('-Dzookeeper.%s=true' % REQUIRE, JAAS),
            ('-Dzookeeper.sessionRequireClientSaslAuth=true', REQUIRE),
            ('-Dzookeeper.ssl.laterFeature=strict', 'ssl.laterFeature'),
            ('-Djdk.tls.server.protocols=TLSv1.3', 'jdk.tls.server.protocols'),
            ('-Dcom.sun.net.ssl.checkRevocation=true', 'checkRevocation'),
            ('@/conf/options', '@/conf/options')):
        for config in ('', None):
            message = Container(config, JVMFLAGS=flag).refusal()
            assert name in message, message
    assert 'JVMFLAGS_FILE' in Container(JVMFLAGS_FILE=top + '/no').refusal()
    container = Container('dataLogDir=%s/no\n' % top,
                          ZOO_DATADIR_AUTOCREATE_DISABLE='1')
    assert 'datadir.autocreate' in container.refusal()


# Java starts with each of these values.
VALID_OPTIONS = (
    '-server -Xms64m -Xmx1G -Xmn8192k -Xss1048576 -mx0x40000000 -Xint',
    '-XX:+UseG1GC -XX:-UsePerfData -XX:MaxRAMPercentage=75.0 -XX:ErrorFile=',
    '-Xlog:gc*:stdout:time,tags -verbose:gc -Xshare:auto -ea -da:org.x...',
    '-cp /a:/b --add-opens java.base/java.lang=ALL-UNNAMED --enable-preview',
    '--add-exports=java.base/sun.nio.ch=ALL-UNNAMED -Xbootclasspath/a:/x',
    '-Dflag -Dname=caf\u00e9 -Da[0]=1 -Dbookkeeper.tls.enabled=true',
    '-Djava.security.egd=file:/dev/./urandom -Dzookeeper.root.logger=INFO',
    '-Djava.security.auth.debug=x -Dcom.sun.management.jmxremote.ssl=false')
PROPERTY = 'Dzookeeper.%s=true' % REQUIRE
# Java rejects each of these values.
INVALID_OPTIONS = (
    '-Xmx1g-' + PROPERTY, '\u2013' + PROPERTY, '-Xmx1g\u00a0-' + PROPERTY,
    PROPERTY, '--' + PROPERTY, '-' + PROPERTY.lower(), '-D ' + PROPERTY[1:],
    '-ea "-%s"' % PROPERTY, '-XX:+UseG1GC-Djute.maxbuffer=5000', '-Xmx',
    '-Xmx1gb', '-XX:MaxGCPauseMillis=20-Xmx1g', '-XX:UseG1GC', '-sever',
    '-Xmx1g \\', '--add-opens -Xmx1g', '-Dname=two words')


def test_an_option_that_java_rejects_prevents_startup() -> None:
    for flags in VALID_OPTIONS:
        Container(SERVER_JVMFLAGS=flags).check()
    Container(EXTRA_ARGS='-name zookeeper -loggc', JAVA_TOOL_OPTIONS=(
        "-XX:OnOutOfMemoryError='kill -9 %p' -Xtune:virtualized -Xmso1m"
    )).check()
    for flags in INVALID_OPTIONS:
        message = Container(SERVER_JVMFLAGS=flags).refusal()
        assert 'SERVER_JVMFLAGS: ' in message, message
    assert 'no closing quote' in Container(_JAVA_OPTIONS='-Da="b').refusal()
    assert 'horse' not in Container(
        JVMFLAGS='-Dzookeeper.ssl.keyStore.password=a horse horse').refusal()


def test_java_agrees_on_which_options_are_valid() -> None:
    if not shutil.which('java'):
        raise named_tests.Skip('Java is not installed')
    for flags in VALID_OPTIONS + INVALID_OPTIONS:
        done = capture(['java', *flags.split(' '), '-version'], cwd=top)
        equal(done.returncode == 0, flags in VALID_OPTIONS, done)


def test_a_garbled_security_property_prevents_startup() -> None:
    """Java accepts these options, and ZooKeeper runs without the property."""
    for flags in ('-Dname=value-' + PROPERTY, '-D-' + PROPERTY,
                  '-Xloggc:gc.log\u00a0-D%s=jaas.conf' % JAAS,
                  '-Dzookeper.%s=true' % REQUIRE,
                  '-DZooKeeper.%s=true' % REQUIRE,
                  '-Dzookeeper_%s=true' % REQUIRE,
                  '-D"zookeeper.%s=true"' % REQUIRE,
                  '-Dzookeeper.%s:true' % REQUIRE,
                  '-Dzookeeper.%s\u200b=true' % REQUIRE,
                  '-Djava.security.auth.login.conf=jaas.conf'):
        for source in 'JVMFLAGS', 'EXTRA_ARGS':
            message = Container(None, **{source: flags}).refusal()
            assert 'mistyped security property' in message, message


def test_other_properties_without_effect_only_warn() -> None:
    flags = ('-Dzookeeper.dataLogDir=%s/elsewhere -Dzookeeper.tickTime=5 '
             '-DlogLevel=TRACE -Dzookeeper.snapCount=many '
             '-Dzookeeper.skipACL=true -Dzookeeper.admin.serverPort=none '
             '-Dzookeeper.log.dir=/logs -Dzookeeper.skipAcl=yes' % top)
    for config in ('', None):
        container = Container(config)
        expected = container.check()[0]
        container.write('java.env', 'JVMFLAGS="%s"\n' % flags)
        found, messages = container.check()
        equal(found, expected)
        for name in ('dataLogDir', 'tickTime', 'logLevel', 'snapCount',
                     'skipACL', 'admin.serverPort'):
            assert name in messages, messages
        assert ('-Dzookeeper.log.dir, -Dzookeeper.skipAcl'
                in container.run('--check').stderr)
        equal(Container(config, JVMFLAGS='-Djute.maxbuffer=0x40000000')
              ['jute.maxbuffer'], '67108864')
    assert not os.path.exists(top + '/elsewhere')


def test_a_typical_configuration_for_clickhouse_works() -> None:
    container = Container(
        'initLimit=300\nsyncLimit=10\nmaxTimeToWaitForEpoch=2000\n'
        'maxSessionTimeout=60000000\npreAllocSize=131072\nleaderServes=yes\n'
        'standaloneEnabled=false\nskipACL=true\n'
        'fastleader.maxNotificationInterval=10000\ngroup.1=1:2:3\n' + ''.join(
            'server.%d=127.0.0.%d:2888:3888\nweight.%d=%d\n' % (n, n, n, votes)
            for n, votes in ((1, 10), (2, 1), (3, 1))))
    container.write('java.env', 'JVMFLAGS="-Xmx4G -XX:+AlwaysPreTouch '
                    '-Djute.maxbuffer=8388608 -XX:MaxGCPauseMillis=50"\n')
    found = container.check()[0]
    equal((found['jute.maxbuffer'], found['skipACL']), ('8388608', 'no'))


def test_a_jaas_file_for_clients_does_not_prevent_startup() -> None:
    container = Container().write(
        'client.conf', 'Client { %s username="a" password="b"; };\n' % DIGEST)
    container.variables['JVMFLAGS'] = '-D%s=%s/client.conf' % (
        JAAS, container.conf)
    assert 'no section Server' in container.check()[1]
    container.variables['JVMFLAGS'] += ' -Dzookeeper.%s=true' % REQUIRE
    assert 'section Server is missing' in container.refusal()


def test_the_kerberos_configuration_is_passed_on() -> None:
    container = Container(JVMFLAGS='-Djava.security.krb5.conf=/conf/krb5.conf')
    equal(container.run('printenv', 'KRB5_CONFIG').stdout, '/conf/krb5.conf\n')


def test_the_files_can_contain_any_shell_code() -> None:
    for text in (
            'JVMFLAGS="-Xms128M \\\n  -Dzookeeper.maxCnxns=$((3 + 4))"',
            'set -eux\nulimit -n 99999999\nexport LC_ALL=xx_XX.UTF-8\n'
            'echo hello\nif [ -d "$ZOOCFGDIR" ]; then\n'
            '  declare JVMFLAGS=-Dzookeeper.maxCnxns=`echo 7`\nfi\nreturn\n',
            '. "$(dirname "${BASH_SOURCE[0]}")/more.sh"\n',
            '\ufeffJVMFLAGS="-Xmx1g \\\r\n-Dzookeeper.maxCnxns=7"\r\n\r\n'):
        container = Container().write('java.env', text)
        container.write('more.sh', 'JVMFLAGS=-Dzookeeper.maxCnxns=7\n')
        equal(container['maxCnxns'], '7')


def test_a_failure_in_a_file_prevents_startup() -> None:
    for text, cause in (('JVMFLAGS="-Dx\n', 'java.env: line'),
                        ('JVMFLAGS=$(no-such-command)\n', 'no-such-command'),
                        ('JVMFLAGS=$(cat /no/flags)\n', '/no/flags'),
                        ('. /no/more.sh\n', '/no/more.sh'),
                        ('exit 0\n', 'exited early')):
        message = Container().write('java.env', text).refusal()
        assert 'cannot evaluate' in message and cause in message, message


def test_a_file_in_utf16_prevents_startup() -> None:
    container = Container()
    (container.conf / 'java.env').write_text('JVMFLAGS=-Dx\n', 'utf-16')
    assert 'iconv -f UTF-16' in container.refusal()


def test_zoocfgdir_and_zoocfg_select_the_files() -> None:
    container = Container(None)
    other = Container(None).write('zookeeper-env.sh', 'ZOOCFG=own.cfg\n')
    other.write('own.cfg', 'noSuchKey=1\n')
    container.variables['ZOOCFGDIR'] = str(other.conf)
    container.run('true')
    assert not (container.conf / 'zoo.cfg').exists()


def test_the_files_never_run_as_root() -> None:
    require_root()
    for container, uid in ((Container(), '1000'),
                           (Container(CORRAL_ON_HOST='yes'), '65534')):
        container.variables['ZOOCFGDIR'] = str(container.conf)
        container.write('java.env', 'JVMFLAGS="-Dzookeeper.maxCnxns=$EUID '
                        '-Dzookeeper.electionPortBindRetry=$(id -G)"\n')
        (container.conf / 'java.env').chmod(0o600)
        found = container.check()[0]
        equal((found['maxCnxns'], found['electionPortBindRetry']), (uid, uid))
    done = capture(['setpriv', '--bounding-set=-setuid', CONTAINER, 'true'], 1,
                   env=container.variables)
    assert 'cannot give up root' in done.stderr, done.stderr


def test_a_file_test_that_only_root_would_pass_prevents_startup() -> None:
    require_root()
    container = Container(CORRAL_ON_HOST='yes')
    container.variables['ZOOCFGDIR'] = str(container.conf)
    container.conf.chmod(0o700)
    flags = 'JVMFLAGS=-D%s=$ZOOCFGDIR/users.conf\n' % JAAS
    assert container.write('java.env', flags)[JAAS].endswith('/users.conf')
    container.write('java.env', '[ -f $ZOOCFGDIR/users.conf ] && ' + flags)
    assert 'no access to the directory' in container.refusal()
    container.conf.chmod(0o755)
    assert container[JAAS].endswith('/users.conf')


def test_a_link_does_not_reveal_a_file_of_root() -> None:
    require_root()
    container = Container().write('private', 'confidential\n')
    (container.conf / 'private').chmod(0o600)
    (container.conf / 'java.env').symlink_to('private')
    message = container.refusal()
    assert 'Permission denied' in message and 'confidential' not in message


def assert_enforces_acls(address: Tuple[str, int]) -> None:
    with zkwire.open_session(address) as conn:
        conn.must('create', path='/private', data=b'',
                  acl=[(2, 'world', 'anyone')])
        equal(conn.ask('getData', path='/private').err, NO_AUTH)


def test_skip_acl_true_enforces_acls() -> None:
    with CorralServer('skipACL=true\n') as server:
        assert_enforces_acls(server.address)
        server.wait_log('is not recognized; using no')


def test_zookeeper_ignores_skip_acl_true_and_prefers_zoo_cfg() -> None:
    if not apache_server.available():
        raise named_tests.Skip('ZooKeeper is not installed')
    with apache_server.ApacheServer(properties=['zookeeper.skipACL=yes'],
                                    config=['skipACL=true']) as server:
        assert_enforces_acls(server.address)


def quorum_sections(own: str, *others: str) -> str:
    users = ' '.join('user_%s="%s"' % (name, name) for name in others)
    return ('QuorumLearner { %s username="%s" password="%s"; };\n'
            'QuorumServer { %s %s; };\n' % (DIGEST, own, own, DIGEST, users))


def test_quorum_passwords_become_the_same_secret_on_all_servers() -> None:
    """Each server has its own password and lists only those of the others.
    There are more passwords than a server can have secrets."""
    names = ['a', 'b', 'c', 'd', 'e']
    files = Container()
    with Ensemble(servers=3, config=QUORUM_AUTH) as ensemble:
        for server, own in zip(ensemble.servers, names):
            files.write(own, quorum_sections(
                own, *(name for name in names if name != own)))
            server.config += '%s=%s/%s\n' % (JAAS, files.conf, own)
        ensemble.start().wait_serving()
        for server in ensemble.servers:
            wait_for(lambda: 'quorum_secret_shared\t1' in server.word('hlth'),
                     'the servers to prove the secret')
        stranger = ensemble.followers()[0]
        stranger.stop()
        files.write(names[stranger.id - 1], quorum_sections('x', 'y'))
        stranger.start().wait_log('different shared secrets')
        equal(stranger.mode(), None)


def test_quorum_authentication_that_cannot_be_mapped_is_refused() -> None:
    kerberos = ('%s { com.sun.security.auth.module.Krb5LoginModule required '
                'useKeyTab=true principal="zk/a"; };\n')
    for text, cause in (
            (kerberos % 'QuorumServer' + kerberos % 'QuorumLearner',
             'Kerberos between servers'),
            (USERS, 'requires a section QuorumServer'),
            (quorum_sections('', 'b'), 'requires a section QuorumLearner')):
        container = Container(QUORUM_AUTH).write('jaas.conf', text)
        container.variables['JVMFLAGS'] = '-D%s=%s/jaas.conf' % (
            JAAS, container.conf)
        assert cause in container.refusal()


if __name__ == '__main__':
    named_tests.main(globals())
