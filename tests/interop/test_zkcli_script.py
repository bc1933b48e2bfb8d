#!/usr/bin/env python3
"""zkCli.sh gives the results of ZooKeeper's script, and stores the same data.

ZooKeeper's script runs against ZooKeeper, and Corral's against Corral. Corral
follows ZooKeeper 3.9. To compare with that release instead of Debian's, set
APACHE_JARS to a directory with its jars."""

import base64
import hashlib
import os
import pty
import re
import subprocess
from typing import Any, Dict, Iterator, List

from harness import certificates, named_tests
from harness.checks import equal
from harness.corral_cli import libedit_leaks
from harness.kazoo_client import Kazoo
from harness.processes import end_hard, next_line
from harness.server_process import free_port
from harness.zookeeper_scripts import Installation, installed


def digest(login: str) -> str:
    return login.split(':')[0] + ':' + base64.b64encode(
        hashlib.sha1(login.encode()).digest()).decode()


QUOTING = r'''
create /q
create /q/json {"leader":2,"isr":[2,3]}
create /q/pattern ^\d+\.log$
create /q/color #ff0000
create /q/spaces "two  words"
create /q/single '{"a": "b c"}'
create /q/empty ""
create /q/inner it's
create /q/unmatched "abc
create /q/escapes "a\nb\\c"
create /q/dash -
create /q/unicode żółw€
create "/q/a name" $HOME
create	/q/tabs	 x
   create /q/indented y
set /q "first"second
create /q/negative -1
create /q/negative -- -1
set /q/json {"a":1} ignored
get /q
get /q/json
get /q/empty
get /q/unicode
ls /q
'''
NODES = '''
create /n
create /n data
create /n/a/b
create -e /n/e 1
create /n/e/child
create -s /n/s- 2
create -s /n/
create -es /n/es- 3
create /n/late 4 -s -e
create -c /n/c
create -t 600000 /n/t
create -s -t600000 /n/ts-
create -c -e /n/x
create -t soon /n/x
create -t 0 /n/x
create -t -5 /n/x
create -t 5 -e /n/x
create -t 5 -c /n/x
create -t
create -t -s /n/x
create -z /n/x
create --bogus /n/x
create
create relative
create /n/
create /n//x
create /n/./x
create /n/..
create /n/😀
create ""
create /
get /n
get -s /n/e
get /missing
get
get /n/
get /n/t true
set /n one
set -s /n two
set -v 2 /n three
set -v=2 /n four
set /n five -v -1
set /missing x
set /n
stat /n
stat /missing
stat /n/t true
stat
ls /
ls /n
ls -s /n/c
ls /n/c true
ls /missing
ls
create /n/c/1
create /n/c/1/x
create /n/c/2
ls -R /n
ls -R /missing
getAllChildrenNumber /n
getAllChildrenNumber /missing
getAllChildrenNumber
getEphemerals /n/late
getEphemerals /none
getEphemerals none
sync /n
sync n
sync
delete /n
delete /missing
delete -v 7 /n/c/2
delete -v 0 /n/c/2
delete /n/e 7
delete /zookeeper
delete
create /d
create /d/1
create /d/1/1
create /d/2
deleteall /d/1 -b 1
deleteall -b 0 /d/2
deleteall -b many /d
ls /d
deleteall /d
deleteall /d
deleteall
version extra
bogus /n
'''
ACLS = '''
create /acl x world:anyone:cdrwa,ip:10.0.0.0/8:r
getAcl -s /acl
getAcl /missing
getAcl
create /acl/bad x nonsense
create /acl/bad x nosuch:id:r
create /acl/bad x auth::cdrwa
create /acl/odd x world:anyone:rxw,junk,
create /acl/plain x digest:bob:password:cdrwa,world:anyone:ra
getAcl /acl/plain
create /acl/bob x digest:%s:cdrwa
get /acl/bob
getAcl /acl/bob
set /acl/bob y
ls /acl/bob
create /acl/bob/child
ls -R /acl
deleteall /acl
setAcl -R /acl/odd world:anyone:r
whoami
addauth digest bob:secret
get /acl/bob
create /acl/bob/child x auth::cdrwa
getAcl /acl/bob/child
setAcl -s /acl/bob world:anyone:cdrwa
setAcl -v 0 /acl/bob world:anyone:r
setAcl -v 1 /acl/bob world:anyone:cdrwa,x509:CN=a:r
setAcl -R /acl/bob world:anyone:ra
getAcl /acl/bob/child
setAcl /acl nonsense
setAcl /missing world:anyone:r
setAcl /acl
addauth
''' % digest('bob:secret')
QUOTAS = '''
create /u
create /u/a 12345
create /u/a/b
create /u/c
listquota /u/a
setquota -n 1 /u/a
setquota -b 2 /u/a
setquota -N 2 /u/a
create /u/a/over
setquota -B 1000 /u/a
listquota /u/a
setquota -n 5 /u
setquota -n 5 /u/a/b
setquota -n 5 /missing
setquota -n 0 /u/c
setquota -b -1 /u/c
setquota -n many /u/c
setquota -n 1 -b 1 /u/c
setquota -n 1 /zookeeper/quota/u
setquota -n 1 /
setquota /u/c
setquota -n 1
setquota -b 100 /u/c
delquota -N /u/a
delquota -b /u/a
listquota /u/a
delquota /u/a
delquota /u/a
delquota -n -b /u/c
ls -R /zookeeper/quota
create /v
setquota -n 9 /v
delquota /v
listquota
delquota
'''
WATCHES = '''
create /w
get -w /w
set /w 1
ls -w /w
create /w/a
stat -w /w/b
create /w/b
get -w /w/b
delete /w/b
get -w /w
removewatches /w -c
removewatches /w -d
ls -w /w
removewatches /w -a -l
removewatches /w
removewatches
addWatch /w
set /w/a 1
removewatches /w
addWatch -m persistent /w
set /w/a 2
set /w 2
addWatch -m other /w
addWatch
printwatches
'''
MEMBERSHIP = '''
config
config -c
config -s
reconfig
reconfig -remove 2
addauth digest super:secret
reconfig -add server.2=127.0.0.1:{0}:{1}:OBSERVER;127.0.0.1:{2}
reconfig -v 1234 -remove 2
reconfig -v xyz -remove 2
reconfig -s -remove 2
reconfig -add nonsense
reconfig -remove 1
reconfig -members a -add b
reconfig -members a -file b
reconfig -file members.cfg
reconfig -add
'''
SESSIONS = '''
create -e /session
create /private x digest:%s:r
addauth digest bob:secret
get /private
close
ls /
connect
get /session
get /private
connect HOSTS/chroot
create /inside
connect HOSTS
ls /chroot
printwatches off
printwatches
''' % digest('bob:secret')
HISTORY = '''create /h 1

get /h
get /missing
redo 1
redo 2
redo 99
redo 5
redo
history
sync /
sync /
sync /
history
get /missing
quit
create /h/never
'''
# These options are new in ZooKeeper 3.9. Version 3.8.0 also has a race that
# often hides the failure of deleteall.
ONLY_3_9 = '''
deleteall /zookeeper
deleteall -b 0 /zookeeper/config
create /new abcdefghijklmnopqrstuvwxyz
get -x /new
get -b /new
set -b /new AAH/
get -x /new
addWatch /new
removewatches /new -p
removewatches /new -r
'''

