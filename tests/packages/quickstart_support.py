"""Locates ./quickstart, and finds free ports for its servers."""

import os
import random
import socket

from harness.ensemble import PORT_FIRST, PORT_LAST

QUICKSTART = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                          '..', '..', 'quickstart')
STEPS = (0, 707, 1707)  # from a client port to the others


def is_free(port):
    try:
        with socket.socket() as s:
            s.bind(('127.0.0.1', port))
            return True
    except OSError:
        return False


def free_base(count):
    while True:
        base = random.SystemRandom().randint(PORT_FIRST, PORT_LAST - 2000)
        if all(is_free(base + step + i) for step in STEPS
               for i in range(count)):
            return base
