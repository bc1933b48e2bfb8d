/* Builds the inputs of the pure functions in server/membership/. */
#ifndef CORRAL_TESTS_MEMBERSHIP_RIG_H
#define CORRAL_TESTS_MEMBERSHIP_RIG_H

#include <criterion/criterion.h>

#include "proto/store_op.h"
#include "server/config/config.h"
#include "server/membership/start.h"

#define FACT(name) (1U << FACT_##name)

/* The server under test has ID 3. */
struct world {
    struct arena *arena;
    struct config config;
    struct membership membership;
    struct members record;
    struct store_members stored;
    struct durable_state durable;
    struct start_facts facts;
    struct start_plan plan;
};

/* Returns the list for a text such as "a1 a2 b3", in which each word is a host
 * and a server ID. */
struct member_list world_list(struct world *world, const char *names);
/* Creates a server without data whose zoo.cfg has the given servers. */
void world_init(struct world *world, const char *configured);
void world_deinit(struct world *world);
/* Gives the server the data of a member with this record. */
void world_store(struct world *world, const char *recorded, bool is_static);
/* Runs start_decide() with the given facts true and all other facts false.
 * Returns the facts that the decision asked for. */
unsigned world_decide(struct world *world, unsigned true_facts);

#endif
