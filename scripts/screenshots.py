#!/usr/bin/env python3
"""Takes screenshots of the web console.

Starts three servers on free ports, fills them with demonstration data, and
runs a few clients for some minutes so that the charts have something to show.
Needs the programs in build-tests/gcc (or in $CORRAL_BUILD), Chromium, and the
Python packages that the tests use.

By default, the script replaces the manual's images in docs/images/. With
--all DIRECTORY, it also saves every page in a wide and a narrow window, with
the light and the dark theme, for reviewing changes to the console."""

import argparse
import contextlib
import itertools
import json
import logging
import math
import pathlib
import sys
import threading
import time
import uuid
from typing import Any, Callable, Iterator, List, NamedTuple, Optional

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from selenium.webdriver import ActionChains

SOURCE = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(SOURCE / 'tests'))

from harness.browser import Browser  # noqa: E402
from harness.corral_cli import Cli  # noqa: E402
from harness.corral_web import Web  # noqa: E402
from harness.ensemble import NamedPorts  # noqa: E402
from harness.fenced import SUPER, SUPER_CONFIG  # noqa: E402

SIZES = {'wide': (1280, 800), 'narrow': (390, 800)}
TEAMS = ('shop', 'search', 'billing')
SETTINGS = {'currency': 'EUR', 'checkout': {'timeout_ms': 3000, 'retries': 2},
            'features': {'gift_cards': True, 'one_click': False},
            'replicas': ['db-1.example.com', 'db-2.example.com']}


class View(NamedTuple):
    name: str
    fragment: str
    ready: str  # the CSS selector of an element that is displayed last
    image: str = ''  # the file in docs/images/, if the manual shows this view
    action: Optional[Callable[[Browser], None]] = None


def point_at_chart(page: Browser) -> None:
    ActionChains(page.driver).move_to_element(page.find('.plot')).perform()
    page.find('.tooltip')


def edit_subtree_acl(page: Browser) -> None:
    page.click('table.fences button', 'Edit')
    page.find('dialog .access')


def show_tree(page: Browser) -> None:
    page.driver.execute_script('document.body.classList.remove("at-node")')


ANONYMOUS_VIEWS = [
    View('anonymous-root', '/', '.child-list .padlock'),
    View('anonymous-tree', '/', '.child-list .padlock', action=show_tree),
    View('anonymous-denied', '/billing', '.node .login-hint'),
    View('anonymous-usage', 'usage', '.usage .padlock'),
    View('anonymous-sessions', 'sessions', '.page .login-hint'),
]
ADMIN_VIEWS = [
    View('ensemble', 'ensemble', '.ranks', 'console-ensemble.png',
         point_at_chart),
    View('data', '/shop/config?tab=data', '.data pre'),
    View('history', '/shop/config?tab=history', '.difference', 'console.png'),
    View('acl', '/shop/config?tab=acl', '.access table'),
    View('details', '/shop/config?tab=details', '.details'),
    View('quota', '/shop?tab=quota', '.quota form'),
    View('sizes', '/shop?tab=sizes', '.sizes table'),
    View('lock', '/shop/locks/inventory?tab=children', '.recipe .holds'),
    View('deleted', 'deleted', '.deletions'),
    View('sessions', 'sessions', '.sessions'),
    View('usage', 'usage', '.identities', 'console-usage.png'),
    View('subtree-acls', 'fences', 'table.fences'),
    View('subtree-acl-dialog', 'fences', 'table.fences',
         action=edit_subtree_acl),
]
OUTAGE_VIEWS = [
    View('outage-ensemble', 'ensemble', '.load .notice'),
    View('outage-znode', '/shop/config?tab=data', '.node .empty'),
]


@contextlib.contextmanager
def connect(hosts: str, login: str) -> Iterator[KazooClient]:
    client = KazooClient(hosts, randomize_hosts=False,
                         auth_data=[('digest', login)])
    client.start()
    try:
        yield client
    finally:
        client.stop()
        client.close()


def create_data(root: Cli, shop: KazooClient) -> None:
    def encode(**changes: Any) -> bytes:
        return json.dumps({**SETTINGS, **changes}).encode()

    for team in TEAMS:
        root('create', '-p', f'/{team}/workers')
        root('create', f'/{team}/status', 'ok')
    shop.create('/shop/config', encode())
    checkout = {'timeout_ms': 5000, 'retries': 2}
    shop.set('/shop/config', encode(checkout=checkout))
    shop.set('/shop/config', encode(
        checkout=checkout, features={'gift_cards': True, 'one_click': True}))
    for path, count, size in (('/shop/orders/order-', 420, 900),
                              ('/search/shards/shard-', 64, 2500),
                              ('/billing/invoices/invoice-', 150, 300),
                              ('/shop/campaigns/spring/banner-', 3, 40)):
        for _ in range(count):
            shop.create(path, b'x' * size, sequence=True, makepath=True)
    shop.delete('/shop/campaigns', recursive=True)
    root('quota', 'set', '/shop', '-N', '1000')
    root('quota', 'set', '/search', '-B', '175000')
    root('subtree-acl', 'set', '/billing',
         'digest:billing:secret:cdrwa,ip:10.20.0.0/16:r')
    root('subtree-acl', 'dry-run', '/search', 'digest:search:secret:cdrwa')


