"""Apache's Java client and Curator, as processes that a test controls."""

import os
import subprocess
import tempfile
import time
from typing import Iterator, List

from harness import SOURCE, apache_server, jvm, maven, named_tests
from harness.checks import wait_for
from harness.processes import LineProcess, capture
from harness.recipe_agent import Agent

JAVA_SOURCES = os.path.join(SOURCE, 'tests', 'interop', 'java')
CURATOR_JARS = ['/usr/share/java/curator-%s.jar' % part for part in (
    'client', 'framework', 'recipes')] + ['/usr/share/java/guava.jar',
                                          '/usr/share/java/failureaccess.jar']
DEADLINE_S = 30


def curator_class_path() -> str:
    jars = [jar for jar in CURATOR_JARS if os.path.exists(jar)]
    return ':'.join(jars + [apache_server.class_path()])


def current_curator() -> str:
    """Returns the class path of Curator 5.9, which the first call downloads.
    Unlike Debian's 5.4, this version switches to the host names in
    /zookeeper/config even if it cannot resolve them."""
    return maven.class_path('curator',
                            'org.apache.curator:curator-recipes:5.9.0')


@named_tests.shared
def compiled(name: str, class_path: str) -> Iterator[str]:
    """Compiles a class once, and returns the class path that runs it."""
    with tempfile.TemporaryDirectory(prefix='java-test-') as directory:
        capture([*jvm.command('javac'), '-nowarn', '-proc:none',
                 '-cp', class_path, '-d', directory,
                 os.path.join(JAVA_SOURCES, name + '.java')], 0, timeout=120)
        yield '%s:%s' % (directory, class_path)


class JavaClient(LineProcess):
    """Runs Client.java, and connects it to the servers."""

    def __init__(self, hosts: str, *options: str,
                 timeout_ms: int = 20000) -> None:
        self.events: List[str] = []
        self.answers: List[str] = []
        self.late: List[str] = []
        self.others: List[str] = []
        super().__init__([*jvm.command(), '-Xmx128m', *options, '-cp',
                          compiled('Client', apache_server.class_path()),
                          'Client'], stderr=subprocess.STDOUT)
        self.ask('connect %s %d' % (hosts, timeout_ms))
        self.expect('SyncConnected None null')

    def on_line(self, line: str) -> None:
        kinds = {'! ': self.events, '= ': self.answers, '~ ': self.late}
        kinds.get(line[:2], self.others).append(line[2:])

    def ask(self, command: str) -> str:
        before = len(self.answers)
        self.send(command)
        wait_for(lambda: len(self.answers) > before,
                 'the answer to %r' % command, DEADLINE_S)
        return self.answers[before]

    def retry(self, command: str) -> str:
        """Repeats the command after a connection loss, as applications do."""
        end = time.monotonic() + DEADLINE_S
        while True:
            answer = self.ask(command)
            if answer != 'CONNECTIONLOSS' or time.monotonic() > end:
                return answer

    def expect(self, event: str, since: int = 0) -> None:
        wait_for(lambda: event in self.events[since:],
                 '%s among %s' % (event, self.events), DEADLINE_S)

    def states(self, since: int = 0) -> List[str]:
        return [event.split()[0] for event in self.events[since:]
                if event.endswith('None null')]

    def session(self) -> str:
        return self.ask('session').split()[0]

    def close(self) -> None:
        self.kill()


def curator_agent(hosts: str, *login: str, jars: str = '') -> Agent:
    class_path = compiled('CuratorAgent', jars or curator_class_path())
    return Agent(hosts, deadline_s=60, command=[
        *jvm.command(), '-Xmx128m',
        '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
        '-cp', class_path, 'CuratorAgent', hosts, *login])
