/* Implements the disconnect traps of load seeds (see load_traps.h). */
#include "tests/sim/load_traps.h"

#include "base/check.h"
#include "base/mem.h"
#include "replica/replica_internal.h"
#include "tests/sim/sim_internal.h"

#define JOB_TYPES (JOB_SET_WATCHES + 1)
/* The part of an EVENT_BREAK that breaks the server's end of a connection even
 * if the network is intact. */
#define BREAK_AT_SERVER 3

/* The progress of the transaction that a server is applying. */
enum write_stage {
    WRITE_NONE,
    WRITE_AWAITS_READS,
    WRITE_AWAITS_OTHER_JOB,
    WRITE_APPLIES,
    WRITE_SENDS_EVENTS,
    WRITE_STAGES
};

struct load_traps {
    struct sim *sim;
    struct prng *prng;
    unsigned first_client, clients_count;
    /* The number of resets in each state. The last index is 1 if the job is
     * exclusive. */
    unsigned resets[WRITE_STAGES][JOB_TYPES][2];
};

struct load_traps *load_traps_create(struct sim *sim, struct prng *prng,
                                     unsigned first, unsigned count)
{
    struct load_traps *traps = MEM_NEW(struct load_traps);

    traps->sim = sim;
    traps->prng = prng;
    traps->first_client = first;
    traps->clients_count = count;
    return traps;
}

static enum write_stage write_stage_of(const struct delivery *delivery)
{
    if (!delivery->active) {
        return WRITE_NONE;
    }
    if (delivery->reads_done) {
        return delivery->applied ? WRITE_SENDS_EVENTS : WRITE_APPLIES;
    }
    return delivery->waits_for_job ? WRITE_AWAITS_OTHER_JOB
                                   : WRITE_AWAITS_READS;
}

/* Returns the connection whose write the server is applying, or 0. */
static uint64_t writer_of(const struct replica *r)
{
    const struct forwarded_request *entry = NULL;

    if (r->delivery.active && r->delivery.txn.origin_id == r->self_id) {
        entry = forwarded_find(r, r->delivery.txn.origin_request);
    }
    return entry != NULL ? entry->conn_id : 0;
}

/* Returns the connection whose long read the server is running, or 0. */
static uint64_t reader_of(const struct replica *r)
{
    return r->job.conn != NULL ? conn_id(r->job.conn) : 0;
}

static bool may_reset(const struct load_traps *traps, const struct wire *wire)
{
    return wire != NULL && wire->parts[0] >= traps->first_client &&
           wire->parts[0] < traps->first_client + traps->clients_count;
}

void load_traps_note_step(struct load_traps *traps, unsigned server)
{
    struct sim *sim = traps->sim;
    const struct replica *r = sim->servers[server].replica;
    uint64_t victim =
        prng_below(traps->prng, 2) == 0 ? writer_of(r) : reader_of(r);
    const struct wire *wire = victim != 0 ? wire_find(sim, victim) : NULL;
    enum write_stage stage = write_stage_of(&r->delivery);
    unsigned *resets;

    CHECK(r->job.type < JOB_TYPES);
    resets = &traps->resets[stage][r->job.type][job_allows_delivery(r) ? 0 : 1];
    if (may_reset(traps, wire) &&
        prng_below(traps->prng, UINT64_C(2) << *resets) == 0) {
        (*resets)++;
        sim_count(sim, "disconnect traps");
        /* Bypass the connection's stream, because the server would read an end
         * of file only after the client's whole pipeline. */
        sim_schedule(sim, sim->now_us, EVENT_BREAK, wire->index,
                     BREAK_AT_SERVER, wire->stamp);
    }
}
