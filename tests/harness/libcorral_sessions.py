"""Takes over or expires the session of a libcorral.Client."""

from typing import Any

from harness import zkwire
from harness.libcorral import Client, call


def take_over(s: Any, client: Client) -> Any:
    session = call('session', client.handle)
    return zkwire.open_session(s.address, session=session.id,
                               password=bytes(session.password))


def expire(s: Any, client: Client) -> None:
    with take_over(s, client) as conn:
        conn.must('closeSession')