# ---- comparing ----

EVENT = re.compile(r'\nWATCHER::\n|\n(WatchedEvent .*?)( zxid: -?\d+)?\n')
# Banners and log lines. The usage of get and set differs between releases.
BANNER = re.compile(r'^(Connecting to |Welcome to |JLine |SLF4J|corral: |'
                    r'\t?[gs]et (\[|path)).*\n(( -.*\n)+\n)?', re.M)
VARIABLE = re.compile(
    r'(?<=Zxid = 0x)[0-9a-f]+$|(?<=Owner = 0x)[0-9a-f]{2,}$|'
    r'(?<=time = )\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC \d{4}$|'
    r'(?<=^version=)[0-9a-f]+$|^[0-9a-f]+(?= 127.0.0.1)|(?<=127.0.0.1:)[\d:]+|'
    r'(?<=CLI version: ).*|-?\d+(?=\naclVersion = -1)', re.M)


@named_tests.shared
def server(scripts: str) -> Iterator[Installation]:
    with installed(scripts) as home:
        member = 'server.1=127.0.0.1:%d:%d:participant;%s\n' % (
            free_port(), free_port(), home.hosts)
        home.configure('standaloneEnabled=false\nreconfigEnabled=true\n'
                       'initLimit=5\nsyncLimit=5\nextendedTypesEnabled=true\n'
                       'enforceQuota=true\n' + member +
                       'DigestAuthenticationProvider.superDigest=' +
                       digest('super:secret'))
        (home.home / 'data/myid').write_text('1')
        (home.home / 'members.cfg').write_text('# the only server\n' + member)
        equal(home.run('zkServer.sh', 'start').returncode, 0)
        home.wait_serving()
        yield home


