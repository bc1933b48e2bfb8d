#!/usr/bin/env python3
"""corral watch reports a gap if, and only if, events cannot be replayed."""

import contextlib
from typing import Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli, Follower
from harness.corral_server import CorralServer
from harness.processes import next_line
from harness.proxy import Proxy


def watch_count(server: CorralServer) -> int:
    return int(server.metrics()['zk_watch_count'])


def watch_across_outage(other_writes: int,
                        expected_events: int) -> Tuple[str, str]:
    """Creates one znode while the watcher is disconnected, and another after
    it has reconnected. Returns the paths of the events, and stderr."""
    with CorralServer(CONFIG + 'maxSessionTimeout=30000\n'
                      'replayBufferSize=64K') as server, \
            contextlib.closing(Proxy(server.address)) as proxy, \
            zkwire.open_session(server.address) as conn:
        cli = Cli(server.hosts)
        busy = '/' + 'b' * 4000
        cli('create', '/w')
        cli('create', busy)
        watcher = Follower(Cli('%s:%d' % proxy.address), '-t', '30s', 'watch',
                           '-R', '-n', str(1 + expected_events), '/w')
        assert b'watching /w' in next_line(
            watcher.process, 'the watch', stream=watcher.process.stderr)
        cli('create', '/w/before')
        assert watcher.line().startswith('created /w/before')
        proxy.refuse()
        cli('create', '/w/during')
        for _ in range(other_writes):
            conn.must('setData', path=busy, data=b'x', version=-1)
        wait_for(lambda: watch_count(server) == 0, 'the disconnection')
        proxy.allow()
        wait_for(lambda: watch_count(server) == 1, 'the restored watch')
        cli('create', '/w/after')
        equal(watcher.process.wait(30), 0)
        _, out, err = watcher.end()
        return ' '.join(line.split()[1] for line in out.splitlines()), err


def test_complete_replay_is_not_reported() -> None:
    paths, notices = watch_across_outage(0, 2)
    equal(paths, '/w/during /w/after')
    assert 'session: connected' in notices and 'gap' not in notices, notices


def test_overwritten_replay_buffer_is_reported() -> None:
    paths, notices = watch_across_outage(100, 1)
    equal(paths, '/w/after')
    equal(notices.count('gap: '), 1)


if __name__ == '__main__':
    named_tests.main(globals())
