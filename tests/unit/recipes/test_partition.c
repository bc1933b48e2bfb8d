/* Tests who owns a partition's znode after the reply to its create was lost. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include <corral/recipes.h>

#include "base/clock.h"
#include "tests/unit/client/fake.h"

#define SHARE "/j/shares/0"
#define MEMBERS_MAX 4

/* The server-side state of a job with one partition. All znodes belong to the
 * client's session. */
struct job {
    struct fake fake;
    uint64_t zxid;
    char members[MEMBERS_MAX][64]; /* znode paths */
    size_t members_count;
    bool there; /* the partition's znode exists */
    uint64_t czxid;
    char data[64];
    /* Rejects the sync that precedes the deletion of the partition's znode. */
    bool busy;
    int creates, gets, sets; /* requests for the partition's znode */
    int deletes;
    int taken, lost; /* notifications that the members received */
};

static void changed(void *arg, enum corral_share_change change, int share)
{
    struct job *job = arg;

    cr_assert_eq(share, 0);
    job->taken += change == CORRAL_SHARE_TAKEN;
    job->lost += change == CORRAL_SHARE_LOST;
}

static struct corral_partition *join(struct job *job)
{
    struct corral_partition_options options = {.count = 1,
                                               .data = "me",
                                               .data_len = 2,
                                               .changed = changed,
                                               .arg = job};
    struct corral_partition *partition;

    cr_assert_eq(
        corral_partition_join(job->fake.client, "/j", &options, &partition),
        CORRAL_OK);
    return partition;
}

static void leave_post(void *partition)
{
    corral_partition_leave(partition);
}

/* Leaves on the client's thread, where the call does not block. The test itself
 * acts as that thread. */
static void leave(struct job *job, struct corral_partition *partition)
{
    corral_post(job->fake.client, 0, leave_post, partition);
}

static void copy(char *to, size_t size, struct slice text)
{
    cr_assert_lt(text.len, size);
    (void)snprintf(to, size, "%.*s", (int)text.len, (const char *)text.ptr);
}

static struct zk_stat share_stat(const struct job *job)
{
    return (struct zk_stat){.czxid = job->czxid,
                            .ephemeral_owner = FAKE_SESSION};
}

static void make_share(struct job *job, struct slice data)
{
    job->there = true;
    job->czxid = job->zxid;
    copy(job->data, sizeof(job->data), data);
}

static void create(struct job *job, const struct client_request *request,
                   struct client_reply *reply)
{
    if (slice_equal_text(request->create.path, SHARE)) {
        job->creates++;
        reply->code = job->there ? ZK_NODE_EXISTS : ZK_OK;
        if (!job->there) {
            make_share(job, request->create.data);
        }
        reply->path_stat.stat = share_stat(job);
        reply->path_stat.path = request->create.path;
    } else {
        char *path = job->members[job->members_count];

        cr_assert_lt(++job->members_count, MEMBERS_MAX);
        copy(path, sizeof(job->members[0]) - 10, request->create.path);
        (void)strcat(path, "0000000007");
        reply->path_stat.path = slice_from_text(path);
    }
}

static void children(struct job *job, const struct client_request *request,
                     struct client_reply *reply, struct slice *names)
{
    bool members = slice_equal_text(request->path_watch.path, "/j/members");

    names[0] = slice_from_text("0");
    for (size_t i = 0; members && i < job->members_count; i++) {
        names[i] = slice_from_text(job->members[i] + strlen("/j/members/"));
    }
    reply->children2.names = names;
    reply->children2.names_count = members ? job->members_count : job->there;
}

static void erase(struct job *job, const struct client_request *request)
{
    if (slice_equal_text(request->path_version.path, SHARE)) {
        job->deletes++;
        job->there = false;
    } else {
        cr_assert_gt(job->members_count, 0);
        memmove(job->members[0], job->members[1],
                sizeof(job->members) - sizeof(job->members[0]));
        job->members_count--;
        fake_event(&job->fake, ZK_EVENT_CHILDREN_CHANGED, "/j/members");
    }
}

