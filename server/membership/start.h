/* Decides whether and how a server starts. The decision has no side effects.
 * Some facts take seconds to find out, so the decision asks for one fact at a
 * time:
 *
 *     while (start_decide(&facts, &plan, &probe) == START_NEEDS_FACT) {
 *         start_answer(&facts, probe.fact, run(&probe));
 *     } */
#ifndef CORRAL_SERVER_MEMBERSHIP_START_H
#define CORRAL_SERVER_MEMBERSHIP_START_H

#include "server/membership/membership.h"

enum start_fact {
    /* probe.stored is an unused address of this machine, and probe.configured
       is not a second such address. */
    FACT_RUNS_AT_STORED_ADDRESS,
    /* The host of probe.stored does not resolve, or this server can listen
       there. */
    FACT_MAY_LISTEN,
    FACT_TREE_LISTS_SERVERS, /* /zookeeper/config is not empty */
    /* The other servers have completed the migration, which they prove by
       forming a quorum. */
    FACT_OTHERS_TOOK_OVER,
    FACT_CONFIG_IS_REPLACEABLE, /* zoo.cfg can be rewritten */
    FACT_HAS_INITIALIZE_FILE,
    FACT_WAS_QUARANTINED,       /* dataDir contains quarantined data */
    FACT_QUARANTINED_AS_MEMBER, /* That data is an ensemble member's. */
};

struct start_probe {
    enum start_fact fact;
    const struct member *stored, *configured; /* NULL if not needed */
};

struct start_facts {
    const struct config *config;
    const struct membership *membership;
    /* The addresses in config->configured and in CONFIG_ADDRESSES_FILE. */
    struct member_list configured, known;
    /* The last membership record, or NULL if there is none to compare. */
    const struct members *record;
    /* start_locate() does not need the next three fields. */
    const struct durable_state *durable;
    uint64_t stored_id; /* the store's server ID, or 0 */
    const uint8_t *cluster_id;
    /* The answers so far, with one bit for each enum start_fact. */
    unsigned answered, answers;
};

enum start_status { START_DECIDED, START_NEEDS_FACT };

static inline void start_answer(struct start_facts *facts, enum start_fact fact,
                                bool answer)
{
    facts->answered |= 1U << fact;
    facts->answers |= (answer ? 1U : 0U) << fact;
}

/* Fills in the plan, or the probe if a fact is missing. With
 * RELOCATION_UNCONFIRMED, the server must adopt its recorded address. */
enum start_status start_decide(const struct start_facts *facts,
                               struct start_plan *plan,
                               struct start_probe *probe);
/* Works like start_decide(), but decides only plan->relocation. */
enum start_status start_locate(const struct start_facts *facts,
                               struct start_plan *plan,
                               struct start_probe *probe);
/* Returns true if a server would lead alone with data that has reverted.
 * sole_quorum is true if the data makes this server a quorum by itself, and
 * file_is_ahead is the result of members_file_is_ahead(). */
bool start_has_reverted(const struct membership *membership,
                        const struct durable_state *durable, bool sole_quorum,
                        bool file_is_ahead);

#endif
