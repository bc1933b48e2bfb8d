/* The clients and helper functions that the tests of fair queuing share. */
#ifndef CORRAL_TESTS_UNIT_REPLICA_FAIR_QUEUE_FIXTURE_H
#define CORRAL_TESTS_UNIT_REPLICA_FAIR_QUEUE_FIXTURE_H

#include "tests/unit/replica/peers.h"

#define LOUD 20
#define FLIGHT 125 /* in-flight writes of an identity on one connection */

static struct peers peers;
static struct rig *const rig = &peers.rig;
static struct test_client *loud[LOUD], *quiet;

static inline void get(struct test_client *client, int count)
{
    for (int i = 0; i < count; i++) {
        rig_send(rig, client, request_watch(ZK_OP_EXISTS, "/", false));
    }
}

static inline void set(struct test_client *client, int count)
{
    for (int i = 0; i < count; i++) {
        rig_send(rig, client, request_set("/", "", -1));
    }
}

/* Authenticates the client if `user` is not NULL, and resets its reply
 * count. */
static inline struct test_client *known_as(struct test_client *client,
                                           const char *user)
{
    if (user != NULL) {
        rig_send(rig, client, request_auth("digest", user));
    }
    client->answers = 0;
    buf_clear(&client->text);
    return client;
}

/* Activates fair queuing with two identities that have only read. */
static inline void begin_reading(void)
{
    get(loud[0], 1);
    get(quiet, 1);
    (void)known_as(loud[0], NULL);
    (void)known_as(quiet, NULL);
}

static inline void work_without_disk(void)
{
    while (replica_has_work(rig->replica)) {
        rig_continue(rig);
    }
}

/* Completes a wake-up like the event loop. Returns true if the effects ran. */
static inline bool end_wakeup(void)
{
    rig->hold = true;
    if (replica_has_work(rig->replica)) {
        rig_continue(rig);
    }
    if (replica_can_defer_effects(rig->replica)) {
        return false;
    }
    rig_flush(rig);
    return true;
}

#endif
