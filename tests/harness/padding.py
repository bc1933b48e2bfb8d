"""Gives a znode enough children that libcorral's recipes take their shortcuts
for many participants."""

from harness.kazoo_client import Kazoo

PADDING = 32


def pad(zk: Kazoo, path: str) -> str:
    """Adds children that the lock recipes ignore. Returns path."""
    zk.ensure_path(path)
    for result in [zk.create_async('%s/pad%d' % (path, number))
                   for number in range(PADDING)]:
        result.get()
    return path