def both() -> List[Installation]:
    return [server('zookeeper'), server('packages')]


def results(home: Installation, *words: str,
            lines: str = '') -> Dict[str, Any]:
    """Runs zkCli.sh, and removes what differs between two runs."""
    done = home.run('zkCli.sh', '-server', home.hosts, *words,
                    lines=lines.replace('HOSTS', home.hosts))
    events = [event for event, _ in EVENT.findall(done.stdout)
              if event and 'type:None' not in event]
    out, err = (VARIABLE.sub('N', BANNER.sub('', text)) for text in (
        EVENT.sub('', done.stdout), done.stderr))
    return {'status': done.returncode, 'stdout': out, 'stderr': err,
            'events': events}


def stored(home: Installation) -> Dict[str, Any]:
    tree, paths = {}, ['/']
    with Kazoo(home.hosts, 'super:secret') as client:
        for path in paths:
            data, stat = client.get(path)
            tree[path] = (data, client.get_acls(path)[0], stat.version,
                          stat.aversion)
            paths += [os.path.join(path, name)
                      for name in client.get_children(path)
                      if name != 'config']
    return {path: tree[path] for path in tree if path.count('/') > 2 or
            not (path == '/' or path.startswith('/zookeeper'))}


def compare_trees() -> None:
    theirs, ours = map(stored, both())
    for path in sorted({*theirs, *ours}):
        equal(ours.get(path), theirs.get(path), path)


def compare_lines(script: str) -> None:
    """Compares the output of each command. Commands that print a known line to
    each stream separate the results."""
    commands = script.strip('\n').split('\n')
    lines = ''.join(command + '\nlistquota /-\ndelquota /-\n'
                    for command in commands) + 'quit\n'
    theirs, ours = (results(home, '-waitforconnection', lines=lines)
                    for home in both())
    differences: List[str] = []
    for stream, separator in (('stdout', 'Quota does not exist for /-\n'),
                              ('stderr', 'quota for /- does not exist.\n')):
        parts = [found[stream].split(separator) for found in (theirs, ours)]
        equal([len(part) for part in parts], [len(commands) + 1] * 2, parts)
        differences += ['%s (%s)\n  ZooKeeper: %r\n  Corral:    %r'
                        % (command, stream, expected, result)
                        for command, expected, result in zip(commands, *parts)
                        if expected != result]
    assert not differences, '\n'.join(differences)
    equal(ours, theirs)
    compare_trees()


def test_words_are_split_and_stored_as_in_zookeeper() -> None:
    compare_lines(QUOTING)


def test_the_commands_for_znodes() -> None:
    compare_lines(NODES + 'version' +
                  (ONLY_3_9 if 'APACHE_JARS' in os.environ else ''))


def test_the_commands_for_acls() -> None:
    compare_lines(ACLS)


def test_the_commands_for_quotas() -> None:
    compare_lines(QUOTAS)


def test_the_commands_for_watches() -> None:
    compare_lines(WATCHES)


def test_the_commands_for_the_membership() -> None:
    compare_lines(MEMBERSHIP.format(*(free_port() for _ in range(3))))


def test_the_commands_for_sessions_and_the_history() -> None:
    for lines in ('create /chroot' + SESSIONS, HISTORY,
                  'set -v x / 1\ncreate /never\n'):
        theirs, ours = (results(home, lines=lines) for home in both())
        if 'Exception in thread' in theirs['stderr']:
            theirs['stderr'] = ours['stderr']
        equal(ours, theirs)
    compare_trees()


def test_the_exit_status_of_a_single_command() -> None:
    for words in (['-timeout', '9000', '-r', '-x', 'create', '/one', '"a b"'],
                  ['get', '-w', '/one'], ['get', '/missing'], ['ls'],
                  ['ls', '-z', '/'], ['ls', 'one'], ['bogus'],
                  ['listquota', '/one'], ['setquota', '-n', '0', '/one'],
                  ['create', '-e', '/outlives'], ['delete', '/outlives'],
                  ['-server', '127.0.0.1:%d' % free_port(), 'ls', '/']):
        theirs, ours = (results(home, *words) for home in both())
        equal(ours, theirs, words)
    compare_trees()


# ---- what ZooKeeper's script cannot be compared with ----

