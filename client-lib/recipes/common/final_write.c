/* Submits the writes that final_write.h describes. */
#include "client-lib/recipes/common/final_write.h"

#include "client-lib/pinned.h"

int final_write_multi(const struct final_write *write,
                      const struct corral_op *ops, size_t count,
                      corral_done_fn *done, void *arg)
{
    int code;

    client_pin_session(&write->expirations);
    client_pin_requests(write->policy == WRITE_VERIFIED ? PIN_FINAL : PIN_NONE);
    code = corral_multi(write->client, ops, count, done, arg);
    client_pin_requests(PIN_NONE);
    client_pin_session(NULL);
    return code;
}
