#!/usr/bin/env python3
"""The default_acl option protects every znode that a client creates without an
explicit ACL, on both Corral and Apache ZooKeeper."""

import ctypes
from typing import Any, Callable, Dict, List

from kazoo.exceptions import NoNodeError
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server_if_long
from harness.kazoo_client import Kazoo
from harness.libcorral import (BAD_ARGUMENTS, INVALID_ACL, NO_AUTH,
                               WAIT_FOREVER, Client, Failed, Handle, check,
                               create)

LOGIN = 'anna:secret'
PROTECTED = [make_digest_acl('anna', 'secret', all=True)]
IGNORE_CHANGE = libcorral.ChangeFn(lambda *_: None)
CREATOR, OPEN = (
    ctypes.addressof(Handle.in_dll(libcorral.library, 'corral_acl_' + name))
    for name in ('creator', 'open'))


class AclEntry(ctypes.Structure):
    _fields_ = [('perms', ctypes.c_int), ('scheme', ctypes.c_char_p),
                ('id', ctypes.c_char_p)]


class AclList(ctypes.Structure):
    _fields_ = [('items', ctypes.POINTER(AclEntry)),
                ('count', ctypes.c_size_t)]


def use_create(client: Client, path: str) -> None:
    check('make_path_wait', client.handle, path)
    check('create_wait', client.handle, path + '/single', '', 0, None, None)
    operation = libcorral.Operation(path=path.encode() + b'/multi')
    check('multi_wait', client.handle, ctypes.byref(operation), 1, None)


def use_lock(client: Client, path: str) -> None:
    check('claim_acquire_wait', client.claim(path), WAIT_FOREVER)


def use_semaphore(client: Client, path: str) -> None:
    for layout in (0, 1):
        semaphore = client.claim('%s%d' % (path, layout), 3, 2, layout)
        check('claim_acquire_wait', semaphore, WAIT_FOREVER)


def use_queue(client: Client, path: str) -> None:
    queue = client.queue(path)
    for _ in range(2):
        check('queue_put_wait', queue, 'job', 3, 100)
    item = create('queue_take_wait', queue, WAIT_FOREVER)
    client.recipes.insert(0, ('item_return_wait', item, ()))


def use_barrier(client: Client, path: str) -> None:
    check('barrier_raise_wait', client.handle, path)


def lift_barrier(client: Client, path: str) -> None:
    check('barrier_lift_wait', client.handle, path)


def use_double_barrier(client: Client, path: str) -> None:
    barrier = client.recipe('double_barrier_create', 'double_barrier_destroy',
                            path, 1)
    check('double_barrier_enter_wait', barrier, WAIT_FOREVER)


def use_group(client: Client, path: str) -> None:
    member = client.recipe('member_join', 'member_leave', path, 'one', '', 0,
                           None, None)
    check('member_wait', member, WAIT_FOREVER)


def use_counter(client: Client, path: str) -> None:
    check('counter_add_wait', client.handle, path, 0, 1, None)


def use_partition(client: Client, path: str) -> None:
    options = libcorral.PartitionOptions(count=1, changed=IGNORE_CHANGE)
    partition = client.recipe('partition_join', 'partition_leave', path,
                              ctypes.byref(options))
    wait_for(lambda: libcorral.call('partition_held', partition, 0) & 0xff,
             'the partition to be acquired')


# Omits use_partition(), which reports its errors only to a callback.
USES = [use_create, use_lock, use_semaphore, use_queue, use_barrier,
        use_double_barrier, use_group, use_counter]


def code_of(function: Callable[..., Any], *args: Any, **options: Any) -> int:
    try:
        function(*args, **options)
    except Failed as failure:
        return failure.code
    return libcorral.OK


def subtree_acls(zk: Kazoo, path: str) -> Dict[str, List[Any]]:
    """Maps each path to its ACL. Skips znodes that are deleted meanwhile."""
    children, acl = zk.get_children_async(path), zk.get_acls_async(path)
    try:
        found, names = {path: acl.get()[0]}, children.get()
    except NoNodeError:
        return {}
    for name in names:
        found.update(subtree_acls(zk, path + '/' + name))
    return found


@each_server_if_long
def test_every_recipe_creates_protected_znodes(s: Server) -> None:
    for use in USES + [use_partition]:
        top = s.path()
        with Client(s.hosts, LOGIN, default_acl=CREATOR) as owner, \
                Client(s.hosts, 'bob:other') as stranger, \
                Kazoo(s.hosts, LOGIN) as zk:
            use(owner, top + '/parent/recipe')
            acls = subtree_acls(zk, top)
            assert len(acls) >= 3, (use, acls)
            for path, acl in acls.items():
                equal(acl, PROTECTED, path)
            equal(libcorral.call('get_wait', stranger.handle, top, None, None),
                  NO_AUTH)
            attempt = lift_barrier if use is use_barrier else use
            if use in USES:
                equal(code_of(attempt, stranger, top + '/parent/recipe'),
                      NO_AUTH, use)


@each_server_if_long
def test_a_chroot_that_the_client_creates_gets_the_default_acl(
        s: Server) -> None:
    top = s.path()
    with Client(s.hosts + top, LOGIN, default_acl=CREATOR) as owner, \
            Kazoo(s.hosts, LOGIN) as zk:
        use_lock(owner, '/lock')
        equal(zk.get_acls(top)[0], PROTECTED)


@each_server_if_long
def test_an_explicit_acl_takes_precedence(s: Server) -> None:
    top = s.path()
    with Client(s.hosts, LOGIN, default_acl=CREATOR) as owner, \
            Kazoo(s.hosts, LOGIN) as zk:
        lock = owner.recipe('claim_create', 'claim_destroy', top,
                            ctypes.byref(libcorral.ClaimOptions(acl=OPEN)))
        check('claim_acquire_wait', lock, WAIT_FOREVER)
        check('create_wait', owner.handle, top + '/open', '', 0,
              (ctypes.c_int64 * 3)(0, 0, OPEN), None)
        equal(list(subtree_acls(zk, top).values()),
              [PROTECTED] + 3 * [OPEN_ACL_UNSAFE])


@each_server_if_long
def test_recipes_report_an_acl_that_the_server_rejects(s: Server) -> None:
    """corral_acl_creator is invalid until the client has authenticated."""
    for use in USES:
        with Client(s.hosts, default_acl=CREATOR) as anonymous:
            equal(code_of(use, anonymous, s.path() + '/recipe'), INVALID_ACL,
                  use)


@each_server_if_long
def test_default_acl_is_copied_and_validated(s: Server) -> None:
    scheme, path = ctypes.create_string_buffer(b'auth'), s.path()
    entry = AclEntry(31, ctypes.cast(scheme, ctypes.c_char_p), b'')
    acl = AclList(ctypes.pointer(entry), 1)
    with Client(s.hosts, LOGIN, default_acl=ctypes.addressof(acl)) as owner, \
            Kazoo(s.hosts, LOGIN) as zk:
        scheme.value, entry.perms, entry.id = b'none', 1, None
        check('make_path_wait', owner.handle, path)
        equal(zk.get_acls(path)[0], PROTECTED)
    for invalid in acl, AclList(ctypes.pointer(entry), 0), AclList(None, 1):
        equal(code_of(Client, s.hosts, default_acl=ctypes.addressof(invalid)),
              BAD_ARGUMENTS)
        assert 'default_acl' in libcorral.reason()


if __name__ == '__main__':
    named_tests.main(globals())
