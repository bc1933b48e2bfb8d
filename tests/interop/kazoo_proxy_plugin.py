"""A pytest plugin that connects the clients of kazoo's tests to corral proxy
instead of the servers."""

from typing import Any, Optional

from harness.guard_support import CorralProxy
from kazoo.testing.harness import KazooTestHarness

proxy: Optional[CorralProxy] = None


def proxy_address(test: Any) -> str:
    global proxy
    if proxy is None:
        proxy = CorralProxy(','.join('127.0.0.1:%d' % server.client_port
                                     for server in test.cluster))
    return proxy.hosts


def pytest_configure() -> None:
    KazooTestHarness.servers = property(proxy_address)


def pytest_unconfigure() -> None:
    assert proxy is not None, 'no test has used the proxy'
    proxy.kill()
