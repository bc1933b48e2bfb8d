/* Implements group membership by maintaining an ephemeral znode for as long as
 * the session is alive. A member is in one of these steps:
 *
 * - JOIN: creating the member's znode.
 * - GROUP: creating the missing parents, after which it returns to JOIN.
 * - IN: watching the znode, which may belong to this session or to another one.
 *   If the znode is deleted, the member returns to JOIN.
 * - RENEWING: waiting for the client to replace an expired session.
 * - LEFT: the member has left or has failed permanently. */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/make_path.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/common/settled.h"
#include "client-lib/wait.h"

enum {
    LEAVE_MS = 1000 /* the timeout of corral_member_leave() */
};

enum member_step {
    MEMBER_JOIN,
    MEMBER_GROUP,
    MEMBER_IN,
    MEMBER_RENEWING,
    MEMBER_LEFT
};

struct corral_member {
    struct recipe recipe;
    char *group, *path;
    corral_code_fn *changed;
    void *arg;
    enum member_step step;
    bool made; /* a create request was sent, so the znode may exist */
    /* True if the last result reported was NODE_EXISTS, meaning that the
     * member's name is already in use. */
    bool name_in_use;
    int64_t czxid; /* the czxid of the member's znode, or 0 if unknown */
    int64_t expired_session; /* the ID of the previous session, or 0 */
    struct recipe_watch *watch;
    struct retry_writer joining; /* creates the znode or its parents */
    struct retry_writer writing; /* writes the member's data */
    struct retry *verifying;     /* reads the znode's owner before a write */
    /* True if the znode was created or verified on the current connection.
     * During a disconnection, another session can replace the znode. */
    bool verified;
    /* True if the server of the current connection cannot check a czxid. */
    bool lacks_check_stat;

    /* The data that the application last set. Used only on the client's
     * thread. */
    void *data;
    size_t len;
    /* Local version numbers of the member's data: the latest one set by the
     * application, the last one sent, and the one stored in the znode. */
    int64_t wanted, sent, written;
    struct list updates; /* corral_member_set() calls awaiting completion */

    struct settled settled; /* OK if joined, BUSY while joining, or an error */
    struct settled left;    /* OK once the member's znode has been deleted */
};

/* A pending corral_member_set() call. */
struct data_update {
    struct list link;
    struct corral_member *member;
    int64_t version;
    corral_code_fn *done;
    void *arg;
    void *data;
    size_t len;
};

static void start_join(struct corral_member *member);
static void on_member_node_stat(void *arg, const struct corral_result *result);

static bool has_joined(const struct corral_member *member)
{
    return member->settled.code == CORRAL_OK;
}

static void notify_change(struct corral_member *member, int code)
{
    if (member->changed != NULL && !member->recipe.ended) {
        member->changed(member->arg, code);
    }
}

/* Reports the loss of the membership, if the member had joined. */
static void report_membership_lost(struct corral_member *member, int cause)
{
    if (has_joined(member)) {
        settled_set_result(&member->settled, CORRAL_BUSY);
        notify_change(member, recipe_set_lost_error(cause));
    }
}

/* Completes the pending corral_member_set() calls up to the given version. */
static void complete_updates(struct corral_member *member, int64_t version,
                             int code)
{
    while (!list_empty(&member->updates)) {
        struct data_update *update =
            LIST_ENTRY(member->updates.next, struct data_update, link);

        if (update->version > version) {
            return;
        }
        list_remove(&update->link);
        if (update->done != NULL) {
            update->done(update->arg, code);
        }
        mem_free(update);
    }
}

static void stop_writing(struct corral_member *member)
{
    retry_stop(&member->writing.pending);
    retry_stop(&member->verifying);
}

static void stop_requests(struct corral_member *member)
{
    retry_stop(&member->joining.pending);
    stop_writing(member);
    recipe_unwatch(&member->watch);
}

/* Stops all activity, and fails the pending calls with code. Replies to
 * outstanding requests are ignored. */
static void stop_member(struct corral_member *member, int code)
{
    member->step = MEMBER_LEFT;
    stop_requests(member);
    settled_set_result(&member->settled, code);
    complete_updates(member, member->wanted, code);
}

static void fail_member(struct corral_member *member, int code)
{
    struct reason reason = reason_save();

    recipe_ref(&member->recipe);
    report_membership_lost(member, code);
    reason_restore(&reason);
    stop_member(member, code);
    notify_change(member, code);
    recipe_unref(&member->recipe);
}

/* ---- the member's data --------------------------------------------------- */

