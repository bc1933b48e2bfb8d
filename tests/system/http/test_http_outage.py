#!/usr/bin/env python3
"""Tests what HTTP clients see while their server has no leader or stops."""

import http.client
import json
import os
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_web import Api, Web, read_stream_error, server_and_web
from harness.ensemble import NO_RESTART_WAIT, Ensemble


def test_the_keepalive_reports_a_lost_lock() -> None:
    config = NO_RESTART_WAIT + 'minSessionTimeout=4000'
    with Ensemble(config=config).running() as e, \
            Web('--servers', e.servers[0].hosts) as web:
        def keepalive(token: str) -> int:
            return web('GET', '/v1/session', Corral_Session=token).status

        holder, member = (web('POST', '/v1/session?timeout=4000&raw').text
                          for _ in range(2))
        equal(web('POST', '/v1/lock/l', Corral_Session=holder).status, 200)
        equal(web('POST', '/v1/node/m?ephemeral',
                  Corral_Session=member).status, 201)
        answer = web('GET', '/v1/session', Corral_Session=holder).json
        assert 0 < answer['time_left'] <= 4000 * 2 / 3, answer
        for server in e.servers[1:]:
            server.kill()
        wait_for(lambda: (keepalive(holder), keepalive(member)) == (409, 503),
                 'the loss')
        e.servers[1].start()
        wait_for(lambda: (keepalive(holder), keepalive(member)) == (409, 200),
                 'the recovery of the sessions')
        answer = web('GET', '/v1/session', Corral_Session=holder).json
        equal(answer['error'], 'LOST')
        web('DELETE', '/v1/lock/l', Corral_Session=holder)
        # The status 409 did not prove that the holder had reconnected.
        wait_for(lambda: keepalive(holder) == 200, 'a successful keepalive')


def test_a_session_can_acquire_its_lost_lock_again() -> None:
    with server_and_web() as (_, web):
        token = web('POST', '/v1/session?raw').text

        def status(method: str, url: str) -> int:
            return web(method, url, Corral_Session=token).status

        equal(status('POST', '/v1/lock/l'), 200)
        equal(status('POST', '/v1/lock/l'), 409)
        name = web('GET', '/v1/lock/l').json['line'][0]['name']
        equal(web('DELETE', '/v1/node/l/' + name).status, 204)
        wait_for(lambda: status('GET', '/v1/session') == 409, 'the loss')
        answer = web('POST', '/v1/node/a', Corral_Session=token)
        equal((answer.status, answer.json['error']), (409, 'LOST'))
        equal(status('POST', '/v1/copy/l?to=/a'), 409)
        equal(web('POST', '/v1/node/other').status, 201)

        equal(status('POST', '/v1/lock/l?wait=20000'), 200)
        equal(status('GET', '/v1/session'), 200)
        equal(status('POST', '/v1/node/a'), 201)
        equal(status('DELETE', '/v1/lock/l'), 204)


def test_reads_continue_in_read_only_mode() -> None:
    with Ensemble(config='readonlymode.enabled=true') as e:
        api = Api('127.0.0.1', e.servers[0].enable_http())
        e.start().wait_serving()
        equal(api('POST', '/v1/node/a', 'one').status, 201)
        for server in e.servers[1:]:
            server.kill()
        e.servers[0].wait_log('read_only_begins')
        wait_for(lambda: api('GET', '/v1/node/a?raw').body == b'one',
                 'a read-only session')
        for url in '/v1/import', '/v1/copy/a?to=/b':
            equal(api('POST', url).json['error'], 'NOT_READ_ONLY')


def test_an_unread_export_stream_ends_with_an_error_at_shutdown() -> None:
    # Make glibc overwrite freed memory, so that a use of the client crashes.
    with mock.patch.dict(os.environ, MALLOC_PERTURB_='165'), \
            server_and_web() as (_, web):
        equal(web('POST', '/v1/node/big').status, 201)
        for i in range(60):
            equal(web('POST', '/v1/node/big/%d' % i, 'x' * 400000).status, 201)
        with web.open('GET', '/v1/export/big') as paused:
            # The unread stream fills its buffers while another one completes.
            equal(web('GET', '/v1/export/big').lines()[-1], {'nodes': 61})
            web.process.terminate()
            wait_for(lambda: web('GET', '/v1/node/big').status == 503,
                     'the shutdown')
            last = read_stream_error(paused)
        equal(last.get('error'), 'CLOSING')
        equal(web.process.wait(30), 0)


def test_deleting_a_session_ends_its_streams_and_releases_its_locks() -> None:
    with server_and_web() as (_, web), ThreadPoolExecutor(1) as pool:
        token, other = (web('POST', '/v1/session?raw').text for _ in range(2))
        equal(web('POST', '/v1/lock/own', Corral_Session=token).status, 200)
        equal(web('POST', '/v1/lock/busy', Corral_Session=other).status, 200)
        waiter = pool.submit(web, 'POST', '/v1/lock/busy?wait=600000',
                             Corral_Session=token)
        wait_for(lambda: len(web('GET', '/v1/lock/busy').json['line']) == 2,
                 'the waiter')
        watch = web.events('/v1/watch?path=/', Corral_Session=token)
        equal(next(watch)[0], 'ready')
        changes = web.events('/v1/changes/', Corral_Session=token)
        next(changes)

        equal(web('DELETE', '/v1/session', Corral_Session=token).status, 204)
        equal(web('POST', '/v1/lock/own', Corral_Session=other).status, 200)
        equal(waiter.result().status, 410)
        equal(list(watch), [])
        name, last = list(changes)[-1]
        equal((name, last['error']), ('failed', 'SESSION_EXPIRED'))
        equal(web.stop(), 0)


def test_a_status_request_fails_at_shutdown_instead_of_being_empty() -> None:
    with server_and_web() as (server, web):
        equal(web('GET', '/v1/node/').status, 200)
        server.pause()
        link = http.client.HTTPConnection(web.host, web.port, timeout=60)
        link.request('GET', '/v1/ensemble')
        equal(web('GET', '/v1').status, 200)  # The first request has arrived.
        web.process.terminate()
        server.resume()
        reply = link.getresponse()
        assert reply.status == 503 or json.load(reply)['servers']
        link.close()
        equal(web.process.wait(30), 0)


if __name__ == '__main__':
    named_tests.main(globals())
