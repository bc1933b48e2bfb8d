"""A load that runs in a thread while a test disturbs the servers."""

import threading
from typing import Callable, Optional

from harness.checks import wait_for


class Background:
    """Calls step() repeatedly, with a pause between the calls, until the load
    is stopped or step() raises an exception. count is the number of calls
    that have returned."""

    def __init__(self, step: Callable[[], object], pause_s: float = 0) -> None:
        self.count = 0
        self.error: Optional[Exception] = None
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run, args=(step, pause_s),
                                       daemon=True)
        self.thread.start()

    def _run(self, step: Callable[[], object], pause_s: float) -> None:
        try:
            while not self.stopping.wait(pause_s):
                step()
                self.count += 1
        except Exception as error:
            self.error = error

    def check(self) -> None:
        if self.error is not None:
            raise AssertionError('the background load failed: %r' %
                                 self.error) from self.error

    def wait_progress(self, deadline_s: float = 30) -> None:
        """Waits until another step has succeeded."""
        before = self.count
        wait_for(lambda: self.count > before or self.error,
                 'progress of the background load', deadline_s)
        self.check()

    def stop(self) -> None:
        """Waits for the current step, and fails if any step has failed."""
        self.stopping.set()
        self.thread.join(60)
        assert not self.thread.is_alive(), 'the background load hangs'
        self.check()
