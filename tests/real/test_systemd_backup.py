#!/usr/bin/env python3
"""Runs the crontab line and the archive setup of the manual under a real
systemd.

Run as root: tests/real/test_systemd_backup.py [TEST...]"""

import re
import shlex
import textwrap
from pathlib import Path

import systemd_service  # This import makes the modules below available.
from harness import named_tests
from harness.checks import equal, wait_for
from real_system import SOURCE
from systemd_service import extra_config, run, try_run

script_fixture = systemd_service.script_fixture


def documented(text: str) -> str:
    """Returns the code block of the backup guide that contains the text."""
    page = Path(SOURCE, 'docs/operate/backup.md').read_text()
    block, = [block for block in re.findall(r'(?m)(?:^    .*\n)+', page)
              if text in block]
    return textwrap.dedent(block)


def run_scheduled_backup() -> str:
    """Runs the crontab line as cron does. Returns the name of the backup."""
    command = documented('0 3 * * *').split(maxsplit=5)[5]
    assert not re.search(r'(?<!\\)%', command), 'cron treats % as a newline'
    run('rm -rf /var/backups')
    equal(run('env -i HOME=/root PATH=/usr/bin:/bin /bin/sh -c %s 2>&1' %
              shlex.quote(command.replace('\\%', '%'))), '')
    return run('ls /var/backups/corral.[1-7]').strip()


def test_an_archive_that_the_unit_makes_read_only_is_reported() -> None:
    with extra_config('archiveDir=/srv/archive'):
        run('install -d -o corral /srv/archive; systemctl restart corral')
        wait_for(lambda: try_run('corral status').returncode == 1, 'a problem')
        assert 'Read-only file system' in \
            try_run('corral --json status').stdout


def test_the_documented_lines_allow_a_point_in_time_recovery() -> None:
    with extra_config('archiveSeconds=1'):
        run(documented('ReadWritePaths'))
        backup = run_scheduled_backup()
        run('corral create /order wanted')
        zxid, = re.findall(r'(?i)mzxid\W+(0x\w+)', run('corral stat /order'))
        run('corral set /order mistake')
        wait_for(lambda: try_run('grep -l mistake /mnt/archive/log.*').stdout,
                 'the archive', 60)
        run('corral status')
        run('corral restore --yes %s --archive /mnt/archive --at %s' %
            (backup, zxid))
        equal(run('corral get /order'), 'wanted')
        # A missing archive must not keep the service from starting.
        run('mv /mnt/archive /mnt/gone; systemctl restart corral')
        wait_for(lambda: try_run('corral status').returncode == 1, 'a problem')


if __name__ == '__main__':
    named_tests.main(globals())
