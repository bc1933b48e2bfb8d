"""Installs the lock holders in guard_holders/ and their client libraries.

guard.py runs these programs. Each one connects to CORRAL_SERVERS with a
session timeout of 30 s, acquires the lock whose path is its last argument, and
prints "held". After it reads a line of input, it allocates memory until it is
killed. It exits at the end of its input."""

import os
import shutil
import subprocess
import sys
from typing import Callable, Dict, List

from harness import maven, replacement
from harness.programs import LIBRARIES

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                    'guard_holders')
ZOOKEEPER = 'org.apache.zookeeper:zookeeper:' + replacement.CURRENT
NO_LOGS = 'org.slf4j:slf4j-nop:2.0.13'
# ZooKeeper's Netty server, which the TLS benchmark uses, needs this transport.
EPOLL = 'io.netty:netty-transport-native-epoll:4.2.22.Final:linux-x86_64'
CURATOR = 'org.apache.curator:curator-recipes:5.9.0'
GO_CLIENT = 'github.com/go-zookeeper/zk@v1.0.4'
NODE_CLIENT = 'node-zookeeper-client@1.1.3'


def run(directory: str, *command: str) -> None:
    subprocess.run(command, cwd=directory, check=True, stdout=sys.stderr)


def jars(directory: str, *names: str) -> str:
    # Maven would leave the jars of other versions on the class path.
    shutil.rmtree(os.path.join(directory, 'jars'), ignore_errors=True)
    found = maven.jars(directory, *names)
    if not found:
        raise SystemExit('Maven could not fetch ' + ', '.join(names))
    return found


def apache_server(directory: str) -> str:
    """Downloads Apache ZooKeeper and the libraries that it needs. Returns the
    directory of the jars."""
    return jars(directory, NO_LOGS, EPOLL,
                *replacement.zookeeper_artifacts(replacement.CURRENT))


def c(directory: str) -> List[str]:
    """Links the holder with the libcorral of the build directory."""
    run(directory, 'cc', '-O2', '-o', 'holder', os.path.join(HERE, 'holder.c'),
        '-I', os.path.join(HERE, '../../../client-lib'), '-L', LIBRARIES,
        '-Wl,-rpath,' + LIBRARIES, '-lcorral')
    return [os.path.join(directory, 'holder')]


def kazoo(directory: str) -> List[str]:
    """Uses the kazoo of the current Python environment."""
    return [sys.executable, os.path.join(HERE, 'kazoo_holder.py')]


def java(directory: str) -> List[str]:
    path = os.path.join(jars(directory, NO_LOGS, ZOOKEEPER, CURATOR), '*')
    run(directory, 'javac', '-nowarn', '-cp', path, '-d', '.',
        os.path.join(HERE, 'Holder.java'))
    # Disable the perf data file, whose name collides between PID namespaces.
    return ['java', '-XX:-UsePerfData', '-XX:TieredStopAtLevel=1',
            '-cp', '%s:%s' % (directory, path), 'Holder']


def go(directory: str) -> List[str]:
    shutil.copy(os.path.join(HERE, 'holder.go'), directory)
    if not os.path.exists(os.path.join(directory, 'go.mod')):
        run(directory, 'go', 'mod', 'init', 'holder')
    run(directory, 'go', 'get', GO_CLIENT)
    run(directory, 'go', 'build', '-buildvcs=false', '-o', 'holder')
    return [os.path.join(directory, 'holder')]


def node(directory: str) -> List[str]:
    run(directory, 'npm', 'install', '--silent', '--prefix', '.', NODE_CLIENT)
    return ['node', shutil.copy(os.path.join(HERE, 'holder.cjs'), directory)]


# Each function installs a holder into a directory and returns its command.
CLIENTS: Dict[str, Callable[[str], List[str]]] = {
    'C': c, 'kazoo': kazoo, 'Java': java, 'Go': go, 'Node': node}
