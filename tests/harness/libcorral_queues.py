"""Calls libcorral's queue functions through ctypes."""

import concurrent.futures
import contextlib
import ctypes
from typing import Any, Callable, Iterator, List, Tuple

from harness import libcorral
from harness.checks import equal
from harness.libcorral import OK, Client, Handle, call, check, create
from harness.proxy import Interrupter
from harness.recipe_servers import Address

FailedFn = ctypes.CFUNCTYPE(None, Handle, ctypes.c_int, ctypes.c_char_p)
libcorral.library.corral_item_data.restype = Handle
libcorral.library.corral_item_held.restype = ctypes.c_bool
libcorral.library.corral_code_name.restype = ctypes.c_char_p


class Options(ctypes.Structure):
    _fields_ = [('max_attempts', ctypes.c_int),
                ('finish_after_lost', ctypes.c_int), ('failed', FailedFn),
                ('failed_arg', Handle), ('retry_delay_ms', ctypes.c_int),
                ('retry_delay_max_ms', ctypes.c_int),
                ('skip_unreadable', ctypes.c_int64)]


class Queue:
    def __init__(self, client: Client, path: str, *items: str,
                 **options: int) -> None:
        self.failures: List[int] = []
        failed = FailedFn(lambda _, code, name: self.failures.append(code))
        given, self.handle = Options(failed=failed, **options), Handle()
        check('queue_open_sized', client.handle, path, ctypes.byref(given),
              ctypes.byref(self.handle), ctypes.sizeof(given))
        client.recipes.append(('queue_destroy', self.handle, given))
        for item in items:
            equal(self.put(item), OK)

    def put(self, data: str) -> int:
        return int(call('queue_put_wait', self.handle, data, len(data), 7))

    def take(self, data: str, attempt: int = 0) -> Handle:
        item = create('queue_take_wait', self.handle, 30000)
        size = ctypes.c_size_t()
        start = call('item_data', item, ctypes.byref(size))
        equal(ctypes.string_at(start, size.value).decode(), data)
        equal(call('item_attempt', item), attempt)
        return item

    def take_error(self, wait_ms: int = 0) -> int:
        return int(call('queue_take_wait', self.handle, wait_ms,
                        ctypes.byref(Handle())))


def start(function: Callable[..., Any], *args: Any) -> Any:
    return concurrent.futures.ThreadPoolExecutor(1).submit(function, *args)


@contextlib.contextmanager
def proxied(address: Address,
            **options: Any) -> Iterator[Tuple[Client, Interrupter]]:
    with contextlib.closing(Interrupter(address)) as proxy, \
            Client(proxy.hosts, **options) as client:
        yield client, proxy
