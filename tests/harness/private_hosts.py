"""Gives a program its own /etc/hosts, which the test can change."""

import contextlib
import subprocess
import tempfile

from harness import named_tests


class PrivateHosts(contextlib.ExitStack):
    """Start the program with the words in `prefix`."""

    def __init__(self, lines: str) -> None:
        if subprocess.run(['unshare', '-m', 'true'],
                          capture_output=True).returncode != 0:
            raise named_tests.Skip('no mount namespaces here')
        super().__init__()
        self.file, switch = (self.enter_context(
            tempfile.NamedTemporaryFile('w')) for _ in range(2))
        print('hosts: files', file=switch, flush=True)
        self.prefix = ('unshare', '-m', 'sh', '-c',
                       'mount --bind "$0" /etc/hosts && '
                       'mount --bind "$1" /etc/nsswitch.conf && '
                       'shift && exec "$@"', self.file.name, switch.name)
        self.publish(lines)

    def publish(self, lines: str) -> None:
        self.file.seek(0)
        print(lines, file=self.file, flush=True)
        self.file.truncate()
