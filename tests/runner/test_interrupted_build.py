#!/usr/bin/env python3
"""Tests that scripts/testbuild.sh recovers after a build has been killed."""

import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from job import ROOT

# Each step kills the whole build halfway if the file kill-STEP exists.
CONFIGURE = '''#!/bin/sh
echo 'srcdir = ../..' >Makefile
if rm ../../kill-configure; then kill -KILL 0; fi
cat ../../Makefile.in >>Makefile
'''
MAKEFILE = '''first second:
\techo $@ >>../../made
\tuntil [ $@ -nt make.log ]; do echo partial >$@; done
\tif rm ../../kill-$@; then kill -KILL 0; fi
\techo complete >$@
'''


class InterruptedBuildTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT + '/scripts', self.root / 'scripts')
        (self.root / 'Makefile.in').write_text(MAKEFILE)
        (self.root / 'configure').write_text(CONFIGURE)
        (self.root / 'configure').chmod(0o755)

    def build(self, *targets: str) -> int:
        return subprocess.call(
            [self.root / 'scripts/testbuild.sh', 'gcc', *targets],
            start_new_session=True, timeout=60)

    def check_recovery(self, step: str) -> None:
        (self.root / ('kill-' + step)).touch()
        self.assertEqual(self.build('second'), -signal.SIGKILL)
        self.assertEqual(self.build('first', 'second'), 0)
        self.assertEqual((self.root / 'build-tests/gcc/second').read_text(),
                         'complete\n')

    def test_a_partial_makefile_is_replaced(self) -> None:
        self.check_recovery('configure')

    def test_only_the_outputs_of_the_killed_build_are_remade(self) -> None:
        self.assertEqual(self.build('first'), 0)
        self.check_recovery('second')
        self.assertEqual((self.root / 'made').read_text().split(),
                         ['first', 'second', 'second'])


if __name__ == '__main__':
    unittest.main()
