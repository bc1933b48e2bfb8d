/* The exported entry points that older programs are linked against. Each passes
 * the size that its options struct had in the release that introduced the
 * function. Do not update these sizes when the structs grow. */
#define CORRAL_NO_INLINE
#include <corral/follow.h>
#include <corral/loop.h>
#include <corral/recipes.h>
#include <corral/revert.h>

#include "client-lib/sized.h"

#define CREATE_SIZE SIZED_UNTIL(struct corral_create_options, acl)
#define OP_SIZE SIZED_UNTIL(struct corral_op, create.acl)
#define HISTORY_SIZE SIZED_UNTIL(struct corral_history_options, wait_ms)
#define DIFF_SIZE SIZED_UNTIL(struct corral_diff_options, cancelled)
#define PLAN_SIZE SIZED_UNTIL(struct corral_plan_options, depth)

int corral_open(const struct corral_options *options, struct corral **client)
{
    return corral_open_sized(options, client,
                             SIZED_UNTIL(struct corral_options, log_level));
}

int corral_loop_open(const struct corral_options *options,
                     struct corral **client, struct corral_loop **loop)
{
    return corral_loop_open_sized(
        options, client, loop, SIZED_UNTIL(struct corral_options, default_acl));
}

int corral_create(struct corral *client, const char *path, const void *data,
                  size_t len, const struct corral_create_options *options,
                  corral_done_fn *done, void *arg)
{
    return corral_create_sized(client, path, data, len, options, done, arg,
                               CREATE_SIZE);
}

int corral_create_wait(struct corral *client, const char *path,
                       const void *data, size_t len,
                       const struct corral_create_options *options,
                       struct corral_result **result)
{
    return corral_create_wait_sized(client, path, data, len, options, result,
                                    CREATE_SIZE);
}

int corral_multi(struct corral *client, const struct corral_op *ops,
                 size_t count, corral_done_fn *done, void *arg)
{
    return corral_multi_sized(client, ops, count, done, arg, OP_SIZE);
}

int corral_multi_wait(struct corral *client, const struct corral_op *ops,
                      size_t count, struct corral_result **result)
{
    return corral_multi_wait_sized(client, ops, count, result, OP_SIZE);
}

int corral_guarded_multi(struct corral_claim *lock, struct corral_item *item,
                         const struct corral_op *ops, size_t count,
                         corral_done_fn *done, void *arg)
{
    return corral_guarded_multi_sized(lock, item, ops, count, done, arg,
                                      OP_SIZE);
}

int corral_guarded_multi_wait(struct corral_claim *lock,
                              struct corral_item *item,
                              const struct corral_op *ops, size_t count,
                              struct corral_result **result)
{
    return corral_guarded_multi_wait_sized(lock, item, ops, count, result,
                                           OP_SIZE);
}

int corral_partition_join(struct corral *client, const char *path,
                          const struct corral_partition_options *options,
                          struct corral_partition **partition)
{
    return corral_partition_join_sized(
        client, path, options, partition,
        SIZED_UNTIL(struct corral_partition_options, arg));
}

int corral_claim_create(struct corral *client, const char *path,
                        const struct corral_claim_options *options,
                        struct corral_claim **claim)
{
    return corral_claim_create_sized(
        client, path, options, claim,
        SIZED_UNTIL(struct corral_claim_options, changed_arg));
}

int corral_queue_open(struct corral *client, const char *path,
                      const struct corral_queue_options *options,
                      struct corral_queue **queue)
{
    return corral_queue_open_sized(
        client, path, options, queue,
        SIZED_UNTIL(struct corral_queue_options, failed_arg));
}

int corral_history(struct corral *client, const char *path,
                   const struct corral_history_options *options,
                   corral_page_fn *done, void *arg)
{
    return corral_history_sized(client, path, options, done, arg, HISTORY_SIZE);
}

int corral_history_wait(struct corral *client, const char *path,
                        const struct corral_history_options *options,
                        struct corral_page **page)
{
    return corral_history_wait_sized(client, path, options, page, HISTORY_SIZE);
}

int corral_compare(struct corral *client, const char *path,
                   const struct corral_diff_options *options,
                   corral_diff_fn *done, void *arg)
{
    return corral_compare_sized(client, path, options, done, arg, DIFF_SIZE);
}

int corral_compare_wait(struct corral *client, const char *path,
                        const struct corral_diff_options *options,
                        struct corral_diff **diff)
{
    return corral_compare_wait_sized(client, path, options, diff, DIFF_SIZE);
}

int corral_plan_make(struct corral *client, const char *path,
                     const struct corral_plan_options *options,
                     corral_plan_fn *done, void *arg)
{
    return corral_plan_make_sized(client, path, options, done, arg, PLAN_SIZE);
}

int corral_plan_make_wait(struct corral *client, const char *path,
                          const struct corral_plan_options *options,
                          struct corral_plan **plan)
{
    return corral_plan_make_wait_sized(client, path, options, plan, PLAN_SIZE);
}

int corral_follow(struct corral *client, const char *path,
                  const struct corral_follow_options *options,
                  struct corral_follower **follower)
{
    return corral_follow_sized(
        client, path, options, follower,
        SIZED_UNTIL(struct corral_follow_options, wait_ms));
}
