"""Simulates a memory error in a server that the test has started."""

import os

from harness import named_tests
from harness.ensemble import Member

VALUE = b'the value that a memory error will damage'
# Larger mappings are a sanitizer's reserved address space.
MAPPING_MAX = 1 << 30


def flip_bit(member: Member) -> None:
    """Changes one bit in every copy of VALUE in the server's heap."""
    try:
        memory = open('/proc/%d/mem' % member.pid, 'r+b', 0)
    except PermissionError:
        raise named_tests.Skip("cannot write to the server's memory")
    with memory, open('/proc/%d/maps' % member.pid) as maps:
        for fields in map(str.split, maps.readlines()):
            start, end = (int(one, 16) for one in fields[0].split('-'))
            if fields[1] != 'rw-p' or fields[5:] not in ([], ['[heap]']) or \
                    end - start > MAPPING_MAX:
                continue
            data, at = os.pread(memory.fileno(), end - start, start), -1
            while (at := data.find(VALUE, at + 1)) >= 0:
                os.pwrite(memory.fileno(), bytes([VALUE[0] ^ 1]), start + at)
