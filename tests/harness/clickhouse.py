"""The real ClickHouse client, as part of chDB (embedded ClickHouse).

A process can contain only one engine, so each instance of the ClickHouse class
runs this module as a child process. chDB is installed from PyPI on first use,
unless the environment variable CHDB names a directory that contains it."""

import importlib.util
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Tuple

from harness import SOURCE, named_tests
from harness.processes import capture, end_hard, next_line

# This release has no build for Python 3.15, which is why .python-version names
# 3.14. In chDB 26.12.0, S3Queue tables never start to process files.
VERSION = '26.11.1'
CONFIG = """<clickhouse>
  <zookeeper><node><host>%s</host><port>%d</port></node>%s</zookeeper>
  <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
  <allow_experimental_transactions>1</allow_experimental_transactions>
  <send_crash_reports><enabled>false</enabled></send_crash_reports>
</clickhouse>
"""


class QueryFailed(Exception):
    """ClickHouse reported an error."""


def install() -> str:
    """Returns the directory that contains chDB, installing it if necessary."""
    if os.environ.get('CHDB'):
        return os.path.abspath(os.environ['CHDB'])
    target = Path(SOURCE, 'build-tests', 'chdb-' + VERSION)
    if not target.exists():
        target.parent.mkdir(exist_ok=True)
        # Rename the directory last, in case the installation is interrupted.
        with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
            done = capture(
                [sys.executable, '-m', 'pip', 'install', '--quiet',
                 '--no-deps', '--only-binary=:all:', '--target',
                 scratch + '/new', 'chdb-core==' + VERSION],
                merge=True, timeout=300)
            if 'from versions: none' in done.stdout:
                raise named_tests.Skip('PyPI is unreachable, or has no '
                                       'chdb-core for this platform')
            assert done.returncode == 0, done.stdout
            try:
                os.rename(scratch + '/new', target)
            except OSError:
                if not target.exists():  # Another test may have installed it.
                    raise
    return str(target)


class ClickHouse:
    """An engine that uses the server at address for coordination. The settings
    are added to the zookeeper section of its configuration."""

    def __init__(self, address: Tuple[str, int], **settings: object) -> None:
        library = os.path.join(install(), 'chdb', '_chdb.abi3.so')
        self.directory = tempfile.mkdtemp(prefix='clickhouse-')
        Path(self.directory, 'config.xml').write_text(CONFIG % (
            *address, ''.join('<%s>%s</%s>' % (name, value, name)
                              for name, value in settings.items())))
        # Keep the S3 client away from the user's credentials and proxies, and
        # from the instance metadata service.
        env = {'AWS_EC2_METADATA_DISABLED': 'true', 'HOME': self.directory,
               'AWS_ACCESS_KEY_ID': 'key', 'AWS_SECRET_ACCESS_KEY': 'secret',
               'AWS_DEFAULT_REGION': 'us-east-1',
               'PYTHONPATH': os.path.join(SOURCE, 'tests')}
        self.process: Any = subprocess.Popen(
            [sys.executable, '-B', '-m', __name__, library, self.directory],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env)
        # Retries would hide errors and lost connections.
        self.query('SET keeper_max_retries=0, insert_keeper_max_retries=0, '
                   'max_threads=1')

    def query(self, sql: str) -> str:
        """Returns the result as CSV, or raises QueryFailed."""
        print(json.dumps(sql), file=self.process.stdin, flush=True)
        ok, text = json.loads(next_line(self.process, sql, 120))
        if not ok:
            raise QueryFailed(text)
        return text

    def error(self, sql: str) -> str:
        """Returns the error message of a query that must fail."""
        try:
            self.query(sql)
        except QueryFailed as error:
            return str(error)
        raise AssertionError('the query succeeded: ' + sql)

    def __enter__(self) -> 'ClickHouse':
        return self

    def __exit__(self, *_: object) -> None:
        with self.process:
            end_hard(self.process)
        shutil.rmtree(self.directory)


def run_engine(library: str, directory: str) -> None:
    # Load only the extension module. Importing the package starts and stops an
    # engine, after which S3Queue tables cannot start.
    spec: Any = importlib.util.spec_from_file_location('_chdb', library)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    engine = module.connect(
        '%s/data?config-file=%s/config.xml' % (directory, directory))
    for line in sys.stdin:
        try:
            result = True, str(engine.query(json.loads(line), 'CSV')).strip()
        except Exception as error:
            result = False, str(error)
        print(json.dumps(result), flush=True)
    os._exit(0)  # A normal exit would wait for a server that may be gone.


if __name__ == '__main__':
    run_engine(*sys.argv[1:])
