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
    value. Raises ServerFailed when the deadline passes."""
    end = time.monotonic() + deadline_s
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise ServerFailed('waited %.0f s for %s' % (deadline_s, what))
        time.sleep(0.01)
