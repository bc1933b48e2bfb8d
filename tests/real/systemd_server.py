"""A server of an ensemble that runs in its own machine with a real systemd."""

from pathlib import Path
from typing import Iterator, Sequence

import real_system  # This import makes the modules below available.
import machines
import systemd_service
from harness import named_tests
from harness.checks import equal

SCRIPT, IMAGE, PACKAGES = 'systemd-machine.sh', 'systemd-cron', 'cron'


class SystemdServer(machines.Server):
    """Boots a machine from the shared image, and installs the service."""

    def boot(self, servers: Sequence[str]) -> None:
        name = '%s-%d' % (IMAGE, self.number)
        place = Path(real_system.PLACE, name)
        place.mkdir(exist_ok=True)
        for file in 'root', 'packages':
            (place / file).unlink(missing_ok=True)
            (place / file).symlink_to(place.parent / IMAGE / file)
        inside = powered_on(name)
        # Descend from unshare through systemd-nspawn to systemd.
        pid = (place / 'state' / 'pid').read_text()
        for _ in range(2):
            pid = real_system.run('pgrep', '-P', pid.strip(), 'systemd')
        self.pid = int(pid)
        self.connect_to_network()
        self.enter = [*inside, 'HOME=/root']
        self.home = self.path('/root')
        systemd_service.INSIDE = inside
        systemd_service.install()
        self.path('/etc/hosts').write_text(
            machines.hosts_file(servers, self.name))

    def restart_service(self) -> None:
        self.run('systemctl restart corral')

    def read_log(self) -> str:
        return self.run('journalctl -o cat -u corral -u cron')

    def close(self) -> None:
        equal(self.run('systemctl show --value -p NRestarts corral'), '0\n')


@named_tests.shared
def powered_on(name: str) -> Iterator[Sequence[str]]:
    with real_system.started(SCRIPT, name, PACKAGES) as inside:
        yield inside
