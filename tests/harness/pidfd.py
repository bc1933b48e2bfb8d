"""Process file descriptors. The portable builds of Python lack these system
calls, so this module uses the C library."""

import ctypes
import os

LIBC = ctypes.CDLL(None, use_errno=True)


def _checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def open_process(pid: int) -> int:
    """Returns a descriptor that becomes readable when the process exits."""
    return _checked(LIBC.pidfd_open(pid, 0))


def send_signal(fd: int, number: int) -> None:
    _checked(LIBC.pidfd_send_signal(fd, number, None, 0))
