#!/usr/bin/env python3
"""Checks the instructions in docs/develop/other-clients.md for test suites
that start ZooKeeper. The recipe tests of kazoo and Curator run on ZooKeeper
and then on Corral, and their durations are printed. Every test that passes on
ZooKeeper must also pass on Corral. The script also runs each language's
example for starting corrald --ephemeral.

    LONG=yes test_suites.py [NAME...]

Downloads Curator's tests with Maven. The exit status is 77 without LONG."""

import os
import re
import resource
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from typing import Callable, Dict, Iterator, List, Set
from xml.etree import ElementTree

HERE = os.path.dirname(os.path.abspath(__file__))
from harness import apache_server, maven, named_tests  # noqa: E402
from harness.checks import wait_for  # noqa: E402
from harness.client_suites import KAZOO, OURS, with_path  # noqa: E402
from harness.kazoo_client import Kazoo  # noqa: E402
from harness.processes import capture, next_line  # noqa: E402

CURATOR_JARS = ('org.apache.curator:curator-recipes:5.9.0',
                'org.apache.curator:curator-recipes:5.9.0:tests',
                'org.apache.curator:curator-framework:5.9.0:tests',
                'org.apache.curator:curator-test:5.9.0',
                'org.junit.platform:junit-platform-console:6.1.3',
                'org.junit.jupiter:junit-jupiter:6.1.3',
                'org.junit.jupiter:junit-jupiter-api:6.1.3',
                'org.awaitility:awaitility:4.4.1',
                'org.apache.commons:commons-math:2.2')
# These tests use a single server and do not access its internals.
CURATOR = ('atomic.TestDistributedAtomicLong',
           'barriers.TestDistributedBarrier', 'cache.TestNodeCache',
           'queue.TestDistributedIdQueue', 'queue.TestSimpleDistributedQueue',
           'shared.TestSharedCount')
CURATOR_LARGE_MULTI = ('org.apache.curator.framework.recipes.cache.'
                       'TestCuratorCache#testGreaterThan64kZNodes')
# For each language, a program that contains the example, prints the server's
# address, and exits when its input ends.
PROGRAMS = {
    'python': ([sys.executable, 'main.py'], 'import subprocess, sys\n%s\n'
               'print(hosts, flush=True); sys.stdin.read()'),
    'java': (['java', 'Main.java'], 'import java.util.Scanner; class Main {'
             'public static void main(String[] a) throws Exception {\n%s\n'
             'System.out.println(hosts); System.in.read(); }}'),
    'go': (['go', 'run', 'main.go'], 'package main\nimport ("fmt"; "os/exec")'
           '\nfunc main() {\n%s\nfmt.Println(hosts); fmt.Scanln() }'),
    'js': (['node', 'main.mjs'], 'import child_process from "child_process";'
           'import events from "events";\n%s\n'
           'console.log(hosts); process.stdin.resume();'),
}


def cpu_s() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def passed(server: str, command: List[str], env: Dict[str, str],
           report: str) -> Set[str]:
    """Runs a suite that writes a JUnit report, and returns the names of the
    tests that passed."""
    began, cpu = time.monotonic(), cpu_s()
    with tempfile.TemporaryDirectory(prefix='suite-') as place:
        done = capture(command, merge=True, env=dict(env, TMPDIR=place),
                       cwd=place, errors='replace', timeout=3600)
        path = os.path.join(place, report)
        assert os.path.exists(path), done.stdout[:4000]
        cases = list(ElementTree.parse(path).iter('testcase'))
    good = {'%s.%s' % (case.get('classname'), case.get('name'))
            for case in cases if not {child.tag for child in case} &
            {'failure', 'error', 'skipped'}}
    print('%s: %d of %d passed, %.0f s, %.0f s of CPU' % (
        server, len(good), len(cases), time.monotonic() - began,
        cpu_s() - cpu), flush=True)
    if done.returncode != 0:
        print(done.stdout[-4000:])
    return good


def compare(run: Callable[[str], Set[str]]) -> Set[str]:
    before, after = run('ZooKeeper'), run('Corral')
    assert before, 'nothing passed on ZooKeeper'
    assert before <= after, before - after
    return after


def test_kazoo_recipe_tests_pass_as_on_zookeeper() -> None:
    def run(server: str) -> Set[str]:
        env = with_path(OURS) if server == 'Corral' else with_path()
        env.update(ZOOKEEPER_VERSION='3.8.0',
                   ZOOKEEPER_CLASSPATH=apache_server.class_path())
        return passed(server, [
            sys.executable, '-m', 'pytest', '-q', '--junitxml=report.xml',
            '-p', 'no:cacheprovider', '--pyargs',
            *('kazoo.tests.test_' + name for name in KAZOO)], env,
            'report.xml')

    compare(run)


def test_curator_recipe_tests_pass_as_on_zookeeper() -> None:
    with tempfile.TemporaryDirectory(prefix='curator-') as place:
        jars = maven.jars(place, *CURATOR_JARS)
        if not jars:
            raise named_tests.Skip('Maven has not got Curator')
        jars += '/*'
        subprocess.run(['javac', '-cp', jars, '-d', place,
                        os.path.join(OURS, 'TestingServer.java')], check=True)
        good = compare(lambda server: passed(server, [
            'java', '-cp', place + ':' + jars if server == 'Corral' else jars,
            'org.junit.platform.console.ConsoleLauncher', 'execute',
            '--reports-dir=.', '--select-method=' + CURATOR_LARGE_MULTI, *(
                '--select-class=org.apache.curator.framework.recipes.' + name
                for name in CURATOR)], with_path(), 'TEST-junit-jupiter.xml'))
    assert CURATOR_LARGE_MULTI.replace('#', '.') + '()' in good, good


def is_refused(hosts: str) -> bool:
    host, port = hosts.split(':')
    with socket.socket() as client:
        return client.connect_ex((host, int(port))) != 0


def run_lines(language: str) -> None:
    """Runs a language's example. Checks that the server works, and that it
    exits together with the program."""
    command, program = PROGRAMS[language]
    if not shutil.which(command[0]):
        raise named_tests.Skip('no ' + command[0])
    with open(os.path.join(HERE, '..', '..', 'docs', 'develop',
                           'other-clients.md')) as page:
        _, section = page.read().split('\n## A server for test suites\n')
    lines, = re.findall('```%s\n(.*?)```' % language, section, re.S)
    with tempfile.TemporaryDirectory(prefix='suite-') as place:
        with open(os.path.join(place, command[-1]), 'w') as file:
            file.write(program % lines)
        suite = subprocess.Popen(command, cwd=place, env=with_path(),
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                 text=True)
        hosts = next_line(suite, 'the address', 600).strip()
        client = Kazoo(hosts)
        client.create('/suite')
        client.disconnect()
        suite.communicate(timeout=60)
        assert suite.returncode == 0
        wait_for(lambda: is_refused(hosts), 'the end of the server')


def test_python_example_starts_and_stops_a_temporary_server() -> None:
    run_lines('python')


def test_java_example_starts_and_stops_a_temporary_server() -> None:
    run_lines('java')


def test_go_example_starts_and_stops_a_temporary_server() -> None:
    run_lines('go')


def test_nodejs_example_starts_and_stops_a_temporary_server() -> None:
    run_lines('js')


def script_fixture() -> Iterator[None]:
    named_tests.require_long()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
