#!/usr/bin/env python3
"""Tests that corrald --check-config finds data files with the wrong owner."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Tuple

from harness import named_tests
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.programs import CORRALD

SERVER, STRANGER = 65534, 65533


def test_a_data_file_of_another_user_fails_the_check() -> None:
    if os.geteuid() != 0:
        raise named_tests.Skip('only root can change the owner of a file')
    with tempfile.TemporaryDirectory() as home:
        with CorralServer(directory=home) as server:
            server.corral('create', '/a')
            server.stop()
            data = Path(shutil.copytree(server.data_dir, home + '/copy[1]'))
        os.chmod(home, 0o755)
        program = shutil.copy(CORRALD, home)  # The build may be private.
        Path(home, 'check.cfg').write_text('dataDir=%s\nclientPort=0\n' % data)

        def check(user: int) -> Tuple[int, str]:
            done = subprocess.run(
                [program, '--check-config', home + '/check.cfg'], user=user,
                group=user, extra_groups=[], capture_output=True, text=True,
                timeout=60)
            return done.returncode, done.stderr

        def expect(user: int, status: int, path: Path) -> None:
            code, text = check(user)
            assert '%s, which belongs to' % path in text, text
            equal(code, status)

        expect(STRANGER, 0, data)  # The server may run as root.
        for path in data, *data.rglob('*'):
            os.chown(path, SERVER, SERVER)
        for name in 'notes', 'checkpoint.tar', 'log.1.gz':
            (data / name).touch(0o600)
        base = data / 'checkpoint/base.1'
        base.touch()
        base.chmod(0o444)
        for user in SERVER, 0:
            code, text = check(user)
            assert code == 0 and 'belongs to' not in text, text
        expect(STRANGER, 0, data)
        base.chmod(0o400)
        expect(SERVER, 1, base)
        segment = min(data.glob('log.*.*'))
        os.chown(segment, 0, 0)
        expect(SERVER, 1, segment)
        expect(0, 0, segment)
        os.chown(segment, 0, SERVER)
        segment.chmod(0o660)
        base.chmod(0o444)
        equal(check(SERVER)[0], 0)


if __name__ == '__main__':
    named_tests.main(globals())
