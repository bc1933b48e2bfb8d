"""The faults of recipe_campaign.py.

A *site* consists of one server and the client programs that prefer that
server. The server and its clients have separate network namespaces, so a
partition can cut them off together or separate them."""

import random
from typing import Any, Callable, Iterator, List, NamedTuple, Tuple

import nemesis
from campaign_clients import Clients

# Each partition has a do_ method below or in nemesis.py. A kind that is listed
# several times is chosen more often.
PARTITIONS = ['site'] * 6 + ['server', 'server', 'clients', 'clients',
                             'local-link', 'leader-link', 'bridge', 'split',
                             'shatter']
DIRECTIONS = ['both', 'both', 'inbound', 'outbound']
PROCESS_FAULTS = ['kill', 'pause', 'client-kill', 'client-pause']
# The time by which a long fault exceeds the longest session timeout. It covers
# an election and the rounding of the session's deadline.
EXPIRY_S = 2.0


class Round(NamedTuple):
    quiet_s: float  # the time without faults before the round
    faults: List[nemesis.Fault]


def draw_partition_round(seed: int, number: int, observer: int,
                         timeout_s: float) -> Round:
    """Returns one partition and up to two overlapping kills or pauses. The
    first round always cuts off a follower with its clients until their
    sessions have expired, so that even a short run tests the loss of locks."""
    rng = random.Random('campaign %d %d' % (seed, number))
    targets = ['leader', 'follower', observer]
    long_s = timeout_s + EXPIRY_S

    def draw(index: int, at: float, kind: str, target: Any,
             seconds: float) -> nemesis.Fault:
        return nemesis.Fault('%d.%d' % (number, index), at, kind, target,
                             seconds, seed)

    if number == 1:
        return Round(rng.uniform(0, 2),
                     [draw(0, 0, 'site', 'follower', long_s)])
    faults = [draw(0, 0, rng.choice(PARTITIONS), rng.choice(targets),
                   rng.choice([long_s, rng.uniform(0.1, 1) * long_s]))]
    for index in range(1, rng.choice([1, 2, 2, 3])):
        at = rng.uniform(0, 0.3) * long_s
        kind = rng.choice(PROCESS_FAULTS)
        seconds = rng.uniform(0.1, 1.5) if kind.endswith('kill') else \
            rng.uniform(0.05, 1) * long_s
        faults.append(draw(index, at, kind, rng.choice(targets), seconds))
    return Round(rng.uniform(1, 3), faults)


def draw_leader_kill(seed: int, number: int) -> Round:
    rng = random.Random('campaign %d %d' % (seed, number))
    return Round(rng.uniform(0, 2), [nemesis.Fault(
        '%d.0' % number, 0, 'kill', 'leader', rng.uniform(0.1, 1), seed)])


class SiteNemesis(nemesis.Nemesis):
    def __init__(self, cluster: Any, clients: Clients, seed: int,
                 say: Callable[[str], None]) -> None:
        super().__init__(cluster, seed, {'network'}, say)
        self.clients = clients
        self.servers = list(range(len(cluster.nodes)))
        self.client_nodes = [self.clients_of(i) for i in self.servers]

    def clients_of(self, server: int) -> int:
        """Returns the network node of the clients of a server's site."""
        return len(self.servers) + server

    def look(self) -> None:
        super().look()
        self.clients.restart_exited()

    def targets(self, fault: nemesis.Fault) -> Any:
        """Only kills and pauses of a server need that server to themselves."""
        if fault.kind in ('kill', 'pause'):
            return super().targets(fault)
        return ()

    def site_of(self, fault: nemesis.Fault) -> int:
        leader = self.cluster.leader()
        if fault.target == 'leader' and leader is not None:
            return int(leader.index)
        if isinstance(fault.target, int):
            return fault.target - 1
        return int(fault.random.choice(
            [n.index for n in self.cluster.voters if n is not leader]))

    def separate(self, fault: nemesis.Fault, inside: List[int],
                 outside: List[int]) -> Iterator[float]:
        """Drops the packets between two sets of nodes, in one direction or in
        both. The first round always uses both directions."""
        outside = [node for node in outside if node not in inside]
        direction = 'both' if fault.name == '1.0' else \
            fault.random.choice(DIRECTIONS)
        pairs: List[Tuple[int, int]] = []
        if direction != 'inbound':
            pairs += [(a, b) for a in inside for b in outside]
        if direction != 'outbound':
            pairs += [(b, a) for a in inside for b in outside]
        self.say('drop %s: nodes %s | %s' % (direction, inside, outside))
        self.cut(fault, pairs)
        yield fault.seconds

    def cut_off_sites(self, fault: nemesis.Fault,
                      sites: List[int]) -> Iterator[float]:
        return self.separate(
            fault, sites + [self.clients_of(site) for site in sites],
            self.servers + self.client_nodes)

    def do_site(self, fault: nemesis.Fault) -> Iterator[float]:
        """Cuts off a server together with its clients."""
        return self.cut_off_sites(fault, [self.site_of(fault)])

    def do_split(self, fault: nemesis.Fault) -> Iterator[float]:
        """Divides the sites into two halves."""
        return self.cut_off_sites(
            fault, fault.random.sample(self.servers, len(self.servers) // 2))

    def do_server(self, fault: nemesis.Fault) -> Iterator[float]:
        """Cuts off a server from the other servers, but from no client."""
        return self.separate(fault, [self.site_of(fault)], self.servers)

    def do_clients(self, fault: nemesis.Fault) -> Iterator[float]:
        """Cuts off the clients of one site from all servers."""
        return self.separate(fault, [self.clients_of(self.site_of(fault))],
                             self.servers)

    def do_local_link(self, fault: nemesis.Fault) -> Iterator[float]:
        """Cuts off the clients of one site from their own server only."""
        site = self.site_of(fault)
        return self.separate(fault, [self.clients_of(site)], [site])

    def do_leader_link(self, fault: nemesis.Fault) -> Iterator[float]:
        """Cuts only the link between the leader and one other server."""
        leader = self.cluster.leader()
        if leader is None:
            raise nemesis.Skipped('there is no leader')
        other = fault.random.choice(
            [server for server in self.servers if server != leader.index])
        return self.separate(fault, [other], [leader.index])

    def do_shatter(self, fault: nemesis.Fault) -> Iterator[float]:
        """Separates all servers, so that no quorum remains."""
        self.cut(fault, {(a, b) for a in self.servers for b in self.servers
                         if a != b})
        yield fault.seconds

    def do_client_kill(self, fault: nemesis.Fault) -> Iterator[float]:
        workers = self.clients.running_at(self.site_of(fault))
        for worker in workers:
            worker.kill()
        yield fault.seconds
        for worker in workers:
            worker.start()

    def do_client_pause(self, fault: nemesis.Fault) -> Iterator[float]:
        workers = self.clients.running_at(self.site_of(fault))
        for worker in workers:
            worker.pause()
        yield fault.seconds
        for worker in workers:
            if worker.paused:
                worker.resume()
