#!/usr/bin/env python3
"""Tests the simulated disk on which the power failure tests rely."""

import os
import random
import sys
import tempfile
from pathlib import Path

from harness import named_tests
from harness.processes import capture
from harness.programs import SHIM
from harness.shim_disk import RECORD, ShimDisk

OVERWRITE = ('import os, sys; '
             'os.pwrite(os.open(sys.argv[1], os.O_WRONLY), b"new", 0)')


def test_a_restart_discards_a_partial_journal_record() -> None:
    for length in 1, RECORD.size, RECORD.size + 1:
        with tempfile.TemporaryDirectory() as directory:
            disk = ShimDisk(SHIM, directory + '/data')
            files = [Path(disk.directory, name) for name in 'abc']
            for file in files:
                file.write_text('old')
                capture([sys.executable, '-c', OVERWRITE, file], status=0,
                        env={**os.environ, **disk.env})
                assert file.read_text() == 'new'
                # Simulate a kill -9 during the write of the next record.
                journal = Path(disk.journal).read_bytes()
                Path(disk.journal).write_bytes(journal + journal[:length])
            disk.power_cut('all', random.Random(1))
            assert [file.read_text() for file in files] == ['old'] * 3
            disk.close()


if __name__ == '__main__':
    named_tests.main(globals())