def run_client(client: KazooClient, team: str, number: int,
               stop: threading.Event) -> None:
    """Reads and writes at a slowly varying rate until stop is set."""
    for step in itertools.count():
        rate = (8 + number) * (1.5 + math.sin(time.time() / 25 + number))
        if stop.wait(1 / rate):
            return
        with contextlib.suppress(KazooException):
            if step % 5 == 0:
                client.set(f'/{team}/status', b'ok')
            else:
                client.get_children(f'/{team}/workers', watch=ignore_event)


def ignore_event(_event: Any) -> None:
    """A watch callback. The watches exist only to be counted."""


def start_client(stack: contextlib.ExitStack, servers: List[Any],
                 team: str, number: int) -> None:
    """Starts a client that connects to the first available server."""
    client = stack.enter_context(connect(
        ','.join(server.hosts for server in servers), team + ':secret'))
    name = f'{team}-{number}'
    client.create(f'/{team}/workers/{name}', ephemeral=True)
    if team == 'shop':  # One client holds this lock, and the others wait.
        client.create(f'/shop/locks/inventory/{uuid.uuid4().hex}__lock__',
                      name.encode(), ephemeral=True, sequence=True,
                      makepath=True)
    stop = threading.Event()
    threading.Thread(target=run_client, args=(client, team, number, stop),
                     daemon=True).start()
    stack.callback(stop.set)


def capture(page: Browser, view: View, size: str, theme: str,
            file: pathlib.Path, height: int = 0) -> None:
    width, default_height = SIZES[size]
    page.driver.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
        'width': width, 'height': height or default_height,
        'deviceScaleFactor': 1, 'mobile': False})
    page.driver.execute_script(
        'document.documentElement.dataset.theme = arguments[0];'
        'document.body.classList.add("at-node");'
        'document.querySelector("dialog")?.close()', theme)
    page.go(view.fragment)
    page.find(view.ready)
    if view.action is not None:
        view.action(page)
    page.driver.save_screenshot(str(file))


def capture_views(page: Browser, views: List[View],
                  directory: Optional[pathlib.Path]) -> None:
    for view in views:
        if view.image:
            capture(page, view, 'wide', 'light',
                    SOURCE / 'docs' / 'images' / view.image)
        if directory is None:
            continue
        for size, theme in itertools.product(SIZES, ('light', 'dark')):
            capture(page, view, size, theme,
                    directory / f'{view.name}-{size}-{theme}.png',
                    2000 if view.fragment == 'ensemble' else 0)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--all', type=pathlib.Path, metavar='DIRECTORY',
                        help='also save every page in this directory')
    parser.add_argument('--seconds', type=float, default=240,
                        help='how long the clients run first (default: 240)')
    args = parser.parse_args()
    if args.all is not None:
        args.all.mkdir(parents=True, exist_ok=True)
    logging.disable(logging.WARNING)  # kazoo logs each reconnection.

    with contextlib.ExitStack() as stack:
        ensemble = NamedPorts(config=SUPER_CONFIG).running()
        stack.callback(ensemble.close)
        with connect(ensemble.hosts, 'shop:secret') as shop:
            create_data(Cli(ensemble.hosts, CORRAL_AUTH='digest:' + SUPER),
                        shop)
        servers = ensemble.servers
        for i, team in enumerate(TEAMS * 2):
            start_client(stack, servers[i % 3:] + servers[:i % 3], team, i + 1)

        # Restart the leader, so that the charts show an election.
        time.sleep(args.seconds * 0.5)
        leader = ensemble.leader()
        leader.kill()
        ensemble.leader()
        leader.start().wait_serving()
        for i, team in enumerate(TEAMS):
            start_client(stack, [leader], team, i + 7)
        time.sleep(args.seconds * 0.5)

        web = stack.enter_context(Web('demo=' + ensemble.hosts))
        page = stack.enter_context(contextlib.closing(Browser(web.url)))
        capture_views(page, ANONYMOUS_VIEWS, args.all)
        page.log_in(SUPER)
        capture_views(page, ADMIN_VIEWS, args.all)
        if args.all is not None:
            for server in servers[1:]:
                server.kill()
            capture_views(page, OUTAGE_VIEWS, args.all)
        if complaints := page.complaints():
            sys.exit(f'the browser reported errors: {complaints}')


if __name__ == '__main__':
    main()
