"""Installs the programs of guard_holders/ with their clients, for guard.py.

Each takes the lock whose path is its last argument, at the servers of
CORRAL_SERVERS and with a session of 30 s, and prints "held". After a line on
its input it takes memory until it is killed. At the end of its input it
exits."""

import os
import shutil
import subprocess
import sys
from typing import Callable, Dict, List

from harness import maven
from harness.programs import LIBRARIES

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                    'guard_holders')
ZOOKEEPER = 'org.apache.zookeeper:zookeeper:3.9.3'
NO_LOGS = 'org.slf4j:slf4j-nop:1.7.30'
CURATOR = 'org.apache.curator:curator-recipes:5.9.0'
GO_CLIENT = 'github.com/go-zookeeper/zk@v1.0.4'
NODE_CLIENT = 'node-zookeeper-client@1.1.3'


def run(directory: str, *command: str) -> None:
    subprocess.run(command, cwd=directory, check=True, stdout=sys.stderr)


def jars(directory: str, *names: str) -> str:
    found = maven.jars(directory, *names)
    if not found:
        raise SystemExit('Maven could not fetch ' + ', '.join(names))
    return found


def apache_server(directory: str) -> str:
    """The folder with its jars. It leaves two of them to its user."""
    return jars(directory, ZOOKEEPER, NO_LOGS,
                'io.dropwizard.metrics:metrics-core:4.1.12.1',
                'org.xerial.snappy:snappy-java:1.1.10.5')


def c(directory: str) -> List[str]:
    """With the libcorral of the build."""
    run(directory, 'cc', '-O2', '-o', 'holder', os.path.join(HERE, 'holder.c'),
        '-I', os.path.join(HERE, '../../../client-lib'), '-L', LIBRARIES,
        '-Wl,-rpath,' + LIBRARIES, '-lcorral')
    return [os.path.join(directory, 'holder')]


def kazoo(directory: str) -> List[str]:
    """Debian's, as in the tests."""
    return [sys.executable, os.path.join(HERE, 'kazoo_holder.py')]


def java(directory: str) -> List[str]:
    path = os.path.join(jars(directory, NO_LOGS, ZOOKEEPER, CURATOR), '*')
    run(directory, 'javac', '-nowarn', '-cp', path, '-d', '.',
        os.path.join(HERE, 'Holder.java'))
    # Without its file in /tmp, which has the same name in each PID namespace.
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


# Each fills a directory, and returns the command.
CLIENTS: Dict[str, Callable[[str], List[str]]] = {
    'C': c, 'kazoo': kazoo, 'Java': java, 'Go': go, 'Node': node}
