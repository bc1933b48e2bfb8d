/* A fake server for the tests of admin/. struct admin_fake holds the values
 * that loop.c and replica/ would return. */
#ifndef CORRAL_TESTS_ADMIN_RIG_H
#define CORRAL_TESTS_ADMIN_RIG_H

#include <criterion/criterion.h>

#include "base/mem.h"
#include "replica/inspect.h"
#include "server/admin/admin.h"
#include "server/admin_job.h"
#include "server/config/config.h"
#include "server/loop_input.h"
#include "server/membership/membership.h"
#include "server/view.h"

struct admin_fake {
    struct config config;
    struct membership membership;
    struct admin_state admin;
    struct inspect_server server;
    struct inspect_learner learners[3];
    struct net_peer_info peers[3];
    struct inspect_quota quotas[4];
    size_t quotas_count;
    struct inspect_digest digest; /* zxid 0: none */
    uint64_t ops[CLIENT_OPS_COUNT];
    struct histogram reads, writes, commits, steps[INSPECT_STEPS];
    enum zk_code may_administer;
    int64_t now_ms;
    int holds, holds_most, resets[2];
    uint64_t conns, sessions, closed;
    size_t watches;
};
extern struct admin_fake fake;

void admin_rig_set_up(void);
struct loop *admin_rig_loop(void);
/* Runs and ends the job. Returns the whole reply, which the caller must
 * free. */
char *admin_rig_run(struct admin_job *job, int *slices);

#endif
