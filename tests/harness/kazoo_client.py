"""Convenience wrappers for kazoo, the Python client."""

from typing import Any

from kazoo import exceptions
from kazoo.client import KazooClient
from harness.checks import wait_for


class Kazoo(KazooClient):
    """The login is a USER:PASSWORD pair for the digest scheme, and the options
    are those of KazooClient. A with statement disconnects the client."""

    def __init__(self, hosts: str, login: str = '', **options: Any) -> None:
        if login:
            options['auth_data'] = [('digest', login)]
        super().__init__(hosts, **options)
        self.start(timeout=60)

    def disconnect(self) -> None:
        """Closes the session, and frees the resources of the client."""
        self.stop()
        self.close()

    def __enter__(self) -> 'Kazoo':
        return self

    def __exit__(self, *_: object) -> None:
        self.disconnect()


def despite_connection_loss(call: Any, *args: Any,
                            deadline_s: float = 30) -> Any:
    """Repeats an idempotent call until it has a result. An expired session
    raises an exception, as all other errors do."""
    def attempt() -> Any:
        try:
            return [call(*args)]
        except (exceptions.ConnectionLoss, exceptions.ConnectionClosedError,
                exceptions.SessionMovedError):
            return None

    return wait_for(attempt, 'a connection', deadline_s)[0]
