#!/usr/bin/env python3
"""Checks that the CLI, the HTTP API and the console describe the recipes of
real libcorral, kazoo and Curator clients correctly."""

import contextlib
import re
import subprocess
import threading
from typing import Any, Callable, Iterator, List, Tuple

from harness import apache_server, jvm, named_tests
from harness.browser import Browser, console
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.java_clients import compiled, curator_class_path
from kazoo.client import KazooClient

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
cli: Cli = named_tests.UNSET

LOCK = 'Lock: 1 holding, 1 waiting.'
EITHER = 'Lock or election (the znodes fit both): 1 holding, 1 waiting.'
READERS = 'Lock: 2 holding, 1 waiting.'
ELECTION = 'Election: 1 leading, 1 waiting.'
SEMAPHORE = 'Semaphore: 2 holding, 2 waiting.'
LIMITED = 'Semaphore with 2 leases: 2 holding, 2 waiting.'
GROUP = 'Group: 2 members.'
BARRIER = 'Double barrier: 2 members are waiting.'
ROUND = 'Double barrier: 3 members are present, and a round has started.'
PLAIN = ('Queue: 2 waiting. This kind of queue does not record running or '
         'failed items.')
QUEUE = 'Queue: 2 waiting, 1 running, 0 failed.'
UUIDS = ('Ambiguous layout: 2 ephemeral znodes could belong to a barrier or '
         'group.')
# The kinds and the states of the participants that belong to each summary.
DETAILS = {
    LOCK: ('lock', 'holding waiting'),
    EITHER: ('lock election', 'holding waiting'),
    READERS: ('lock', 'holding holding waiting'),
    ELECTION: ('election', 'leading waiting'),
    SEMAPHORE: ('semaphore', 'holding holding waiting waiting'),
    LIMITED: ('semaphore', 'holding holding waiting waiting'),
    GROUP: ('group', 'member member'),
    BARRIER: ('barrier', 'waiting waiting'),
    ROUND: ('barrier', 'running running running'),
    PLAIN: ('queue', ''),
    QUEUE: ('queue', 'running'),
    UUIDS: ('barrier group', 'unknown unknown')}


def script_fixture() -> Iterator[None]:
    global server, web, page, cli
    with console() as (server, web, page):
        cli = Cli(server.hosts)
        yield


def report(path: str) -> Any:
    return web('GET', '/v1/recipe' + path).json


def check(library: str, join: Callable[[Any, str], None],
          rows: List[Tuple[str, List[Any]]]) -> None:
    """Each row has the expected summary, and the clients that
    join(client, path) starts in that order."""
    for number, (summary, clients) in enumerate(rows):
        path = '/%s/%d' % (library, number)
        kinds, states = (words.split() for words in DETAILS[summary])
        for index, client in enumerate(clients):
            # The order matters only for a writer after readers.
            if summary == READERS:
                wait_for(lambda: len(report(path)['participants']) == index,
                         'the earlier clients')
            join(client, path)

        def describe(found: Any) -> Any:
            return (found['summary'], found['kinds'],
                    [one['state'] for one in found['participants']])

        try:
            wait_for(lambda: describe(report(path)) ==
                     (summary, kinds, states), summary)
        finally:  # Show the difference after a timeout.
            equal(describe(report(path)), (summary, kinds, states))
        equal(describe(cli.json('recipe', path)[0]), (summary, kinds, states))
        if {'lock', 'election', 'semaphore'} & set(kinds):
            holds = [state != 'waiting' for state in states]
        else:
            holds = []
        equal([one['holds'] for one in cli.json('contenders', path)], holds)
        equal([one['holds'] for one in
               web('GET', '/v1/lock' + path).json['line']], holds)
        page.open_node(path)
        page.see(r'(?s)^\s*' + '.*'.join(
            [re.escape(summary)] + [state.title() for state in states]),
            '.recipe')


def test_libcorral() -> None:
    clients = []

    def join(command: str, path: str) -> None:
        words = command.replace('PATH', path).split()
        if words[:2] == ['queue', 'put']:
            cli(*words)
        else:
            clients.append(Follower(cli, *words))

    curator = ' --layout curator PATH'
    enter = 'barrier enter PATH 3 -- sleep 600'
    try:
        check('libcorral', join, [
            (LOCK, ['lock PATH'] * 2),
            (EITHER, ['lock' + curator] * 2),
            (READERS, ['lock -r PATH'] * 2 + ['lock PATH']),
            (EITHER, ['elect PATH'] * 2),
            (ELECTION, ['elect' + curator] * 2),
            (LIMITED, ['semaphore -n 2 PATH'] * 4),
            (SEMAPHORE, ['semaphore -n 2' + curator] * 4),
            (GROUP, ['member join PATH alpha', 'member join PATH beta']),
            (BARRIER, [enter] * 2),
            (ROUND, [enter] * 3),
            (QUEUE, ['queue put PATH x'] * 3 +
             ['queue take PATH -- sleep 600'])])
    finally:
        for client in clients:
            client.process.terminate()
        for client in clients:
            client.end()


def test_kazoo() -> None:
    zk = KazooClient(server.hosts)
    zk.start()
    forever = threading.Event()

    def join(action: Callable[[str], object], path: str) -> None:
        def run() -> None:
            # A waiting call fails when the client stops.
            with contextlib.suppress(Exception):
                action(path)

        threading.Thread(target=run, daemon=True).start()

    def enter(path: str) -> None:
        zk.DoubleBarrier(path, 3).enter()

    def consume(path: str) -> None:
        queue = zk.LockingQueue(path)
        queue.put_all([b'x'] * 3)
        queue.get()

    try:
        check('kazoo', join, [
            (EITHER, [lambda path: zk.Lock(path).acquire()] * 2),
            (READERS, [lambda path: zk.ReadLock(path).acquire()] * 2 +
             [lambda path: zk.WriteLock(path).acquire()]),
            (EITHER, [lambda path: zk.Election(path).run(forever.wait)] * 2),
            (LIMITED,
             [lambda path: zk.Semaphore(path, max_leases=2).acquire()] * 4),
            (GROUP, [lambda path: zk.Party(path, 'me').join()] * 2),
            (GROUP, [lambda path: zk.ShallowParty(path, 'me').join()] * 2),
            (BARRIER, [enter] * 2),
            (ROUND, [enter] * 3),
            (PLAIN, [lambda path: zk.Queue(path).put(b'x')] * 2),
            (QUEUE, [consume])])
    finally:
        zk.stop()
        zk.close()


def test_curator() -> None:
    apache_server.require()
    with subprocess.Popen(
            [*jvm.command(), '-Xmx128m',
             '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp',
             compiled('CuratorRecipes', curator_class_path()),
             'CuratorRecipes', server.hosts],
            stdin=subprocess.PIPE, text=True) as java:
        check('curator',
              lambda *words: print(*words, file=java.stdin, flush=True),
              [(EITHER, ['lock'] * 2),
               (READERS, ['read', 'read', 'write']),
               (ELECTION, ['election'] * 2),
               (SEMAPHORE, ['semaphore'] * 4),
               (GROUP, ['group'] * 2),
               (UUIDS, ['uuid-group'] * 2),
               (UUIDS, ['barrier'] * 2),
               (ROUND, ['barrier'] * 3),
               (PLAIN, ['queue'] * 2),
               (PLAIN, ['simple-queue'] * 2)])


if __name__ == '__main__':
    named_tests.main(globals())
