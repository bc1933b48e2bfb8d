#!/usr/bin/env python3
"""Checks that corral status, mntr and /metrics report the history's retention
window, size and gaps."""

import json
import os
import re
from typing import Any, Dict

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_web import Api
from harness.ensemble import Ensemble, Member
from harness.fenced import SUPER, SUPER_CONFIG
from harness.history_wire import LOG, Wire
from harness.keep_going import keep_going

CONFIG = SUPER_CONFIG + '4lw.commands.whitelist=*\n'


def history_of(member: Member) -> Any:
    out = Cli(member.hosts).result('--json', 'status')[1]
    return json.loads(out)['servers'][0]['history']


def metrics_of(member: Member) -> Dict[str, int]:
    return {name: int(value) for name, value in re.findall(
        r'zk_corral_history_(\w+)\t(\d+)', member.word('mntr'))}


def test_history_gap_is_reported_even_without_a_quorum() -> None:
    with Ensemble(2, config=CONFIG + 'historyBytes=100M\n') as ensemble:
        first, second = ensemble.servers
        api = Api(first.host, ensemble.ports.take())
        first.config += 'admin.serverPort=%d\n' % api.port
        ensemble.start().wait_serving()
        root = Cli(ensemble.hosts, CORRAL_AUTH='digest:' + SUPER)
        root('create', '/a')
        equal(metrics_of(first)['gaps'], 0)
        root('backup', ensemble.directory + '/backup')
        root('restore', '--yes', ensemble.directory + '/backup')
        ensemble.wait_serving()
        wait_for(lambda: metrics_of(first).get('gaps') == 1, 'the gap')
        root('create', '/b')
        before, after = wait_for(
            lambda: api('GET', '/v1/history').json.get('chapters'), 'chapters')
        metrics = metrics_of(first)
        equal((metrics['paused'], metrics['max_bytes']), (0, 100 << 20))
        assert metrics['bytes'] > 0, metrics
        assert metrics['unbroken_seconds'] <= metrics['reach_seconds'], metrics
        scraped = api('GET', '/metrics').body.decode()
        assert '\ncorral_history_gaps 1\n' in scraped
        assert re.search(r'corral_requests_total\{op="history"\} [1-9]',
                         scraped)
        for server in ensemble.servers:
            assert 'restored from a backup' in Cli(server.hosts)('log', '/b')
        second.kill()
        wait_for(lambda: 'not currently' in first.word('srvr'), 'no quorum')
        history = history_of(first)
        equal((history['state'], history['since'], history['first']),
              ('on', before['began'], '0x0'))
        equal(history['gaps'], [{'from': before['last'], 'to': after['first'],
                                 'ended': after['began'], 'restored': True}])
        status, out, _ = root.result('status')
        equal(status, 7)
        assert re.search(
            r'\nHistory of server 1: covers the last .*, '
            r'uses [\d.]+( bytes|[KM]) of 100.0M; backup\srestored\s.*\sago\s'
            r'\(%s\sto\s%s\)\n' % (before['last'], after['first']),
            out.decode()), out


def test_every_server_shows_a_restore_even_after_a_restart() -> None:
    with Ensemble(config=CONFIG).running() as ensemble:
        leader = ensemble.leader()
        leader.corral('backup', ensemble.directory + '/backup')
        leader.corral('restore', '--yes', ensemble.directory + '/backup')
        keep_going(ensemble)
        for server in ensemble.servers:
            log = server.corral('log', '/')
            assert 'restored from a backup' in log and 'gap' not in log, log


def test_paused_or_disabled_history_is_reported_but_still_healthy() -> None:
    with Ensemble(2, config=CONFIG) as ensemble:
        small, bare = ensemble.servers
        small.config += 'historyBytes=1M\n'
        bare.config += 'historyBytes=0\n'
        ensemble.start().wait_serving()
        cli = Cli(ensemble.hosts)
        for name in 'abc':
            cli('create', '/' + name, '-', stdin=os.urandom(900000))
        wait_for(lambda: metrics_of(small)['paused'] == 1, 'the pause', 60)
        equal((metrics_of(bare)['paused'], metrics_of(bare)['max_bytes']),
              (0, 0))
        out = cli('status')  # The exit status must be 0.
        assert ('History of server 1: paused: a snapshot of the tree needs '
                'more than') in out, out
        assert ('History of server 2: off: the history is disabled on this '
                'server (historyBytes=0)') in out, out
        state, = cli.json('status')
        equal([(one['problem'], one['warning'], one['history']['state'])
               for one in state['servers']],
              [(None, None, 'paused'), (None, None, 'off')])


def test_a_server_synced_by_snapshot_records_the_users_of_existing_sessions(
) -> None:
    with Ensemble(3, config=CONFIG).running() as ensemble:
        leader = ensemble.leader()
        new = next(one for one in ensemble.servers if one is not leader)
        new.kill()
        bob = Wire(leader.address, 'bob:secret')
        bob.must('create', path='/a')
        for _ in range(80):  # Make a snapshot smaller than the missed log.
            bob.each([('setData', {'path': '/a', 'data': b''})] * 500)
        new.start()
        ensemble.wait_serving()
        new.wait_log('event=copy_taken')
        bob.must('setData', path='/a', data=b'new')
        root = Wire(new.address, SUPER)
        root.must('sync', path='/')
        last = root.page(LOG, '/a', limit=1)['entries'][0]
        equal(last['who'], b'127.0.0.1 digest:bob')


if __name__ == '__main__':
    named_tests.main(globals())
