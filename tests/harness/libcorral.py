"""Calls libcorral through ctypes, for tests of its codes and reasons."""

import ctypes
import json
import os
import platform
import subprocess
import sys
from typing import Any, List

from harness.programs import LIBRARIES, uses_asan

OK, CONNECTION_LOSS, MARSHALLING_ERROR, TIMEOUT, BAD_ARGUMENTS = \
    0, -4, -5, -7, -8
NO_AUTH, EXPIRED, QUOTA, LOST = -102, -112, -125, -1003
NO_NODE, NOT_EMPTY, INVALID_ACL, CLOSING = -101, -111, -114, -116
WAIT_FOREVER = -2 ** 31

Handle = ctypes.c_void_p
CodeFn = ctypes.CFUNCTYPE(None, Handle, ctypes.c_int)
ChangeFn = ctypes.CFUNCTYPE(None, Handle, ctypes.c_int)  # ignores the rest


class Options(ctypes.Structure):
    """struct corral_options. Arrays stand in for fields that no test sets."""
    _fields_ = [('hosts', ctypes.c_char_p), ('timeout_ms', ctypes.c_int),
                ('listener_to_base', Handle * 3), ('flags', ctypes.c_bool * 4),
                ('resume', Handle), ('outstanding_max', ctypes.c_size_t),
                ('outstanding_bytes_max', ctypes.c_size_t),
                ('reply_size_max', ctypes.c_uint32),
                ('request_size_max', ctypes.c_uint32), ('log', Handle * 2),
                ('log_level', ctypes.c_int), ('tls', ctypes.c_int),
                ('tls_ca_to_helper', Handle * 11), ('default_acl', Handle),
                ('no_replay', ctypes.c_int64),
                ('no_early_moves', ctypes.c_int64),
                ('renew_session', ctypes.c_int64)]


class Stat(ctypes.Structure):
    """The leading fields of struct corral_stat."""
    _fields_ = [('czxid_to_mtime', ctypes.c_int64 * 4),
                ('versions', ctypes.c_int32 * 3),
                ('ephemeral_owner', ctypes.c_int64),
                ('data_length', ctypes.c_int32)]


class Result(ctypes.Structure):
    """struct corral_result."""
    _fields_ = [('code', ctypes.c_int), ('zxid', ctypes.c_int64),
                ('path', ctypes.c_char_p), ('data', Handle),
                ('data_len', ctypes.c_size_t), ('stat', ctypes.POINTER(Stat)),
                ('names', ctypes.POINTER(ctypes.c_char_p)),
                ('names_count', ctypes.c_size_t), ('acl', Handle),
                ('acl_count', ctypes.c_size_t), ('number', ctypes.c_int32),
                ('parts', Handle), ('parts_count', ctypes.c_size_t)]


ResultFn = ctypes.CFUNCTYPE(None, Handle, ctypes.POINTER(Result))


class ClaimOptions(ctypes.Structure):
    _fields_ = [('kind', ctypes.c_int), ('layout', ctypes.c_int),
                ('leases', ctypes.c_int), ('data', ctypes.c_char_p),
                ('data_len', ctypes.c_size_t), ('acl', Handle),
                ('changed', Handle), ('changed_arg', Handle),
                ('fast_handover', ctypes.c_int64)]


class PartitionOptions(ctypes.Structure):
    _fields_ = [('count', ctypes.c_int), ('names', Handle),
                ('data', Handle), ('data_len', ctypes.c_size_t),
                ('acl', Handle), ('changed', ChangeFn), ('ended', CodeFn),
                ('arg', Handle)]


class Operation(ctypes.Structure):
    _fields_ = [('type', ctypes.c_int), ('path', ctypes.c_char_p),
                ('data', Handle), ('len', ctypes.c_size_t),
                ('version', ctypes.c_int32), ('create', ctypes.c_int64 * 3),
                ('queue', Handle), ('priority', ctypes.c_int64)]


class Session(ctypes.Structure):
    _fields_ = [('id', ctypes.c_int64), ('password', ctypes.c_uint8 * 16)]