static void serve(struct job *job, const struct client_request *request)
{
    struct client_reply reply = {
        .xid = request->xid, .op = request->op, .zxid = ++job->zxid};
    struct slice names[MEMBERS_MAX];
    struct slice bytes = slice_from_text(job->data);

    switch (request->op) {
        case ZK_OP_CREATE2:
            create(job, request, &reply);
            break;
        case ZK_OP_GET_CHILDREN2:
            children(job, request, &reply, names);
            break;
        case ZK_OP_EXISTS:
            reply.code = job->there ? ZK_OK : ZK_NO_NODE;
            reply.stat = share_stat(job);
            break;
        case ZK_OP_GET_DATA:
            job->gets++;
            reply.code = job->there ? ZK_OK : ZK_NO_NODE;
            reply.data.stat = share_stat(job);
            reply.data.data = bytes;
            break;
        case ZK_OP_SET_DATA:
            job->sets++;
            copy(job->data, sizeof(job->data), request->set_data.data);
            reply.stat = share_stat(job);
            break;
        case ZK_OP_DELETE:
            erase(job, request);
            break;
        case ZK_OP_SYNC:
            reply.code =
                job->busy && slice_equal_text(request->path.path, SHARE)
                    ? ZK_THROTTLED_OP
                    : ZK_OK;
            reply.path = request->path;
            break;
        default: /* watches */
            break;
    }
    fake_reply(&job->fake, &reply);
}

/* Serves requests until *count reaches `many`. */
static void serve_until(struct job *job, const int *count, int many)
{
    int64_t until = clock_monotonic_ms() + 3 * DEADLINE_MS;

    while (*count < many) {
        struct client_request request;

        cr_assert_lt(clock_monotonic_ms(), until, "it does not come about");
        if (fake_next(&job->fake, &request)) {
            serve(job, &request);
        }
    }
}

/* Serves the pending requests and all requests that their replies trigger. */
static void serve_all(struct job *job)
{
    for (int i = 0; i < 3; i++) {
        struct call call = {.count = 0};

        cr_assert_eq(corral_sync(job->fake.client, "/end", call_done, &call),
                     CORRAL_OK);
        serve_until(job, &call.count, 1);
        corral_result_free(call.result);
    }
}

/* Serves requests until the partition's create arrives, and returns that
 * request without replying to it. */
static struct client_request take_create(struct job *job)
{
    struct client_request request = fake_request(&job->fake);

    while (request.op != ZK_OP_CREATE2 ||
           !slice_equal_text(request.create.path, SHARE)) {
        serve(job, &request);
        request = fake_request(&job->fake);
    }
    return request;
}

static void break_off(struct job *job)
{
    fake_hang_up(&job->fake);
    fake_until(&job->fake, CORRAL_STATE_CONNECTING);
    (void)fake_accept(&job->fake);
    fake_welcome(&job->fake, FAKE_TIMEOUT_MS);
    fake_until(&job->fake, CORRAL_STATE_CONNECTED);
}

Test(partition, delayed_cleanup_does_not_delete_a_reacquired_partition)
{
    struct job job = {.busy = true};
    struct corral_partition *partition;

    fake_start(&job.fake, FAKE_TIMEOUT_MS);
    partition = join(&job);
    (void)take_create(&job);
    leave(&job, partition);
    partition = join(&job);
    fake_turn(&job.fake, DEADLINE_MS);
    break_off(&job);
    serve_until(&job, &job.taken, 1);
    job.busy = false;
    serve_until(&job, &job.gets, 1);
    serve_all(&job);
    cr_assert_eq(job.deletes, 0);
    cr_assert_eq(job.lost, 0);
    cr_assert(corral_partition_held(partition, 0));
    leave(&job, partition);
    serve_until(&job, &job.deletes, 1);
    fake_finish(&job.fake);
}

Test(partition, partition_is_acquired_although_the_create_reply_was_lost)
{
    struct job job = {.busy = false};
    struct corral_partition *partition;

    fake_start(&job.fake, FAKE_TIMEOUT_MS);
    partition = join(&job);
    make_share(&job, take_create(&job).create.data);
    break_off(&job);
    serve_until(&job, &job.taken, 1);
    serve_all(&job);
    cr_assert_str_eq(job.data, "me");
    cr_assert_eq(corral_partition_token(partition, 0), (int64_t)job.czxid);
    leave(&job, partition);
    serve_until(&job, &job.deletes, 1);
    fake_finish(&job.fake);
}

Test(partition, znode_from_another_attempt_is_neither_adopted_nor_deleted)
{
    struct job job = {.busy = false};
    struct corral_partition *partition;

    fake_start(&job.fake, FAKE_TIMEOUT_MS);
    partition = join(&job);
    (void)take_create(&job);
    /* created by the same session */
    make_share(&job, slice_from_text("other"));
    break_off(&job);
    serve_until(&job, &job.creates, 1);
    serve_all(&job);
    cr_assert_eq(job.taken, 0);
    leave(&job, partition);
    serve_all(&job);
    cr_assert_eq(job.deletes, 0);
    fake_finish(&job.fake);
}
