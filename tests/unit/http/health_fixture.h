/* Assesses servers from their states, and reads their highest findings. */
#ifndef CORRAL_TESTS_UNIT_HTTP_HEALTH_FIXTURE_H
#define CORRAL_TESTS_UNIT_HTTP_HEALTH_FIXTURE_H

#include "admin/health/servers.h"

/* Sets the findings of up to 6 states. `members` and `voters` are 0 if they are
 * unknown. The result is valid until the next call. */
static inline const struct servers *assess_members(struct server_state *states,
                                                   size_t count, size_t members,
                                                   size_t voters)
{
    static struct server items[6];
    static struct servers servers;

    servers = (struct servers){
        .items = items, .count = count, .members = members, .voters = voters};
    for (size_t i = 0; i < count; i++) {
        items[i].state = states[i];
        items[i].state.findings.count = 0;
    }
    health_assess(&servers);
    for (size_t i = 0; i < count; i++) {
        states[i] = items[i].state;
    }
    return &servers;
}

static inline const char *problem_of(const struct server_state *state)
{
    const struct finding *found = findings_problem(&state->findings);

    return found != NULL ? found->message : "";
}

static inline const char *warning_of(const struct server_state *state)
{
    const struct finding *found = findings_warning(&state->findings);

    return found != NULL ? found->message : "";
}

static inline const char *advice_of(const struct server_state *state)
{
    return state->findings.count > 0 ? state->findings.items[0].advice : NULL;
}

#endif
