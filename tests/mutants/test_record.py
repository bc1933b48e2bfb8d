#!/usr/bin/env python3
"""What record.py makes of a patch when the code that it changes has moved."""
import os
import shutil
import subprocess
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
CODE = '''bool holds(int sum, int total)
{
    return sum * 2 > total;
}

int twice(int number)
{
    return number * 2;
}
'''
PATCH = '''half is a quorum
--- a/zab/quorum.c
+++ b/zab/quorum.c
@@ -3 +3 @@
-    return sum * 2 > total;
+    return sum * 2 >= total;
'''


@unittest.skipUnless(shutil.which('git'), 'git is not installed')
class Record(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = directory.name
        for name in 'mutant.py', 'record.py':
            os.makedirs(self.path('tests/mutants'), exist_ok=True)
            shutil.copy(os.path.join(HERE, name), self.path('tests/mutants'))
        self.write('tests/mutants/patches/07.patch', PATCH)
        self.write('zab/quorum.c', CODE)
        for command in (['init', '-q'], ['add', '.'],
                        ['-c', 'user.name=test', '-c', 'user.email=test',
                         'commit', '-q', '-m', 'as recorded']):
            subprocess.run(['git', *command], cwd=self.root, check=True)

    def path(self, name: str) -> str:
        return os.path.join(self.root, name)

    def write(self, name: str, text: str) -> None:
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), 'w', encoding='utf-8') as f:
            f.write(text)

    def patch(self) -> str:
        with open(self.path('tests/mutants/patches/07.patch'),
                  encoding='utf-8') as f:
            return f.read()

    def record(self, argument: str) -> int:
        return subprocess.run(
            [self.path('tests/mutants/record.py'), argument],
            stdout=subprocess.DEVNULL, check=False).returncode

    def test_a_patch_still_applies_after_lines_are_inserted(self) -> None:
        self.write('zab/quorum.c', '#include "zab/zab.h"\n\n' + CODE)
        self.assertEqual(self.record('--check'), 0)

    def test_a_patch_that_matches_two_places_is_rejected(self) -> None:
        self.write('zab/quorum.c', CODE + CODE)
        self.assertEqual(self.record('--check'), 1)

    def test_a_patch_follows_code_moved_to_another_file(self) -> None:
        self.write('zab/quorum.c', '')
        self.write('zab/count.c', CODE)
        self.assertEqual(self.record('--check'), 1)
        self.assertEqual(self.record('7'), 0)
        self.assertEqual(self.record('--check'), 0)
        self.assertIn('+++ b/zab/count.c\n', self.patch())

    def test_a_conflicting_patch_can_be_resolved_manually(self) -> None:
        self.write('zab/quorum.c', CODE.replace('total;', 'all;'))
        self.assertEqual(self.record('7'), 1)
        self.assertEqual(self.record('7'), 1)  # not solved yet
        self.assertEqual(self.patch(), PATCH)
        self.write('build-mutant-7/zab/quorum.c',
                   CODE.replace('> total;', '>= all;'))
        self.assertEqual(self.record('7'), 0)
        self.assertEqual(self.record('--check'), 0)
        self.assertIn('\n+    return sum * 2 >= all;\n', self.patch())
        self.assertFalse(os.path.exists(self.path('build-mutant-7')))


if __name__ == '__main__':
    unittest.main()