def test_the_commands_and_options_of_corral_still_work() -> None:
    ours = server('packages')
    done = results(ours, lines='# a comment\r\ncreate -p /x/y {"a":1}\r\n'
                   'create /x/z "" read\nexists /x/y\nget --json /x/y\n'
                   'get /x/y\nget -b /x/y\nrmr /x\nexists /x\n')
    lines = done['stdout'].splitlines()
    assert lines.pop(2).startswith('{"path":"/x/y"'), done
    equal((lines, done['status']),
          (['/x/y', 'yes', '{"a":1}', 'eyJhIjoxfQ==', 'no'], 3))
    equal(results(ours, 'lock', '/x', '--', 'sh', '-c', 'exit 9')['status'], 9)
    assert '"zookeeper"' in results(ours, '--json', 'ls', '/')['stdout']
    equal(results(ours, '--auth', 'digest:eve:x', 'whoami')['stdout'].count(
        'digest: eve\n'), 1)
    ours.run('zkCli.sh', '-server', ours.hosts, 'deleteall', '/x')


def test_the_short_options_of_corral_can_be_combined() -> None:
    ours = server('packages')
    for words in (['-s' + ours.hosts, '-adigest:eve:x', 'whoami'],
                  ['-qs', ours.hosts, '-a', 'digest:eve:x', 'whoami'],
                  ['-a', 'digest:eve:x', 'whoami', '-server', ours.hosts]):
        done = ours.run('zkCli.sh', *words,
                        env={'CORRAL_SERVERS': '127.0.0.1:%d' % free_port()})
        assert 'eve\n' in done.stdout, done
    equal(results(ours, lines='create -ps /y/z x\ndeleteall /y')['stdout'],
          '/y/z0000000000\n')


def test_zookeeper_shell_takes_the_servers_first() -> None:
    ours = server('packages')
    equal(ours.run('zookeeper-shell').returncode, 1)
    for done in (ours.run('zookeeper-shell', ours.hosts, 'ls', '/zookeeper'),
                 ours.run('zookeeper-shell', ours.hosts + '/zookeeper',
                          lines='ls /')):
        equal((done.returncode, done.stdout), (0, '[config, quota]\n'))


def test_server_lists_have_the_syntax_of_java() -> None:
    for home in both():
        for hosts in ('::ffff:127.0.0.1:%d', '[127.0.0.1]:%d/',
                      ',\t[::ffff:127.0.0.1]:%d\n,'):
            done = home.run('zkCli.sh', '-server', hosts % home.port, 'ls',
                            '/zookeeper')
            assert '[config, quota]' in done.stdout, done
    ours = server('packages')
    done = results(ours, lines='connect ::ffff:127.0.0.1:%d/zookeeper\nls /'
                   % ours.port)
    equal(done['stdout'], '[config, quota]\n')


def test_events_appear_while_the_shell_waits_for_input() -> None:
    ours = server('packages')
    shell = subprocess.Popen(
        [ours.home / 'bin/zkCli.sh', '-server', ours.hosts], bufsize=0,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, **ours.options())
    try:
        assert shell.stdin and shell.stdout
        shell.stdin.write(b'addWatch /awaited\nsync /\n')
        next_line(shell, 'the reply to sync')
        results(ours, lines='create -e /awaited\nquit')
        lines = [next_line(shell, 'the event') for _ in range(4)]
        assert 'type:NodeCreated path:/awaited zxid: ' in str(lines[3]), lines
    finally:
        end_hard(shell)


def test_a_terminal_gets_the_prompt_of_zookeeper() -> None:
    ours = server('packages')
    terminal, device = pty.openpty()
    shell = subprocess.Popen(
        [ours.home / 'bin/zkCli.sh', '-server', ours.hosts], stdin=device,
        stdout=device, stderr=device, **ours.options(
            {'TERM': 'dumb', 'LSAN_OPTIONS': libedit_leaks(ours.home)}))
    os.close(device)
    try:
        for shown, typed in ((b') 0] ', b'ls /zookeeper\n'), (
                b'[config, quota]\r\n', b'get /missing\nquit\n')):
            screen = b''
            while shown not in screen:
                screen += os.read(terminal, 4096)
            os.write(terminal, typed)
        equal(shell.wait(60), 1)
    finally:
        end_hard(shell)
        os.close(terminal)


