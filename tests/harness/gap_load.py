"""The workload "gap" of corral-bench, which verifies its writes while a test
restarts servers."""

import fcntl
import json
import subprocess
import termios
from typing import Any, Dict

from harness.checks import wait_for
from harness.processes import end_hard, next_line
from harness.programs import CORRAL_BENCH

FAULTS = ('expired', 'lost', 'twice', 'zxids_back', 'refused', 'unverified',
          'unanswered')


class GapLoad:
    """The arguments are additional options of corral-bench."""

    def __init__(self, hosts: str, arguments: str) -> None:
        self.process: Any = subprocess.Popen(
            [CORRAL_BENCH, '-s', hosts, 'gap', '--marks', '--json',
             '--no-progress', *arguments.split()], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True)
        assert next_line(self.process, 'the load') == 'running\n'

    def mark(self, name: str) -> None:
        """Starts a new section of the results."""
        self.process.stdin.write(name + '\n')
        self.process.stdin.flush()
        # Wait until the mark was read, so that it precedes the next event.
        wait_for(lambda: fcntl.ioctl(self.process.stdin, termios.FIONREAD,
                                     bytes(4)) == bytes(4), 'the mark')

    def finish(self, resumed: int = 0) -> Dict[str, Any]:
        """Stops the load, and returns its results. They must show no faults,
        and at least this many resumed sessions."""
        out, _ = self.process.communicate(timeout=120)
        assert self.process.returncode == 0, out
        result: Dict[str, Any] = json.loads(out)
        assert not any(result[name] for name in FAULTS), result
        assert result['operations'] > 0, result
        assert result['resumed'] >= resumed, result
        return result

    def __enter__(self) -> 'GapLoad':
        return self

    def __exit__(self, *_: object) -> None:
        end_hard(self.process)
