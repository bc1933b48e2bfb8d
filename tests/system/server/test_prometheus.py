"""Has Prometheus scrape an ensemble and evaluate every expression in contrib/.
Each dashboard panel must have data, and alerts must fire only when a server is
down. Without Debian's prometheus package, only the metric names are
checked."""

import fnmatch
import json
import os
import re
import shutil
import subprocess
import tempfile
import urllib.parse
from typing import Any, Dict, Iterator, List, Set

from harness import SOURCE, named_tests
from harness.certificates import Authority
from harness.checks import wait_for
from harness.corral_cli import Cli
from harness.corral_server import ADMIN
from harness.corral_web import ask
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.server_process import free_port

CONTRIB = os.path.join(SOURCE, 'contrib')
ALERTS = os.path.join(CONTRIB, 'prometheus', 'alerts.yml')
# Identifiers in expressions that look like metric names but are not.
FUNCTIONS = {'histogram_quantile', 'predict_linear', 'le', 'instance'}


def alerts() -> Dict[str, str]:
    """Returns the alert expressions by name. Relies on the file's layout."""
    found = {}
    with open(ALERTS) as file:
        for rule in file.read().split('- alert: ')[1:]:
            lines = rule.split('\n')
            at = [i for i, line in enumerate(lines) if 'expr:' in line][0]
            expr = lines[at].split('expr:')[1].replace('>-', ' ')
            for line in lines[at + 1:]:
                if re.match(r' {8}\w+:', line):
                    break
                expr += ' ' + line.strip()
            found[lines[0]] = expr.strip()
    return found


def panels() -> List[str]:
    with open(os.path.join(CONTRIB, 'grafana', 'corral.json')) as file:
        board = json.load(file)
    return [target['expr'] for panel in board['panels']
            for target in panel.get('targets', [])]


def names_in(expr: str) -> Iterator[str]:
    expr = re.sub(r'\{[^}]*\}|\[[^]]*\]|\b(by|on) \([^)]*\)', '', expr)
    for name in re.findall(r'\b[a-z_]*_[a-z_]+\b', expr):
        if name not in FUNCTIONS:
            yield name


class Prometheus:
    """A Prometheus server that scrapes the given ports and loads the alerts.
    It runs in a new directory."""

    def __init__(self, ports: List[int]) -> None:
        self.directory = tempfile.mkdtemp(prefix='prometheus-')
        self.port = free_port()
        config = os.path.join(self.directory, 'prometheus.yml')
        with open(config, 'w') as file:
            file.write('''
global: {scrape_interval: 200ms, evaluation_interval: 200ms}
rule_files: [%s]
scrape_configs:
  - job_name: corral
    static_configs:
      - targets: [%s]
''' % (json.dumps(os.path.abspath(ALERTS)),
                ', '.join("'127.0.0.1:%d'" % port for port in ports)))
        self.log = open(os.path.join(self.directory, 'log'), 'wb')
        self.process = subprocess.Popen(
            ['prometheus', '--config.file=' + config,
             '--storage.tsdb.path=' + os.path.join(self.directory, 'data'),
             '--web.listen-address=127.0.0.1:%d' % self.port],
            stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log,
            cwd=self.directory)

    def __enter__(self) -> 'Prometheus':
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.log.close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def query(self, expr: str) -> List[Dict[str, Any]]:
        """Returns the result, or [] while Prometheus is starting."""
        try:
            answer = ask(self.port, '/api/v1/query?query=' +
                         urllib.parse.quote(expr))
        except OSError:
            return []
        if answer.status == 503:
            return []
        told = answer.json
        assert told['status'] == 'success', (expr, told)
        result = told['data']['result']
        assert isinstance(result, list)
        return result


def test_every_metric_in_the_dashboard_and_alerts_is_exported() -> None:
    """Some metrics are exported only if TLS is enabled."""
    with tempfile.TemporaryDirectory(prefix='prometheus-') as directory:
        certificate = Authority(directory).issue('server')
        text = served_by_a_leader(
            'client.portUnification=true\nssl.clientAuth=none\n'
            'ssl.keyStore.location=%s\n' % certificate)
    served: Set[str] = set(re.findall(r'(?m)^([a-z_]+)[{ ]', text))
    names = {name for expr in panels() + list(alerts().values())
             for name in names_in(expr)}
    assert len(names) > 20, names
    assert names <= served, names - served


