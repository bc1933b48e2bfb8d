#!/usr/bin/env python3
"""Tests that an operator can find out why clients are disconnected without
restarting the server."""

import re
import signal
import socket
from pathlib import Path
from typing import Dict

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import ask


def disconnects(server: CorralServer) -> Dict[str, int]:
    text = ask(server.http_port(), '/metrics').text
    return {reason: int(count) for reason, count in re.findall(
        r'^corral_client_disconnects_total\{reason="(.*)"\} (\d+)$', text,
        re.M)}


def send_and_wait_for_close(server: CorralServer, data: bytes) -> None:
    with socket.create_connection(server.address, 20) as connection:
        connection.sendall(data)
        while connection.recv(4096):
            pass


def reload_with(server: CorralServer, original: str, lines: str) -> None:
    """Returns after the reload, which precedes the handling of SIGUSR1."""
    before = server.log_text().count('event=signal_ignored')
    Path(server.directory, 'zoo.cfg').write_text(original + lines)
    server.process.send_signal(signal.SIGHUP)
    server.process.send_signal(signal.SIGUSR1)
    wait_for(lambda: server.log_text().count('event=signal_ignored') > before,
             'the reload')


def logs_connections(server: CorralServer) -> bool:
    """Returns after the loop has logged a later signal, so that any line about
    the connection has been written."""
    before = server.log_text()
    send_and_wait_for_close(server, b'ruok')
    server.process.send_signal(signal.SIGUSR2)
    wait_for(lambda: 'signal_ignored' in server.log_text()[len(before):],
             'the signal')
    return 'event=client_gone' in server.log_text()[len(before):]


def test_disconnections_are_counted_by_reason() -> None:
    for threads in (0, 2):
        with CorralServer(ADMIN + 'clientThreads=%d\n' % threads) as server:
            for _ in range(3):
                zkwire.open_session(server.address).close()
            send_and_wait_for_close(server, b'\0\0\0\1x')
            send_and_wait_for_close(server, b'GET / HTTP/1.0\r\n\r\n')
            wait_for(lambda: sum(disconnects(server).values()) >= 5,
                     'five disconnections')
            equal(disconnects(server), {
                'closed by the client': 3, 'malformed handshake': 1,
                'client sent an HTTP request to the ZooKeeper client port': 1})


def test_sighup_reloads_the_log_level() -> None:
    with CorralServer() as server:
        original = Path(server.directory, 'zoo.cfg').read_text()
        assert not logs_connections(server)
        reload_with(server, original, 'logLevel=debug\n')
        assert 'event=reloaded what=logLevel' in server.log_text()
        assert logs_connections(server)

        reload_with(server, original, 'logLevel=loud\n')
        assert re.search(r'level=warn event=config text="cannot reload '
                         r'logLevel: .*zoo.cfg:\d+: .*loud', server.log_text())
        assert logs_connections(server)

        reload_with(server, original, '')
        assert not logs_connections(server)


def test_command_line_level_survives_a_reload() -> None:
    with CorralServer(args=['--log-level', 'debug']) as server:
        original = Path(server.directory, 'zoo.cfg').read_text()
        reload_with(server, original, 'logLevel=info\n')
        assert logs_connections(server)


if __name__ == '__main__':
    named_tests.main(globals())
