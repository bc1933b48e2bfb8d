#!/usr/bin/env python3
"""Tests that the console displays the same health as corral status."""

import contextlib

from harness import named_tests
from harness.browser import Browser
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.ensemble import Ensemble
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


def test_a_follower_finds_servers_whose_lines_have_no_client_port() -> None:
    with Ensemble() as ensemble:
        ports = {member: member.enable_http() for member in ensemble.servers}
        ensemble.start().wait_serving()
        leader, (follower, other) = ensemble.leader(), ensemble.followers()
        assert ';' not in ensemble.config_text(follower)
        url = 'http://127.0.0.1:%d/' % ports[follower]
        with contextlib.closing(Browser(url)) as page:
            page.go('ensemble')
            page.see('Healthy: .*3 of 3 voters', '.page .summary')
            page.find('.dot.good')
            page.see(leader.hosts + r'\s+leader', '.servers')
            page.see(other.hosts + r'\s+follower', '.servers')
            assert '--servers' not in page.text(page.find('.page .summary'))
            other.kill()
            page.see(other.hosts + r'\s+down', '.servers')
            page.see('Degraded: .*2 of 3 voters', '.page .summary')


if __name__ == '__main__':
    named_tests.main(globals())
