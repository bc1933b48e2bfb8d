#!/usr/bin/env python3
"""Tests that the CLI and the HTTP API refuse to export from ClickHouse Keeper.
A proxy in front of a Corral server stands in for Keeper."""

import contextlib
import json
import os
import socket
from typing import Iterator, List

from harness import named_tests, zkwire
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web, server_and_web
from harness.proxy import Proxy


def paths(export: str) -> List[str]:
    return [json.loads(line)['path'] for line in export.splitlines()[1:-1]]


def probe(path: str) -> bytes:
    return bytes(zkwire.request(-18, 'exists', path=path, watch=False))


class KeeperProxy(Proxy):
    """Makes Corral's virtual znode appear at the path of Keeper's."""

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        data = data.replace(probe('corral:history'), probe('/missing'))
        data = data.replace(probe('/keeper/api_version'),
                            probe('corral:history'))
        return super()._pass(data, sink, way)


@contextlib.contextmanager
def imitate_keeper(server: CorralServer) -> Iterator[str]:
    for path in '/keeper/api_version', '/app/keeper', '/keepers':
        Cli(server.hosts)('create', '-p', path, '2')
    with contextlib.closing(KeeperProxy(server.address)) as proxy:
        yield proxy.hosts


def test_export_from_clickhouse_keeper_requires_force() -> None:
    with CorralServer() as server, imitate_keeper(server) as hosts:
        for chroot, expected in (
                ('', ['/', '/app', '/keepers', '/app/keeper']),
                ('/app', ['/', '/keeper'])):
            cli = Cli(hosts + chroot)
            status, out, error = cli.result('export', '/')
            equal((status, out), (1, b''))
            assert b'sequence numbers' in error and b'--force' in error, error
            status, out, error = cli.result('-q', 'export', '--force', '/')
            equal((status, paths(out.decode())), (0, expected))
            equal(b'skipping /keeper' in error, not chroot)
            with Web('--servers', hosts + chroot) as web:
                reply = web('GET', '/v1/export/')
                equal(reply.status, 400)
                assert 'sequence numbers' in reply.json['message']
                equal(paths(web('GET', '/v1/export/?force').text), expected)
        file = os.path.join(server.directory, 'export')
        Cli(hosts)('export', '/app', file, status=1)
        assert not os.path.exists(file)


def test_clickhouse_keeper_system_znodes_are_never_exported() -> None:
    with CorralServer() as server, imitate_keeper(server) as hosts, \
            Web('--servers', hosts) as web:
        for chroot, path in (('', '/keeper'), ('', '/keeper/api_version'),
                             ('/keeper', '/')):
            cli = Cli(hosts + chroot)
            equal(cli('export', '--force', path, status=1), '')
        equal(web('GET', '/v1/export/keeper?force').status, 400)


def test_an_ordinary_znode_named_keeper_is_exported() -> None:
    with server_and_web() as (server, web):
        cli = Cli(server.hosts)
        cli('create', '-p', '/keeper/api_version')
        for export in (cli('export', '/'), cli('export', '--force', '/'),
                       web('GET', '/v1/export/?force').text):
            equal(paths(export), ['/', '/keeper', '/keeper/api_version'])
        cli('create', '-p', '/app/keeper/api_version')
        equal(paths(Cli(server.hosts + '/app')('export', '/')),
              ['/', '/keeper', '/keeper/api_version'])


if __name__ == '__main__':
    named_tests.main(globals())
