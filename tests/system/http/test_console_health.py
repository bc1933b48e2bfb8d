#!/usr/bin/python3
"""Tests that the console displays the same health as corral status."""

import contextlib

from harness import named_tests
from harness.browser import Browser
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.health_reports import CONDITIONS, SCENARIOS, MockEnsemble

# Displays a report, and returns the dot's class and the summary's lines.
DISPLAY = """const [report, done] = arguments;
import("./health.js").then(({ formatVerdict, health }) => {
    health.publish(formatVerdict(report));
    done([document.querySelector(".dot").className,
        ...[...document.querySelectorAll(".page .summary :is(p, li)")]
            .map((line) => line.textContent)]);
});"""
DOTS = {'ok': 'dot good', 'warning': 'dot warn', 'critical': 'dot bad'}


def test_the_console_displays_the_verdict_of_every_recorded_report() -> None:
    with MockEnsemble() as mocks:
        reports = []
        for condition in {**SCENARIOS, **CONDITIONS}.values():
            mocks.set(condition)
            reports.append(mocks.report())
    with CorralServer() as server, Web('--servers', server.hosts) as web, \
            contextlib.closing(Browser(web.url)) as page:
        page.go('ensemble')
        page.see('Healthy: the standalone server', '.page .summary')
        for report in reports:
            verdict = report['verdict']
            dot, summary, *lines = page.driver.execute_async_script(DISPLAY,
                                                                    report)
            equal((dot, summary),
                  (DOTS[verdict['severity']], verdict['summary']))
            for text in verdict['notes'] + [
                    finding[key] or '' for one in report['servers']
                    for finding in one['findings']
                    for key in ('message', 'advice')]:
                assert text in '\n'.join(lines), (text, lines)


if __name__ == '__main__':
    named_tests.main(globals())
