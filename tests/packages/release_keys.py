"""Creates throwaway signing keys for the tests of scripts/release."""

import contextlib
import os
import tempfile
from pathlib import Path
from typing import Iterator

from debian import run


@contextlib.contextmanager
def private_keyring() -> Iterator[None]:
    """Makes gpg use an empty keyring instead of the user's."""
    with tempfile.TemporaryDirectory(prefix='corral-keys-') as home:
        os.environ['GNUPGHOME'] = home
        try:
            yield
        finally:
            run('gpgconf', '--homedir', home, '--kill', 'gpg-agent')


def new_key(owner: str, algorithm: str = 'ed25519') -> str:
    """Creates a key, and returns the path of the exported public key."""
    run('gpg', '--batch', '--passphrase', '', '--quick-generate-key', owner,
        algorithm, 'sign', 'never')
    return export_key(owner)


def export_key(owner: str) -> str:
    path = str(Path(os.environ['GNUPGHOME'], owner.split()[0] + '.asc'))
    run('gpg', '--yes', '--armor', '--output', path, '--export', owner)
    return path
