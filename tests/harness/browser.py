"""Simulates a user of the web console by controlling Chromium through the
elements of the page. Every wait has a deadline, and there are no fixed
sleeps."""

import contextlib
import json
import re
from typing import (Any, Callable, Dict, Iterator, List, Optional, Tuple,
                    TypeVar)

from selenium import webdriver
from selenium.common.exceptions import (ElementClickInterceptedException,
                                        NoSuchElementException,
                                        StaleElementReferenceException)
from selenium.webdriver.chrome.options import Options
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.remote.webelement import WebElement
from selenium.webdriver.support.ui import WebDriverWait
from harness import named_tests
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.corral_web import Web, server_and_web

T = TypeVar('T')
DEADLINE_S = 60
MOVING = (ElementClickInterceptedException, NoSuchElementException,
          StaleElementReferenceException)
ARGUMENTS = (
    '--headless=new', '--no-sandbox', '--disable-gpu', '--no-first-run',
    '--disable-dev-shm-usage', '--window-size=1280,860',
    '--disable-background-networking', '--disable-component-update',
    # The remaining arguments save CPU time. Without them, Chromium renders its
    # own user interface, and starts a process for every page load.
    '--disable-extensions', '--disable-software-rasterizer',
    '--disable-site-isolation-trials',
    '--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,'
    'WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton,'
    'PreloadTopChromeWebUI,SpareRendererForSitePerProcess,BackForwardCache,'
    'RenderDocument')
# Returns the elements that match a selector and contain a text.
FIND = """const [selector, text] = arguments;
return [...document.querySelectorAll(selector)].filter(
    (one) => !text || one.innerText.slice(0, 9999).includes(text));"""
# Delays the next fetch() of a URL with the given prefix until resume() is
# called. The argument of resume() is called after the page has handled the
# response.
DELAY = """const [prefix, stage] = arguments, real = window.fetch;
const pause = () => new Promise((resolve) => { window.resume = resolve; });
window.resume = null;
window.fetch = async (url, options) => {
    if (!url.startsWith(prefix)) {
        return real(url, options);
    }
    window.fetch = real;
    if (stage === "request") {
        (await pause())();
        return real(url, options);
    }
    const response = await real(url, options);
    const body = await response.arrayBuffer();
    requestIdleCallback(await pause());
    return new Response(body, response);
};"""


class Browser:
    def __init__(self, url: str) -> None:
        options = Options()
        for argument in ARGUMENTS:
            options.add_argument(argument)
        options.set_capability('goog:loggingPrefs', {'browser': 'ALL'})
        self.driver = webdriver.Chrome(
            service=Service('/usr/bin/chromedriver'), options=options)
        self.url = url
        self.driver.get(url)

    def close(self) -> None:
        self.driver.quit()

    def until(self, look: Callable[[], Optional[T]], what: str,
              deadline_s: float = DEADLINE_S) -> T:
        """Polls look() until it returns a true value, and returns that value.
        Retries if the page replaces an element while look() is using it."""
        wait: Any = WebDriverWait(self.driver, deadline_s, 0.1, MOVING)
        try:
            found: T = wait.until(lambda _: look())
            return found
        except Exception as error:
            raise AssertionError('waited for %s: %s\n%s' % (
                what, self.text(), self.complaints())) from error

    def find(self, selector: str, text: str = '') -> WebElement:
        """Waits for a visible element that matches a CSS selector and contains
        the text, and returns the first such element."""
        def look() -> Optional[WebElement]:
            one: WebElement
            for one in self.driver.execute_script(FIND, selector, text):
                if one.is_displayed():
                    return one
            return None

        return self.until(look, '%s with "%s"' % (selector, text))

    def click(self, selector: str, text: str = '') -> None:
        def press() -> bool:
            self.find(selector, text).click()
            return True

        self.until(press, 'a click on %s "%s"' % (selector, text))

    def choose(self, text: str, place: str = '.actions') -> None:
        """Opens a menu and selects the action with this text."""
        self.click(place + ' .menu-place > button')
        self.click(place + ' .menu button', text)

    def type(self, selector: str, text: str) -> None:
        field = self.find(selector)
        field.send_keys(Keys.CONTROL, 'a')
        field.send_keys(text)

    def press(self, *keys: str) -> None:
        self.driver.switch_to.active_element.send_keys(*keys)

    def see(self, pattern: str, selector: str = 'body') -> str:
        """Waits until the text of an element matches the pattern."""
        def look() -> Optional[str]:
            found = re.search(pattern, self.text(self.find(selector)))
            return found[0] if found else None

        return self.until(look, pattern)

    def text(self, element: Optional[WebElement] = None) -> str:
        """Returns the displayed text, truncated because it may be 1 MB
        long."""
        text: str = self.driver.execute_script(
            'return (arguments[0] ?? document.body).innerText.slice(0, 9999)',
            element)
        return text

    def go(self, path: str) -> None:
        self.driver.execute_script('location.hash = arguments[0]', path)

    def log_in(self, login: str, button: str = '#login') -> None:
        user, _, password = login.partition(':')
        self.click(button)
        self.type('dialog input[name=user]', user)
        self.type('dialog input[name=password]', password)
        self.click('dialog button.primary')
        self.see(user, '#login')

    def open_node(self, path: str) -> None:
        self.go(path)
        self.see('^%s$' % path.rpartition('/')[2], '.node h1')

    @contextlib.contextmanager
    def delayed(self, stage: str, prefix: str,
                trigger: Callable[[], object]) -> Iterator[None]:
        """Calls trigger(), which must make the page fetch a URL with the given
        prefix. Delays the "request" or the JSON "response", depending on the
        stage, until the end of the block."""
        self.driver.execute_script(DELAY, prefix, stage)
        trigger()
        self.until(lambda: self.driver.execute_script(
            'return window.resume !== null'), 'a request for ' + prefix)
        try:
            yield
        finally:
            self.driver.execute_async_script('window.resume(arguments[0])')

    def complaints(self) -> List[str]:
        """Returns the errors that the browser has logged, such as script
        failures and violations of the content security policy. HTTP error
        responses are omitted, because they are normal replies."""
        lines: List[Dict[str, Any]] = self.driver.get_log('browser')
        return [json.dumps(line) for line in lines
                if line['level'] == 'SEVERE' and
                'Failed to load resource' not in line['message']]


@named_tests.shared
def shared_browser() -> Iterator[Browser]:
    with contextlib.closing(Browser('about:blank')) as page:
        yield page


@contextlib.contextmanager
def console(config: str = '') -> Iterator[Tuple[CorralServer, Web, Browser]]:
    """Opens the console of a new server. The page must not log any errors.
    Chromium starts slowly, so all cases of a script use the same browser."""
    page = shared_browser()
    with server_and_web(config) as (server, web):
        page.driver.get(web.url)
        try:
            yield server, web, page
        finally:
            page.driver.get('about:blank')
            complaints = page.complaints()
        equal(complaints, [])