def test_the_reference_has_the_names_that_a_leader_reports() -> None:
    with tempfile.TemporaryDirectory(prefix='prometheus-') as directory:
        with Ensemble(3, config=ADMIN + 'client.portUnification=true\n'
                      'ssl.clientAuth=none\nssl.keyStore.location=%s\n' %
                      Authority(directory).issue('server')) as ensemble:
            ensemble.start().wait_serving()
            leader = ensemble.leader()
            Cli(leader.hosts)('create', '/a')
            Cli(leader.hosts)('quota', 'set', '/a', '-n', '9')
            wait_for(lambda: 'zk_synced_followers\t2' in leader.word('mntr'),
                     'both followers')
            served = re.findall(r'(?m)^(zk_\w+)\t', leader.word('mntr'))
            served += re.findall(r'# TYPE (\w+)',
                                 ask(leader.http_port(), '/metrics').text)
    with open(os.path.join(SOURCE, 'docs/reference/metrics.md')) as file:
        page = file.read().split('### Proxy')[0]
    patterns: List[str] = []
    for names, kind in re.findall(r'(?m)^- (`.*?`)\s+\((\S+)', page):
        listed = re.findall(r'`(.*?)`', names.replace('ID', '*'))
        if len(listed) == 1 and kind != '`mntr`':
            listed.append(listed[0].removeprefix('zk_'))
        patterns += listed
    missing = [name for name in served if not any(
        fnmatch.fnmatchcase(name, pattern) for pattern in patterns)]
    assert not missing, missing
    unknown = [pattern for pattern in patterns
               if not fnmatch.filter(served, pattern)]
    assert not unknown, unknown


def served_by_a_leader(config: str) -> str:
    with Ensemble(3, config=ADMIN + config) as ensemble:
        ensemble.start()
        return ask(ensemble.leader().http_port(), '/metrics').text


def test_every_alert_has_a_passing_promtool_test() -> None:
    tests = os.path.join(os.path.dirname(ALERTS), 'alerts-test.yml')
    with open(tests) as file:
        tested = set(re.findall(r'alertname="(\w+)"', file.read()))
    assert tested == set(alerts()), tested ^ set(alerts())
    if shutil.which('promtool') is None:
        raise named_tests.Skip('promtool is missing (Debian: prometheus)')
    subprocess.run(['promtool', 'test', 'rules', tests], check=True,
                   timeout=300)


def test_panels_have_data_and_alerts_fire_only_after_a_failure() -> None:
    if shutil.which('prometheus') is None:
        raise named_tests.Skip('Debian: apt install prometheus')
    subprocess.run(['promtool', 'check', 'rules', ALERTS], check=True,
                   stdout=subprocess.DEVNULL, timeout=60)
    with Ensemble(3, config=ADMIN) as ensemble:
        ensemble.start()
        ports = [m.http_port() for m in ensemble.servers]
        client = Kazoo(ensemble.leader().hosts, timeout=20)
        client.create('/a', b'')
        with Prometheus(ports) as prometheus:
            wait_for(lambda: len(prometheus.query('up == 1')) == 3,
                     'three targets', 60)

            def shown(expr: str) -> bool:
                client.set('/a', b'')
                client.get('/a')
                return prometheus.query(
                    expr.replace('$job', 'corral')
                    .replace('$instance', '.*')
                    .replace('$__rate_interval', '5s')) != []

            for panel in panels():
                wait_for(lambda: shown(panel), panel, 30)
            for name, expr in alerts().items():
                if name == 'CorralDiskFillsUp':
                    # Any program that writes to the same disk can trigger this
                    # alert, so only check that each server has a prediction.
                    # alerts-test.yml checks the threshold.
                    prediction, _ = expr.split(' < ')
                    wait_for(lambda: len(prometheus.query(prediction)) == 3,
                             prediction, 30)
                else:
                    assert prometheus.query(expr) == [], (name, expr)
            ensemble.followers()[0].kill()
            for name in ('CorralDown', 'CorralFollowerMissing'):
                expr = alerts()[name]
                wait_for(lambda: prometheus.query(expr), name, 30)
        client.disconnect()


if __name__ == '__main__':
    named_tests.main(globals())
