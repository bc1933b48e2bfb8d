#!/usr/bin/env python3
"""Tests ZooKeeper's reconfig through the C client: incremental changes,
complete member lists, the removal of the server to which the client is
connected, and the rejection of unauthorized clients.

    test_reconfig.py [--upstream DIRECTORY]

--upstream runs Apache's TestReconfigServer instead, with corrald in place of
the ZooKeeper servers. DIRECTORY must contain that test, as
zookeeper-client-c/tests in ZooKeeper's source does, and libcppunit-dev must be
installed.

The exit status is 77 if the compiler or a requirement of --upstream is
missing."""

import os
import subprocess
import sys
from pathlib import Path
from typing import List, Tuple

from harness import SOURCE, dropin, named_tests
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member
from harness.fenced import SUPER_CONFIG
from harness.processes import next_line
from harness.programs import CORRALD

sys.path.insert(0, os.path.join(SOURCE, 'tests', 'bench'))
import names  # noqa: E402

OK, NO_AUTH = 0, -102
RECONFIG = 'reconfigEnabled=true\n'


class Client:
    """Runs the program tests/client/reconfig.c."""

    def __init__(self, program: dropin.Program, servers: List[Member]) -> None:
        self.process = subprocess.Popen(
            [program.path, ','.join(m.hosts for m in servers)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            env=dropin.environment('ours'))

    def ask(self, *words: str) -> Tuple[int, List[str]]:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(' '.join(words) + '\n')
        self.process.stdin.flush()
        code, *answer = next_line(self.process, words[0]).split()
        return int(code), answer

    def ok(self, *words: str) -> List[str]:
        code, answer = self.ask(*words)
        assert code == OK, (words, code)
        return answer

    def __enter__(self) -> 'Client':
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if kind is None:
            self.process.communicate(timeout=60)
            assert self.process.returncode == 0, self.process
        self.process.kill()
        self.process.wait()


def lines(servers: List[Member]) -> List[str]:
    return ['server.%d=%s:%d:%d:participant;%s:%d' % (
        m.id, m.host, m.quorum_port, m.election_port, m.host, m.port)
        for m in servers]


class Listed(Ensemble):
    """Includes the client ports in the server lines, so that the configuration
    shows them."""

    def server_lines(self) -> str:
        return ''.join(line + '\n' for line in lines(self.servers))


def check(config: List[str], servers: List[Member]) -> int:
    """Checks that the configuration lists exactly these servers, and returns
    its version."""
    assert config[:-1] == lines(servers), (config, lines(servers))
    return int(config[-1].partition('version=')[2], 16)


def leave_and_return(client: Client, e: Ensemble) -> None:
    """Removes and adds a follower, first incrementally and then with a
    complete member list."""
    gone = e.followers()[0]
    rest = [m for m in e.servers if m is not gone]
    version = check(client.ok('config'), e.servers)
    for out, back in (
            (['-', str(gone.id), '-'], [lines([gone])[0], '-', '-']),
            (['-', '-', ','.join(lines(rest))],
             ['-', '-', ','.join(lines(e.servers))])):
        without = check(client.ok('reconfig', *out), rest)
        assert without > version
        version = check(client.ok('reconfig', *back), e.servers)
        assert version > without
        wait_for(lambda: gone.mode() == 'follower', 'it to follow again')


def test_the_c_client_removes_and_adds_servers() -> None:
    with dropin.Program(['reconfig.c'], dropin.OUR_HEADERS,
                        link='ours') as program, \
            Listed(servers=3, config=RECONFIG + SUPER_CONFIG).running() as e:
        with Client(program, [e.leader()]) as client:
            client.ok('auth', 'super:test')
            leave_and_return(client, e)

        # Remove the server to which the client is connected, after two
        # unauthorized attempts.
        first, second = e.followers()
        with Client(program, [first, second, e.leader()]) as client:
            assert client.ok('server') == [first.hosts]
            out = ('reconfig', '-', str(first.id), '-')
            assert client.ask(*out)[0] == NO_AUTH
            client.ok('auth', 'super:wrong')
            assert client.ask(*out)[0] == NO_AUTH
            client.ok('auth', 'super:test')
            client.ok(*out)
            code, config = client.ask('config')
            # If the machine stalled, the removed server may already have
            # closed the connection.
            if code != OK:
                config = client.ok('config')
            check(config, [m for m in e.servers if m != first])


def test_reconfig_is_denied_if_no_superuser_is_configured() -> None:
    with dropin.Program(['reconfig.c'], dropin.OUR_HEADERS,
                        link='ours') as program, \
            Listed(servers=3, config=RECONFIG).running() as e:
        with Client(program, e.servers) as client:
            for user in ('x:y', 'super:', 'super:test'):
                client.ok('auth', user)
                assert client.ask('reconfig', '-', '1', '-')[0] == NO_AUTH


# ---- Apache's test ---------------------------------------------------------

MAIN = '''
#include <cppunit/extensions/TestFactoryRegistry.h>
#include <cppunit/ui/text/TestRunner.h>
int main() {
    CppUnit::TextUi::TestRunner runner;
    runner.addTest(CppUnit::TestFactoryRegistry::getRegistry().makeTest());
    return !runner.run();
}
'''

SERVER = r'''#!/bin/bash
# zkServer.sh start|stop|status CONFIG, with a corrald.
data=$(sed -n 's/^dataDir=//p' "$2")
case $1 in
    start)
        echo "${SERVER_JVMFLAGS#-Dzookeeper.}" >>"$2"
        "$CORRALD" "$2" >"$data/log" 2>&1 </dev/null &
        echo $! >"$data/pid"
        ;;
    stop)
        kill "$(cat "$data/pid")"
        tail --pid="$(cat "$data/pid")" -f /dev/null
        ;;
    status)
        port=$(sed -n 's/^clientPort=//p' "$2")
        exec 3<>"/dev/tcp/localhost/$port" && echo srvr >&3 && cat <&3
        ;;
esac
'''


def upstream(source: str) -> int:
    """Runs Apache's test in a separate network namespace, because its servers
    use fixed ports."""
    for needed in (source + '/TestReconfigServer.cc', '/usr/include/cppunit'):
        if not os.path.exists(needed):
            print('skipped: %s is not there' % needed)
            return 77
    if not names.enter():
        print('skipped: no networks')
        return 77
    subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True, timeout=60)
    with dropin.Scratch() as root:
        os.mkdir(os.path.join(root, 'bin'))
        script = os.path.join(root, 'bin', 'zkServer.sh')
        tests = Path(source, 'TestReconfigServer.cc').read_text()
        # The version is the zxid of the change. In Corral, publishing the
        # initial membership uses one zxid, and a change uses two.
        tests = tests.replace('"100000002"', '"100000004"')
        for path, text in ((script, SERVER), (root + '/main.cc', MAIN),
                           (root + '/tests.cc', tests)):
            Path(path).write_text(text)
        os.chmod(script, 0o755)
        subprocess.run(
            [dropin.compiler('c++'), '-DTHREADED', '-include', 'time.h',
             '-I' + source, '-I' + dropin.OUR_HEADERS + '/zookeeper',
             '-o', 'tests', 'main.cc', 'tests.cc',
             source + '/ZooKeeperQuorumServer.cc', source + '/Util.cc',
             dropin.library('ours', 'mt'), '-lcppunit', '-lpthread'],
            cwd=root, check=True, timeout=300)
        return subprocess.run(
            ['./tests'], cwd=root, env=dict(
                dropin.environment('ours'), ZKROOT=root, CORRALD=CORRALD),
            timeout=300).returncode


if __name__ == '__main__':
    if sys.argv[1:2] == ['--upstream']:
        sys.exit(upstream(os.path.abspath(sys.argv[2])))
    named_tests.main(globals())
