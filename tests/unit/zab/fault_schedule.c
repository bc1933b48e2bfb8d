/* Runs random fault schedules on a test network, with recovery periods. */
#include "tests/unit/zab/fault_schedule.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#include "tests/support/step.h"

#define RUNS 24

/* The probability of each action per event, in thousandths. */
struct fault_rates {
    unsigned tick, propose, barrier, crash, start, cut, join, hold, release,
        pause, go_on, resign, diverge, wipe, strike, blackout;
};

void faults_repair(struct net *net)
{
    net_join_all(net);
    for (unsigned id = 1; id <= net->count; id++) {
        net->servers[id].paused = false;
        net->servers[id].disk_held = false;
        if (net->servers[id].resigned && net->servers[id].zab != NULL) {
            net_crash(net, id);
        }
    }
    net_start_all(net);
}

static void draw(struct net *net, struct fault_rates *rates)
{
    static const unsigned ticks[] = {2, 10, 50};
    struct prng *prng = &net->prng;

    *rates = (struct fault_rates){
        .tick = ticks[prng_below(prng, 3)],
        .propose = (unsigned)prng_below(prng, 60),
        .barrier = (unsigned)prng_below(prng, 20),
        .crash = (unsigned)prng_below(prng, 8),
        .start = 1 + (unsigned)prng_below(prng, 20),
        .cut = (unsigned)prng_below(prng, 8),
        .join = 1 + (unsigned)prng_below(prng, 20),
        .hold = (unsigned)prng_below(prng, 8),
        .release = 1 + (unsigned)prng_below(prng, 20),
        .pause = (unsigned)prng_below(prng, 4),
        .go_on = 1 + (unsigned)prng_below(prng, 10),
        .resign = (unsigned)prng_below(prng, 2),
        .diverge = (unsigned)prng_below(prng, 3),
        .wipe = (unsigned)prng_below(prng, 3),
        .strike = (unsigned)prng_below(prng, 20),
        .blackout = (unsigned)prng_below(prng, 4),
    };
}

static bool likely(struct net *net, unsigned per_thousand)
{
    return prng_below(&net->prng, 1000) < per_thousand;
}

static unsigned drawn_server(struct net *net)
{
    return 1 + (unsigned)prng_below(&net->prng, net->count);
}

static void disturb(struct net *net, const struct fault_rates *rates)
{
    unsigned a = drawn_server(net), b = drawn_server(net);
    struct net_server *server = &net->servers[a];

    if (a != b && likely(net, rates->cut)) {
        net_cut(net, a, b);
    }
    if (likely(net, rates->join)) {
        net_join(net, a, b);
    }
    if (likely(net, rates->hold)) {
        net_hold(net, a, b, true);
    }
    if (likely(net, rates->release)) {
        net_hold(net, a, b, false);
    }
    if (likely(net, rates->pause)) {
        server->paused = true;
    }
    if (likely(net, rates->go_on)) {
        server->paused = false;
    }
    if (likely(net, rates->hold)) {
        server->disk_held = true;
    }
    if (likely(net, rates->release)) {
        server->disk_held = false;
    }
    if (server->zab != NULL && likely(net, rates->crash)) {
        net_crash(net, a);
    }
    if (net->servers[b].zab == NULL && likely(net, rates->start)) {
        net_start(net, b);
    }
}

/* Crashes or partitions a leader or candidate at the worst time: while few or
 * no servers have its latest proposals, or during discovery. */
static void strike(struct net *net, unsigned id)
{
    struct net_server *server = &net->servers[id];
    unsigned friend = drawn_server(net);

    if (server->zab == NULL || zab_leader_id(server->zab) != id) {
        return;
    }
    for (uint64_t i = prng_below(&net->prng, 6); i > 0; i--) {
        (void)net_propose(net, id);
    }
    for (uint64_t i = prng_below(&net->prng, 12); i > 0; i--) {
        (void)net_step(net);
    }
    if (server->zab == NULL || likely(net, 300)) {
        return;
    }
    if (likely(net, 500)) {
        net_crash(net, id);
        return;
    }
    for (unsigned peer = 1; peer <= net->count; peer++) {
        if (peer == id || peer == friend) {
            continue;
        }
        if (likely(net, 500)) {
            net_cut(net, id, peer);
        } else {
            net_hold(net, id, peer, true);
        }
    }
}

/* Cuts the power of all servers, and restarts most of them immediately. */
static void black_out(struct net *net)
{
    for (unsigned id = 1; id <= net->count; id++) {
        if (net->servers[id].zab != NULL) {
            net_crash(net, id);
        }
        if (likely(net, 800)) {
            net_start(net, id);
        }
    }
}

/* Injects resignations, and faults that temporarily disable a server's vote. */
static void lose(struct net *net, const struct fault_rates *rates)
{
    unsigned id = drawn_server(net);
    struct net_server *server = &net->servers[id];

    if (server->zab == NULL) {
        if (likely(net, rates->wipe) && net_can_spare(net, id)) {
            net_wipe(net, id);
        }
        return;
    }
    if (net_leader(net) == id && likely(net, rates->resign)) {
        net_resign(net, id);
    }
    if ((net_role(net, id) == ZAB_FOLLOWING ||
         net_role(net, id) == ZAB_OBSERVING) &&
        likely(net, rates->diverge) && net_can_spare(net, id)) {
        net_diverge(net, id);
    }
}

static void happen(struct net *net, const struct fault_rates *rates)
{
    unsigned leader = net_leader(net);

    if (leader != 0 && !net->servers[leader].paused) {
        if (likely(net, rates->propose)) {
            (void)net_propose(net, leader);
        }
        if (zab_can_propose(net->servers[leader].zab) &&
            likely(net, rates->barrier)) {
            net_barrier(net, leader);
        }
    }
    disturb(net, rates);
    lose(net, rates);
    if (likely(net, rates->strike)) {
        strike(net, drawn_server(net));
    }
    if (likely(net, rates->blackout)) {
        black_out(net);
    }
    if (likely(net, rates->tick) || !net_step(net)) {
        net_tick(net);
    }
}

void faults_inject(struct net *net, unsigned rounds, unsigned events)
{
    struct fault_rates rates;

    for (unsigned round = 0; round < rounds; round++) {
        if (likely(net, 500)) {
            faults_repair(net);
            net_run(net, (unsigned)prng_below(&net->prng, 60));
        }
        draw(net, &rates);
        for (unsigned i = 0; i < events; i++) {
            happen(net, &rates);
        }
    }
}

void faults_check_property(faults_property_fn property, size_t least)
{
    size_t tried = 0;

    for (uint64_t seed = 1; seed <= RUNS; seed += test_step()) {
        struct net *net = malloc(sizeof(*net));

        net_init(net, &(struct net_options){
                          .seed = seed,
                          .voters = seed % 2 == 0 ? 3 : 5,
                          .observers = (unsigned)(seed % 3 == 0),
                          .counter_max = seed % 4 == 0 ? 10 : 0,
                          .history_bytes_max = seed % 5 == 0 ? 200 : 0,
                          .checkpoint_every = seed % 4 == 1 ? 6 : 0});
        net_start_all(net);
        faults_inject(net, 12, 300);
        faults_repair(net);
        net_run_until(net, net_all_equal, 500);
        tried += property(net);
        net_finish(net);
        free(net);
    }
    cr_assert_geq(tried * test_step(), least, "tried %zu times only", tried);
}
