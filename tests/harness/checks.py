"""Assertions, and waiting for a condition with a deadline."""

import time
from typing import Any, Callable


class ServerFailed(Exception):
    """A process exited unexpectedly, or a deadline passed."""


def equal(value: object, wanted: object, what: object = '') -> None:
    assert value == wanted, '%s%r is not %r' % (
        '%s: ' % (what,) if what else '', value, wanted)


def wait_for(condition: Callable[..., Any], what: object,
             deadline_s: float = 20.0) -> Any:
    """Polls the condition until it returns a true value, and returns that
    value. Raises ServerFailed when the deadline passes. To save CPU time, the
    interval grows from 10 ms to 100 ms during a long wait."""
    began = time.monotonic()
    while True:
        value = condition()
        if value:
            return value
        waited_s = time.monotonic() - began
        if waited_s > deadline_s:
            raise ServerFailed('waited %.0f s for %s' % (deadline_s, what))
        time.sleep(min(max(waited_s / 10, 0.01), 0.1))