def preload_asan() -> None:
    """Restarts Python with the runtime of AddressSanitizer, which must be the
    first library in a process. The restarted script restores the environment,
    so that the programs that it starts are still checked for leaks."""
    saved = os.environ.pop('CORRAL_SAVED_ENVIRONMENT', None)
    if saved is not None:
        os.environ.clear()
        os.environ.update(json.loads(saved))
        return
    runtime = subprocess.check_output(
        ['clang', '-print-file-name=libclang_rt.asan-%s.so' %
         platform.machine()], text=True, timeout=60).strip()
    # Python does not free all of its memory at exit.
    options = os.environ.get('ASAN_OPTIONS', '') + ':detect_leaks=0'
    os.execve(sys.executable, sys.orig_argv, dict(
        os.environ, LD_PRELOAD=runtime, ASAN_OPTIONS=options,
        CORRAL_SAVED_ENVIRONMENT=json.dumps(dict(os.environ))))


def load(path: str) -> ctypes.CDLL:
    if uses_asan(path):
        preload_asan()
    return ctypes.CDLL(path)


library = load(os.path.join(LIBRARIES, 'libcorral.so.1'))
library.corral_reason.restype = ctypes.c_char_p
library.corral_code_text.restype = ctypes.c_char_p
library.corral_session.restype = Session
library.corral_claim_token.restype = ctypes.c_int64
library.corral_claim_held.restype = ctypes.c_bool


# The functions that the headers define as inline wrappers, with the position
# of their options. None marks those that take an array of Operation.
SIZED = {'open': 0, 'loop_open': 0, 'create': 4, 'create_wait': 4,
         **dict.fromkeys(('multi', 'multi_wait', 'guarded_multi',
                          'guarded_multi_wait')),
         **dict.fromkeys(('partition_join', 'claim_create', 'queue_open',
                          'history', 'history_wait', 'compare', 'compare_wait',
                          'plan_make', 'plan_make_wait', 'follow'), 2)}


def struct_size(name: str, args: Any) -> int:
    position = SIZED[name]
    given = Operation if position is None else args[position]
    return 0 if given is None else ctypes.sizeof(getattr(given, '_obj', given))


def call(name: str, *args: Any) -> Any:
    """Calls corral_NAME(), or its _sized form as the inline wrapper would.
    Integers are passed with 64 bits."""
    if name in SIZED:
        return call(name + '_sized', *args, struct_size(name, args))
    return getattr(library, 'corral_' + name)(*(
        arg.encode() if isinstance(arg, str) else
        ctypes.c_int64(arg) if isinstance(arg, int) else arg for arg in args))


def reason() -> str:
    return str(call('reason').decode())


class Failed(Exception):
    def __init__(self, code: int) -> None:
        super().__init__('%d %s' % (code, reason()))
        self.code = code


def check(name: str, *args: Any) -> None:
    code = call(name, *args)
    if code < 0:
        raise Failed(code)


def create(name: str, *args: Any) -> Handle:
    """Calls a function whose last parameter receives a handle."""
    handle = Handle()
    check(name, *args, ctypes.byref(handle))
    return handle


class Client:
    """A session that destroys its recipes before it is closed. The keyword
    arguments in `options` are fields of Options."""

    def __init__(self, hosts: str, credentials: str = '',
                 timeout_ms: int = 30000, waits: bool = True,
                 **options: Any) -> None:
        if options or not waits:
            given = Options(hosts.encode(), timeout_ms, **options)
            self.handle = Handle()
            check('open_sized', ctypes.byref(given), ctypes.byref(self.handle),
                  ctypes.sizeof(given))
            if waits:
                check('connect_wait', self.handle, timeout_ms)
        else:
            self.handle = create('connect', hosts, timeout_ms)
        self.recipes: List[Any] = []
        if credentials:
            check('add_auth_wait', self.handle, 'digest', credentials,
                  len(credentials))

    def recipe(self, name: str, destroy: str, *args: Any) -> Handle:
        """Keeps args alive, because they may include callbacks."""
        handle = create(name, self.handle, *args)
        self.recipes.append((destroy, handle, args))
        return handle

    def claim(self, path: str, kind: int = 0, leases: int = 0,
              layout: int = 0, fast_handover: bool = False) -> Handle:
        given = ClaimOptions(kind, layout, leases, fast_handover=fast_handover)
        handle = Handle()
        check('claim_create_sized', self.handle, path, ctypes.byref(given),
              ctypes.byref(handle), ctypes.sizeof(given))
        self.recipes.append(('claim_destroy', handle, ()))
        return handle

    def queue(self, path: str) -> Handle:
        return self.recipe('queue_create', 'queue_destroy', path)

    @property
    def session(self) -> str:
        return hex(call('session', self.handle).id)

    def __enter__(self) -> 'Client':
        return self

    def __exit__(self, *_: Any) -> None:
        for destroy, handle, _args in self.recipes:
            call(destroy, handle)
        call('close', self.handle)