def test_the_java_settings_for_tls_and_sasl_apply() -> None:
    with installed('packages') as home:
        authority = certificates.Authority(str(home.home))
        store = authority.issue('localhost')
        port, jaas = free_port(), home.home / 'conf/jaas.conf'
        module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
        jaas.write_text('Server { %s user_bob="pw"; };\nClient { %s '
                        'username="bob" password="pw"; };' % (module, module))
        (home.home / 'conf/java.env').write_text(
            'JVMFLAGS=-Djava.security.auth.login.config==file:%s\n' % jaas)
        stores = ['ssl.keyStore.location=' + store,
                  'ssl.trustStore.location=' + authority.file]
        home.configure('\n'.join(['secureClientPort=%d' % port, *stores]))
        equal(home.run('zkServer.sh', 'start').returncode, 0)
        home.wait_serving()
        trust = authority.path('trust.p12')
        certificates.openssl('pkcs12', '-export', '-nokeys', '-out', trust,
                             '-in', authority.file, '-passout', 'pass:trust')
        settings = ['zookeeper.' + line for line in (
            'client.secure=true', stores[0], 'ssl.trustStore.password=trust',
            'ssl.trustStore.location=' + trust)]
        (home.home / 'client.properties').write_text('\n'.join(settings))
        hosts = 'localhost:%d' % port
        for done in (
                home.run('zkCli.sh', '-server', hosts, 'whoami', env={
                    'CLIENT_JVMFLAGS': '-D' + ' -D'.join(settings)}),
                home.run('zkCli.sh', '-server', hosts, '-client-configuration',
                         'client.properties', 'whoami'),
                home.run('zookeeper-shell', hosts, '-zk-tls-config-file',
                         'client.properties', 'whoami', env={'KAFKA_OPTS': (
                             '-Djava.security.auth.login.config=%s' % jaas)})):
            assert 'sasl: bob\n' in done.stdout, done
            assert 'x509: ' in done.stdout, done
        done = home.run('zkCli.sh', '-server', hosts, 'whoami', env={
            'CLIENT_JVMFLAGS': '-Dzookeeper.ssl.crl=true -D' +
            ' -D'.join(settings)})
        assert done.returncode == 2 and 'ssl.crl is' in done.stderr, done
        equal(home.run('zkCli.sh', '-client-configuration', 'missing', 'ls',
                       '/').returncode, 2)


def test_tls_settings_are_read_as_kafka_and_java_read_them() -> None:
    with installed('packages') as home:
        authority = certificates.Authority(str(home.home))
        store, port = authority.issue('localhost'), free_port()
        home.configure('secureClientPort=%d\nssl.keyStore.location=%s\n'
                       'ssl.trustStore.location=%s\n'
                       % (port, store, authority.file))
        equal(home.run('zkServer.sh', 'start').returncode, 0)
        home.wait_serving()
        certificates.openssl('pkcs12', '-export', '-in', store, '-passout',
                             'pass:k y', '-out', authority.path('key.p12'))
        certificates.openssl('pkcs12', '-export', '-nokeys', '-in',
                             authority.file, '-passout', 'pass:t\t\u00e9\\',
                             '-out', authority.path('trust.p12'))
        kafka = ('# A comment does not continue. \\\n'
                 'zookeeper.ssl.client.enable true\n'
                 'zookeeper.ssl.keystore.location = %s\n'
                 'zookeeper.ssl.key\\\r\n   store.password:k \\\n  y\n'
                 'zookeeper.ssl.truststore.password=t\\t\\u00E9\\\\\n'
                 'zookeeper.ssl.truststore.location=%s\n'
                 % (authority.path('key.p12'), authority.path('trust.p12')))
        algorithm = 'zookeeper.ssl.endpoint.identification.algorithm='
        for host, more, accepted in (
                ('localhost', '', True), ('127.0.0.2', '', False),
                ('127.0.0.2', algorithm + 'https', False),
                ('127.0.0.2', algorithm, True)):
            (home.home / 'kafka').write_text(kafka + more)
            done = home.run('zookeeper-shell', '%s:%d' % (host, port),
                            'whoami', '-zk-tls-config-file', 'kafka')
            equal('x509: ' in done.stdout, accepted, done)
        (home.home / 'my password').write_text('k y\n')
        done = home.run(
            'zkCli.sh', '-server', 'localhost:%d' % port, 'whoami', env={
                'JAVA_TOOL_OPTIONS':
                    '-Dzookeeper.client.secure=true '
                    '-Djavax.net.ssl.trustStore=%s '
                    '-Dzookeeper.ssl.keyStore.location=%s '
                    '-Dzookeeper.ssl.keyStore.passwordPath="my password"'
                    % (authority.file, authority.path('key.p12'))})
        assert 'x509: ' in done.stdout, done


if __name__ == '__main__':
    named_tests.main(globals())
