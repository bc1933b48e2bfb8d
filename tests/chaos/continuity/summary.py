"""Summarizes the figures of Corral and ZooKeeper for the performance page."""

from typing import List, Sequence

import page
from continuity.cells import DISTURBANCES, EVENTS, Figures
from continuity.verdict import Table

APACHE_CLIENTS = 'kazoo', 'curator'


def describe(table: Table, event: str, clients: Sequence[str]) -> str:
    """Returns the longest pause, and the share of disturbed applications."""
    cells: List[Figures] = [
        figures for name, figures in table.items()
        if name.split()[0] == event and name.split()[1] in clients]
    if not cells:
        return '-'
    disturbed = sum(any(cell[name] for name in DISTURBANCES) for cell in cells)
    return '%.1f (%.0f%%)' % (max(cell['pause'] for cell in cells),
                              100 * disturbed / len(cells))


def markdown(corral: Table, zookeeper: Table) -> str:
    """Returns a table with a row for each event that Corral has run."""
    events = {name.split()[0] for name in corral}
    return page.table([
        ['Fault', 'ZooKeeper', 'Corral', 'Corral with the proxy',
         'Corral with libcorral'],
        *(['`%s`' % event, describe(zookeeper, event, APACHE_CLIENTS),
           describe(corral, event, APACHE_CLIENTS),
           describe(corral, event, ('kazoo-proxy', 'curator-proxy')),
           describe(corral, event, ('libcorral',))]
          for event in EVENTS if event in events)])
