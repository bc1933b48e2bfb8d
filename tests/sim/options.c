/* Draws the options of a run from the seed. */
#include "base/prng.h"
#include "tests/sim/sim_internal.h"

uint32_t draw_range(struct prng *prng, uint32_t min, uint32_t max)
{
    return min + (uint32_t)prng_below(prng, max - min + 1);
}

uint32_t draw_spread(struct prng *prng, uint32_t min, uint32_t max)
{
    uint32_t top = min;
    uint32_t steps = 0;

    while (top < max / 2) {
        top *= 2;
        steps++;
    }
    top = min << prng_below(prng, steps + 1);
    top = draw_range(prng, top, top * 2);
    return top < max ? top : max;
}

uint32_t draw_fault_rate(struct prng *prng, uint32_t ms_min, uint32_t ms_max)
{
    uint32_t ms = draw_spread(prng, ms_min, ms_max);

    return prng_below(prng, 2) == 0 ? 0 : MILLION / (ms / 20);
}

static void draw_faults(struct prng *prng, struct sim_faults *faults)
{
    *faults = (struct sim_faults){
        .cut = draw_fault_rate(prng, 500, 5000),
        .join = MILLION / (draw_spread(prng, 100, 2000) / 20),
        .reset = draw_fault_rate(prng, 100, 2500),
        .black_hole = draw_fault_rate(prng, 1500, 7500),
        .crash = draw_fault_rate(prng, 250, 5000),
        .restart = MILLION / (draw_spread(prng, 60, 1000) / 20),
        .wipe = draw_fault_rate(prng, 2000, 7500),
        .pause = draw_fault_rate(prng, 500, 5000),
        .disk_slow = draw_fault_rate(prng, 500, 5000),
        .disk_full = draw_fault_rate(prng, 1000, 5000),
        .wall_jump = draw_fault_rate(prng, 500, 5000),
        .skew = draw_range(prng, 0, 1),
        .resign = draw_fault_rate(prng, 1000, 5000),
        .trap = draw_fault_rate(prng, 250, 2500),
        .lie = draw_fault_rate(prng, 1000, 5000),
        .split_bytes = prng_below(prng, 3) == 0,
        /* the first election needs all servers */
        .from_us = prng_below(prng, 8) == 0 ? 0 : SIM_SECOND,
    };
}

void sim_options_draw(uint64_t seed, struct sim_options *options)
{
    static const unsigned voters[] = {1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 7};
    static const unsigned observers[] = {0, 0, 0, 1, 1, 2};
    struct prng prng;

    prng_init(&prng, seed ^ UINT64_C(0x636f7272616c));
    *options = (struct sim_options){.seed = seed};
    options->voters = voters[prng_below(&prng, 12)];
    options->observers = observers[prng_below(&prng, 6)];
    options->clients = draw_spread(&prng, 1, 6);
    if (prng_below(&prng, 16) != 0) {
        draw_faults(&prng, &options->faults);
    }
    options->link_us_min = draw_range(&prng, 20, 200);
    options->link_us_max = options->link_us_min + draw_range(&prng, 50, 1000);
    if (prng_below(&prng, 5) == 0) {
        options->link_us_max += draw_range(&prng, 1000, 30000);
    }
    options->disk_us_min = draw_range(&prng, 20, 200);
    options->disk_us_max = options->disk_us_min + draw_range(&prng, 50, 2000);
    if (prng_below(&prng, 5) == 0) {
        options->disk_us_max += draw_range(&prng, 1000, 20000);
    }
    options->checkpoint_records =
        prng_below(&prng, 3) == 0 ? 0 : draw_spread(&prng, 5, 300);
    options->history_bytes_max =
        prng_below(&prng, 3) == 0 ? 0 : draw_spread(&prng, 100, 20000);
    options->counter_max =
        prng_below(&prng, 4) == 0 ? draw_spread(&prng, 8, 60) : 0;
    options->slice_units =
        prng_below(&prng, 3) == 0 ? draw_spread(&prng, 4, 1000) : 0;
    options->session_timeout_ms = (int32_t)draw_spread(&prng, 500, 6000);
    options->read_only = prng_below(&prng, 2) == 0;
    options->linear_reads = prng_below(&prng, 4) == 0;
    options->power_cut = prng_below(&prng, 3) == 0;
    options->syncs_much = prng_below(&prng, 3) == 0;
    options->links_break = prng_below(&prng, 3) == 0;
    options->lose_all = prng_below(&prng, 4) == 0;
    options->local_sessions = prng_below(&prng, 4) == 0;
    options->local_upgrades = prng_below(&prng, 4) != 0;
    options->fed = prng_below(&prng, 2) == 0;
    options->unnamed = options->fed && prng_below(&prng, 2) == 0;
    options->load = load_is_in_seed(seed);
    options->slow = slow_is_in_seed(seed);
    change_draw_options(options);
    disk_draw_options(options);
    operators_draw_options(options);
    features_draw(options);
    damage_draw_options(options);
}