static int send_set(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_member *member = arg;

    member->sent = member->wanted;
    return corral_set(member->recipe.client, member->path, member->data,
                      member->len, -1, done, done_arg);
}

/* Writes the data only if the znode is still the member's own. */
static int send_checked_set(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_member *member = arg;
    const struct corral_stat own = {
        .czxid = member->czxid, .version = -1, .aversion = -1};
    const struct corral_op ops[] = {{.type = CORRAL_OP_CHECK_STAT,
                                     .path = member->path,
                                     .data = &own,
                                     .len = sizeof(own)},
                                    {.type = CORRAL_OP_SET,
                                     .path = member->path,
                                     .data = member->data,
                                     .len = member->len,
                                     .version = -1}};

    member->sent = member->wanted;
    return corral_multi(member->recipe.client, ops, 2, done, done_arg);
}

static void write_data(struct corral_member *member);

static void on_written(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct corral_member *member = arg;

    if (outcome == WRITE_INTERRUPTED) {
        member->verified = false;
        write_data(member);
        return;
    }
    if (result->code == CORRAL_NO_NODE) {
        /* The member's znode has been deleted. Report success anyway, because
         * the watch will detect the deletion and re-create the znode with this
         * data. */
        complete_updates(member, member->sent, CORRAL_OK);
        return;
    }
    /* Count the data as written even on error, so that a rejected write is not
     * repeated. */
    member->written = member->sent;
    complete_updates(member, member->sent, result->code);
    /* Send the data of any later calls, even if this write was refused. */
    write_data(member);
}

static int send_verification(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_member *member = arg;

    return recipe_send_synced_read(member->recipe.client, RECIPE_EXISTS,
                                   member->path, done, done_arg);
}

static void on_verified(void *arg, const struct corral_result *result)
{
    struct corral_member *member = arg;

    if (result->code == CORRAL_OK || result->code == CORRAL_NO_NODE) {
        member->verified = true;
        on_member_node_stat(member, result);
    } else {
        /* Fail the update, but keep the membership. */
        member->sent = member->wanted;
        on_written(member, WRITE_CERTAIN, result);
    }
}

static void write_unchecked(struct corral_member *member)
{
    if (member->verified) {
        retry_write(&member->writing, WRITE_VERIFIED, send_set, on_written,
                    member);
    } else {
        retry_start(&member->verifying, &member->recipe, send_verification,
                    on_verified, member);
    }
}

static void on_checked_write(void *arg, enum write_outcome outcome,
                             const struct corral_result *result)
{
    struct corral_member *member = arg;
    int code = result->code;

    if (code == CORRAL_BAD_VERSION) {
        member->verified = false; /* Find out who owns the new znode. */
    } else if (outcome == WRITE_INTERRUPTED || code == CORRAL_OK ||
               code == CORRAL_NO_NODE || recipe_session_ended(code)) {
        on_written(member, outcome, result);
        return;
    }
    /* A plain write may succeed even on Corral, because it is smaller than the
     * multi and needs no READ permission. */
    member->lacks_check_stat = check_stat_is_unsupported(code);
    write_unchecked(member);
}

/* Writes the latest data to the znode, unless the member has not joined, a
 * write is in progress or the znode is up to date. */
static void write_data(struct corral_member *member)
{
    if (!has_joined(member) || member->writing.pending != NULL ||
        member->verifying != NULL) {
        return;
    }
    if (member->written == member->wanted) {
        /* The znode is already up to date, for example because it was created
         * with this data. */
        complete_updates(member, member->written, CORRAL_OK);
    } else if (member->lacks_check_stat) {
        write_unchecked(member);
    } else {
        retry_write(&member->writing, WRITE_REPEATABLE, send_checked_set,
                    on_checked_write, member);
    }
}

static void handle_set_data(void *arg)
{
    struct data_update *update = arg;
    struct corral_member *member = update->member;

    mem_free(member->data);
    member->data = update->data;
    member->len = update->len;
    update->version = ++member->wanted;
    list_push_back(&member->updates, &update->link);
    if (member->step == MEMBER_LEFT) {
        complete_updates(member, member->wanted, member->settled.code);
    } else if (has_joined(member)) {
        write_data(member);
    } else { /* The data will be written when the znode is created. */
        complete_updates(member, member->wanted, CORRAL_OK);
    }
}

