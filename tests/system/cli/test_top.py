#!/usr/bin/env python3
"""Tests how corral top and GET /v1/load report request rates, latencies and
the busiest clients, on an ensemble in which one client sends most requests."""

import fcntl
import json
import struct
import subprocess
import tempfile
import termios
from typing import Iterator

from harness import apache_server, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Terminal
from harness.corral_web import Api, Web
from harness.ensemble import Ensemble
from harness.fenced import SUPER, SUPER_CONFIG, basic
from harness.programs import CORRAL

LOUD = '127.0.0.7'

servers: Ensemble = named_tests.UNSET
cli: Cli = named_tests.UNSET
administrator: Cli = named_tests.UNSET
PORT: int = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global servers, cli, administrator, PORT
    with Ensemble(servers=3, config=SUPER_CONFIG) as servers:
        PORT = servers.servers[0].enable_http()
        servers.start().wait_serving()
        cli = Cli(servers.hosts)
        administrator = Cli(servers.hosts, CORRAL_AUTH='digest:' + SUPER)
        make_noise()
        yield


def make_noise() -> None:
    """Sends 90% of the requests from the address LOUD, all to one follower."""
    loud = zkwire.open_session(servers.followers()[0].address,
                               source=(LOUD, 0))
    quiet = zkwire.open_session(servers.leader().address,
                                source=('127.0.0.1', 0))
    quiet.ask('create', path='/app', data=b'')
    quiet.ask('create', path='/app/jobs', data=b'')
    quiet.ask('create', path='/app/jobs/1', data=b'x' * 100)
    loud.ask('sync', path='/')
    for xid in range(10, 9010):
        loud.call(xid, 'getData', path='/app/jobs/1')
        if xid % 9 == 0:
            quiet.call(xid, 'exists', path='/other')
    loud.close()
    quiet.close()


def test_top_reports_the_busiest_client_and_subtree() -> None:
    load = administrator.json('top')[0]
    equal(load['whole'], True)
    equal(sorted(server['server'] for server in load['servers']),
          sorted(servers.hosts.split(',')))
    first = load['loudest']['addresses'][0]
    equal(first['address'], LOUD)
    assert 0.8 < first['share'] < 0.95, first
    equal(load['loudest']['subtrees'][0]['path'], '/app/jobs')
    assert load['summary'].startswith('%s sends ' % LOUD), load['summary']
    assert load['operations_per_second']['getData'] > 50, load


def test_top_output_fits_in_80_columns() -> None:
    lines = administrator('top', '--once').splitlines()
    assert LOUD in ''.join(lines), lines
    assert all(len(line) <= 80 for line in lines), lines


def test_non_administrators_see_no_addresses_or_paths() -> None:
    text = cli('top')
    assert LOUD not in text and '/app' not in text, text
    load = cli.json('top')[0]
    equal(load['loudest'], None)
    assert load['requests_per_second'] > 50, load
    for request in load['slowest']:
        equal((request['path'], request['address'], request['session']),
              (None, None, None))


def test_the_screen_refreshes_and_fits_the_terminal() -> None:
    with tempfile.TemporaryDirectory() as home:
        terminal = Terminal(administrator, 'top', home=home)
        terminal.see('REQ/S')
        for rows, columns in ((24, 80), (12, 40), (50, 200)):
            fcntl.ioctl(terminal.fd, termios.TIOCSWINSZ,
                        struct.pack('HHHH', rows, columns, 0, 0))
            terminal.see('\x1b\\[H')
            page = terminal.see('\x1b\\[\\?7h')
            assert page.count('\n') < rows, (rows, page)
            assert 'requests' in page, page
        terminal.type('\x03')
        equal(terminal.end(), 0)


def test_top_reports_a_server_that_is_down() -> None:
    lost = servers.followers()[1]
    lost.kill()
    try:
        load = json.loads(administrator.result('--json', 'top')[1])
        equal(load['whole'], False)
        assert lost.hosts in load['summary'], load['summary']
        equal([server['server'] for server in load['servers']
               if server['problem']], [lost.hosts])
    finally:
        lost.start()
        lost.wait_serving()


def test_the_http_api_returns_the_load_history_on_request() -> None:
    with Web('--servers', servers.hosts) as web:
        load = web('GET', '/v1/load').json
        assert 'history' not in load['servers'][0], load
        wait_for(lambda: all(
            server['history'] for server in
            web('GET', '/v1/load?history').json['servers']), 'a point')
        for server in web('GET', '/v1/load?history').json['servers']:
            point = server['history'][0]
            assert 9000 < point['period_ms'] < 20000, point
            equal(sorted(point), ['connections', 'period_ms', 'reads',
                                  'requests', 'time', 'writes'])
            equal(sorted(point['reads']), ['count', 'p50_ms', 'p99_ms'])


def test_the_embedded_http_api_reports_the_load_of_all_servers() -> None:
    api = Api('127.0.0.1', PORT)
    load = api('GET', '/v1/load').json
    equal((load['whole'], load['loudest']), (True, None))
    load = api('GET', '/v1/load', **basic(SUPER)).json
    equal(load['whole'], True)
    assert load['loudest']['addresses'], load


def test_top_reports_that_apache_zookeeper_is_unsupported() -> None:
    apache_server.require()
    with apache_server.ApacheServer() as apache:
        done = subprocess.run(
            [CORRAL, '-s', apache.hosts, '--json', 'top'],
            stdout=subprocess.PIPE, timeout=60, check=False)
        load = json.loads(done.stdout)
        equal(load['whole'], False)
        assert 'runs ZooKeeper' in load['servers'][0]['problem'], load


if __name__ == '__main__':
    named_tests.main(globals())