int corral_member_set(struct corral_member *member, const void *data,
                      size_t len, corral_code_fn *done, void *arg)
{
    struct data_update *update;
    int code = recipe_check_handle(member);

    if (code == CORRAL_OK) {
        code = reason_check_data_not_null(data, len);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    update = MEM_NEW(struct data_update);
    update->member = member;
    update->done = done;
    update->arg = arg;
    update->data = recipe_copy_bytes(data, len);
    update->len = len;
    code = recipe_post_paced_call(&member->recipe, handle_set_data, update);
    if (code != CORRAL_OK) {
        mem_free(update->data);
        mem_free(update);
    }
    return code;
}

int corral_member_set_wait(struct corral_member *member, const void *data,
                           size_t len)
{
    struct corral *client = recipe_client(member);

    WAIT_FOR(NULL, corral_member_set(member, data, len,
                                     waiter_complete_with_code, waiting));
}

/* ---- the member's znode -------------------------------------------------- */

/* Handles the stat of the member's znode. Its ephemeral owner shows whether
 * this session created it, even if the reply to the create request was lost. */
static void on_member_node_stat(void *arg, const struct corral_result *result)
{
    struct corral_member *member = arg;
    bool ours = result->code == CORRAL_OK &&
                result->stat->ephemeral_owner ==
                    corral_session(member->recipe.client).id;

    recipe_ref(&member->recipe);
    if (ours) {
        member->czxid = result->stat->czxid;
        member->name_in_use = false;
        if (!has_joined(member)) {
            settled_set_result(&member->settled, CORRAL_OK);
            notify_change(member, CORRAL_OK);
        }
        write_data(member);
    } else if (result->code == CORRAL_NO_NODE) {
        report_membership_lost(member, CORRAL_NO_NODE);
        if (!member->recipe.ended) {
            start_join(member);
        }
    } else if (result->code != CORRAL_OK) {
        fail_member(member, result->code);
    } else {
        stop_writing(member);
        report_membership_lost(member, CORRAL_NO_NODE);
        /* On ZooKeeper, the member's znode can briefly outlive its session. */
        if (!member->name_in_use &&
            (member->expired_session == 0 ||
             member->expired_session != result->stat->ephemeral_owner)) {
            member->name_in_use = true;
            notify_change(member, CORRAL_NODE_EXISTS);
        }
        /* The data will be written when the name becomes available. */
        complete_updates(member, member->wanted, CORRAL_OK);
    }
    recipe_unref(&member->recipe);
}

static void watch_node(struct corral_member *member)
{
    member->step = MEMBER_IN;
    recipe_watch(&member->watch, member->recipe.client, RECIPE_EXISTS,
                 member->path, on_member_node_stat, member);
}

static int send_join(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_create_options options = {.kind = CORRAL_EPHEMERAL};
    struct corral_member *member = arg;

    if (member->step == MEMBER_GROUP) {
        return make_path_within_chroot(member->recipe.client, member->group,
                                       CORRAL_CONTAINER, done, done_arg);
    }
    member->sent = member->wanted;
    return corral_create(member->recipe.client, member->path, member->data,
                         member->len, &options, done, done_arg);
}

static void on_join_reply(void *arg, enum write_outcome outcome,
                          const struct corral_result *result)
{
    struct corral_member *member = arg;
    int code = result->code;

    if (outcome == WRITE_INTERRUPTED ||
        (member->step == MEMBER_GROUP && code == CORRAL_OK)) {
        start_join(member);
    } else if (member->step == MEMBER_JOIN && code == CORRAL_NO_NODE) {
        member->step = MEMBER_GROUP;
        retry_write(&member->joining, WRITE_REPEATABLE, send_join,
                    on_join_reply, member);
    } else if (code == CORRAL_OK || code == CORRAL_NODE_EXISTS) {
        member->written = code == CORRAL_OK ? member->sent : -1;
        watch_node(member);
    } else {
        fail_member(member, code);
    }
}

static void start_join(struct corral_member *member)
{
    stop_requests(member);
    member->verified = client_is_connected(member->recipe.client);
    member->step = MEMBER_JOIN;
    member->czxid = 0;
    retry_write(&member->joining, WRITE_REPEATABLE, send_join, on_join_reply,
                member);
}

/* ---- lifecycle ----------------------------------------------------------- */

static void start_member(void *arg)
{
    struct corral_member *member = arg;

    /* Cancel any pending deletion from an earlier member with this name. */
    owned_cancel_removal(member->recipe.client, member->path);
    member->made = true;
    start_join(member);
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_member *member = recipe;
    int code = result_code_for_state(state);

    if (!member->made || member->step == MEMBER_LEFT) {
        return;
    }
    member->verified = member->lacks_check_stat = false;
    retry_stop(&member->verifying);
    if (code != CORRAL_OK) {
        fail_member(member, code);
    } else if (state == CORRAL_STATE_LOST) {
        int64_t pending = member->wanted;

        report_membership_lost(member, CORRAL_LOST);
        /* The data is still written if the session survives. */
        reason_set(REASON_NO_SERVER);
        complete_updates(member, pending, CORRAL_CONNECTION_LOSS);
    } else if (state == CORRAL_STATE_CONNECTED &&
               member->step == MEMBER_RENEWING) {
        start_join(member);
    } else if (state == CORRAL_STATE_CONNECTED && member->step == MEMBER_IN &&
               !has_joined(member)) {
        /* Check the znode again, because the session may have survived the LOST
         * state. */
        watch_node(member);
    } else if (state != CORRAL_STATE_CONNECTING) {
        write_data(member);
    }
}

static void on_session_expired(void *recipe)
{
    struct corral_member *member = recipe;

    if (member->made && member->step != MEMBER_LEFT) {
        stop_requests(member);
        member->step = MEMBER_RENEWING;
        member->joining.waits_for_space = true;
        member->czxid = 0;
        member->expired_session = corral_session(member->recipe.client).id;
        on_session_state(member, CORRAL_STATE_LOST);
    }
}

static void on_left(void *arg, int code)
{
    struct corral_member *member = arg;

    settled_set_result(&member->left, code);
    recipe_unref(&member->recipe);
}

static void leave_group(void *arg)
{
    struct corral_member *member = arg;
    struct owned_node node = {.path = member->path, .czxid = member->czxid};

    stop_member(member, CORRAL_CLOSING);
    if (member->made) {
        member->made = false;
        recipe_ref(&member->recipe);
        /* Verify the owner before deleting, because another session may have a
         * znode with the same name. */
        owned_node_remove(member->recipe.client, &node, false, on_left, member);
    }
}

static void member_free(void *recipe)
{
    struct corral_member *member = recipe;

    mem_free(member->group);
    mem_free(member->path);
    mem_free(member->data);
    mem_free(member);
}

int corral_member_join(struct corral *client, const char *path,
                       const char *name, const void *data, size_t len,
                       corral_code_fn *changed, void *changed_arg,
                       struct corral_member **member)
{
    static const struct recipe_type type = {.state = on_session_state,
                                            .expired = on_session_expired,
                                            .end = leave_group,
                                            .free = member_free};
    struct corral_member *made;
    char *node;
    int code;

    if (member == NULL) {
        return reason_null_argument("member");
    }
    *member = NULL;
    if (!recipe_path_ok(path) ||
        reason_check_data_not_null(data, len) != CORRAL_OK) {
        return CORRAL_BAD_ARGUMENTS;
    }
    if (name == NULL || strchr(name, '/') != NULL) {
        return reason_bad_arguments(
            "invalid member name: expected a znode name without a slash");
    }
    node = recipe_join_path(path, name);
    code = recipe_check_client_path(client, node);
    if (code != CORRAL_OK) {
        mem_free(node);
        return code;
    }
    made = MEM_NEW(struct corral_member);
    made->group = mem_copy_text(path);
    made->path = node;
    made->changed = changed;
    made->arg = changed_arg;
    made->data = recipe_copy_bytes(data, len);
    made->len = len;
    made->joining = made->writing =
        (struct retry_writer){.client = client, .recipe = &made->recipe};
    list_init(&made->updates);
    settled_init(&made->settled, &made->recipe);
    settled_init(&made->left, &made->recipe);
    recipe_init(&made->recipe, client, &type);
    *member = made;
    recipe_post_call(&made->recipe, start_member, made);
    return CORRAL_OK;
}

int corral_member_wait(struct corral_member *member, int wait_ms)
{
    int code = recipe_check_handle(member);

    return code != CORRAL_OK
               ? code
               : settled_wait(&member->settled, wait_ms, CORRAL_LOST);
}

int corral_member_await(struct corral_member *member, int wait_ms,
                        corral_code_fn *done, void *arg)
{
    int code = recipe_check_handle(member);

    return code != CORRAL_OK
               ? code
               : settled_wait_async(&member->settled, wait_ms, done, arg);
}

void corral_member_leave(struct corral_member *member)
{
    if (member == NULL || stamp_predates_fork(member->recipe.stamp)) {
        return;
    }
    if (!member->recipe.client_closed) {
        recipe_post_call(&member->recipe, leave_group, member);
        /* If the wait times out, the deletion continues in the background. */
        thread_cancel_disable();
        if (corral_state(member->recipe.client) != CORRAL_STATE_LOST) {
            (void)settled_wait_for_cleanup(&member->left, LEAVE_MS);
        }
        thread_cancel_restore();
    }
    recipe_destroy(member);
}
