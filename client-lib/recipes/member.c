/* Implements group membership by maintaining an ephemeral znode for as long as
 * the session is alive. A member is in one of these steps:
 *
 * - JOIN: creating the member's znode.
 * - GROUP: creating the missing parents, after which it returns to JOIN.
 * - IN: watching the znode, which may belong to this session or to another one.
 *   If the znode is deleted, the member returns to JOIN.
 * - LEFT: the member has left or has failed permanently. */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/make_path.h"
#include "client-lib/recipes/owned.h"
#include "client-lib/recipes/retry.h"
#include "client-lib/recipes/settled.h"
#include "client-lib/wait.h"

enum {
    LEAVE_MS = 1000 /* the timeout of corral_member_leave() */
};

enum member_step { MEMBER_JOIN, MEMBER_GROUP, MEMBER_IN, MEMBER_LEFT };

struct corral_member {
    struct recipe recipe;
    char *group, *path;
    corral_code_fn *changed;
    void *arg;
    enum member_step step;
    bool made;     /* a create request was sent, so the znode may exist */
    bool others;   /* NODE_EXISTS was the last result reported */
    int64_t czxid; /* the czxid of the member's znode, or 0 if unknown */
    struct recipe_watch *watch;
    /* The pending request that creates the znode or its parents, and the
     * pending request that writes its data. */
    struct retry *joining, *writing;

    /* The data that the application last set. Used only on the client's
     * thread. */
    void *data;
    size_t len;
    /* Local version numbers of the member's data: the latest one set by the
     * application, the last one sent, and the one stored in the znode. */
    int64_t wanted, sent, written;
    struct list settings; /* corral_member_set() calls awaiting completion */

    struct settled settled; /* OK if joined, BUSY while joining, or an error */
    struct settled left;    /* OK once the member's znode has been deleted */
};

/* A pending corral_member_set() call. */
struct setting {
    struct list link;
    struct corral_member *member;
    int64_t version;
    corral_code_fn *done;
    void *arg;
    void *data;
    size_t len;
};

static void join(struct corral_member *member);

static bool is_in(const struct corral_member *member)
{
    return member->settled.code == CORRAL_OK;
}

static void call_user(struct corral_member *member, int code)
{
    if (member->changed != NULL && !member->recipe.ended) {
        member->changed(member->arg, code);
    }
}

/* Reports the loss of the membership, if the member had joined. */
static void out(struct corral_member *member, int cause)
{
    if (is_in(member)) {
        settled_set(&member->settled, CORRAL_BUSY);
        call_user(member, recipe_lost(cause));
    }
}

/* Completes the pending corral_member_set() calls up to the given version. */
static void answer(struct corral_member *member, int64_t version, int code)
{
    while (!list_empty(&member->settings)) {
        struct setting *setting =
            LIST_ENTRY(member->settings.next, struct setting, link);

        if (setting->version > version) {
            return;
        }
        list_remove(&setting->link);
        if (setting->done != NULL) {
            setting->done(setting->arg, code);
        }
        mem_free(setting);
    }
}

/* Stops all activity, and fails the pending calls with code. Replies to
 * outstanding requests are ignored. */
static void stop(struct corral_member *member, int code)
{
    member->step = MEMBER_LEFT;
    retry_stop(&member->joining);
    retry_stop(&member->writing);
    recipe_unwatch(&member->watch);
    settled_set(&member->settled, code);
    answer(member, member->wanted, code);
}

static void fail(struct corral_member *member, int code)
{
    char reason[REASON_SIZE];

    (void)snprintf(reason, sizeof(reason), "%s", corral_reason());
    recipe_ref(&member->recipe);
    out(member, code);
    reason_set(reason);
    stop(member, code);
    call_user(member, code);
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

static void write_data(struct corral_member *member);

static void on_written(void *arg, const struct corral_result *result)
{
    struct corral_member *member = arg;

    if (result->code == CORRAL_NO_NODE) {
        /* Report success, because the watch will detect the deletion and
         * re-create the znode with this data. */
        answer(member, member->sent, CORRAL_OK);
        return;
    }
    /* Count the data as written even on error, so that a rejected write is not
     * repeated. */
    member->written = member->sent;
    answer(member, member->sent, result->code);
    /* Send the data of any later calls, even if this write was refused. */
    if (!member->recipe.ended && member->step != MEMBER_LEFT) {
        write_data(member);
    }
}

/* Writes the latest data to the znode, unless a write is in progress or the
 * znode is up to date. */
static void write_data(struct corral_member *member)
{
    if (member->writing != NULL) {
        return;
    }
    if (member->written != member->wanted) {
        retry_start(&member->writing, &member->recipe, send_set, on_written,
                    member);
    } else {
        /* The znode is already up to date, for example because it was created
         * with this data. */
        answer(member, member->written, CORRAL_OK);
    }
}

static void set_call(void *arg)
{
    struct setting *setting = arg;
    struct corral_member *member = setting->member;

    mem_free(member->data);
    member->data = setting->data;
    member->len = setting->len;
    setting->version = ++member->wanted;
    list_push_back(&member->settings, &setting->link);
    if (member->step == MEMBER_LEFT) {
        answer(member, member->wanted, member->settled.code);
    } else if (is_in(member)) {
        write_data(member);
    } else { /* The data will be written when the znode is created. */
        answer(member, member->wanted, CORRAL_OK);
    }
}

int corral_member_set(struct corral_member *member, const void *data,
                      size_t len, corral_code_fn *done, void *arg)
{
    struct setting *setting;
    int code = recipe_check_handle(member);

    if (code == CORRAL_OK) {
        code = reason_check_data(data, len);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    setting = MEM_NEW(struct setting);
    setting->member = member;
    setting->done = done;
    setting->arg = arg;
    setting->data = recipe_copy(data, len);
    setting->len = len;
    recipe_call(&member->recipe, set_call, setting);
    return CORRAL_OK;
}

int corral_member_set_wait(struct corral_member *member, const void *data,
                           size_t len)
{
    struct corral *client = recipe_client(member);

    WAIT_FOR(NULL, corral_member_set(member, data, len, waiter_code, waiting));
}

/* ---- the member's znode -------------------------------------------------- */

/* Handles the stat of the member's znode. Its ephemeral owner shows whether
 * this session created it, even if the reply to the create request was lost. */
static void on_node(void *arg, const struct corral_result *result)
{
    struct corral_member *member = arg;
    bool ours = result->code == CORRAL_OK &&
                result->stat->ephemeral_owner ==
                    corral_session(member->recipe.client).id;

    recipe_ref(&member->recipe);
    if (ours) {
        member->czxid = result->stat->czxid;
        member->others = false;
        if (!is_in(member)) {
            settled_set(&member->settled, CORRAL_OK);
            call_user(member, CORRAL_OK);
        }
        if (!member->recipe.ended) {
            write_data(member);
        }
    } else if (result->code == CORRAL_NO_NODE) {
        out(member, CORRAL_NO_NODE);
        if (!member->recipe.ended) {
            join(member);
        }
    } else if (result->code != CORRAL_OK) {
        fail(member, result->code);
    } else {
        retry_stop(&member->writing);
        out(member, CORRAL_NO_NODE);
        if (!member->others) {
            member->others = true;
            call_user(member, CORRAL_NODE_EXISTS);
        }
    }
    recipe_unref(&member->recipe);
}

static void watch_node(struct corral_member *member)
{
    member->step = MEMBER_IN;
    recipe_watch(&member->watch, member->recipe.client, RECIPE_EXISTS,
                 member->path, on_node, member);
}

static int send_join(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_create_options options = {.kind = CORRAL_EPHEMERAL};
    struct corral_member *member = arg;

    if (member->step == MEMBER_GROUP) {
        return make_path_below(member->recipe.client, member->group,
                               CORRAL_CONTAINER, done, done_arg);
    }
    member->sent = member->wanted;
    return corral_create(member->recipe.client, member->path, member->data,
                         member->len, &options, done, done_arg);
}

static void on_joined(void *arg, const struct corral_result *result)
{
    struct corral_member *member = arg;
    int code = result->code;

    if (member->step == MEMBER_GROUP && code == CORRAL_OK) {
        join(member);
    } else if (member->step == MEMBER_JOIN && code == CORRAL_NO_NODE) {
        member->step = MEMBER_GROUP;
        retry_start(&member->joining, &member->recipe, send_join, on_joined,
                    member);
    } else if (code == CORRAL_OK || code == CORRAL_NODE_EXISTS) {
        member->written = code == CORRAL_OK ? member->sent : -1;
        watch_node(member);
    } else {
        fail(member, code);
    }
}

static void join(struct corral_member *member)
{
    retry_stop(&member->writing);
    recipe_unwatch(&member->watch);
    member->step = MEMBER_JOIN;
    member->czxid = 0;
    retry_start(&member->joining, &member->recipe, send_join, on_joined,
                member);
}

/* ---- lifecycle ----------------------------------------------------------- */

static void start(void *arg)
{
    struct corral_member *member = arg;

    /* Cancel any pending deletion from an earlier member with this name. */
    owned_keep(member->recipe.client, member->path);
    member->made = true;
    join(member);
}

static void state(void *recipe, enum corral_state state)
{
    struct corral_member *member = recipe;
    int code = result_of_state(state);

    if (!member->made || member->step == MEMBER_LEFT) {
        return;
    }
    if (code != CORRAL_OK) {
        fail(member, code);
    } else if (state == CORRAL_STATE_LOST) {
        out(member, CORRAL_LOST);
    } else if (state == CORRAL_STATE_CONNECTED && member->step == MEMBER_IN &&
               !is_in(member)) {
        /* Check the znode again, because the session may have survived the LOST
         * state. */
        watch_node(member);
    }
}

static void on_left(void *arg, int code)
{
    struct corral_member *member = arg;

    settled_set(&member->left, code);
    recipe_unref(&member->recipe);
}

static void leave(void *arg)
{
    struct corral_member *member = arg;
    struct owned_node node = {.path = member->path, .czxid = member->czxid};

    stop(member, CORRAL_CLOSING);
    if (member->made) {
        member->made = false;
        recipe_ref(&member->recipe);
        /* Verify the owner before deleting, because another session may have a
         * znode with the same name. */
        owned_remove(member->recipe.client, &node, false, on_left, member);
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
    static const struct recipe_type type = {
        .state = state, .end = leave, .free = member_free};
    struct corral_member *made;
    char *node;
    int code;

    if (member == NULL) {
        return reason_null("member");
    }
    *member = NULL;
    if (!recipe_path_ok(path) || reason_check_data(data, len) != CORRAL_OK) {
        return CORRAL_BAD_ARGUMENTS;
    }
    if (name == NULL || strchr(name, '/') != NULL) {
        return reason_bad(
            "invalid member name: expected a znode name without a slash");
    }
    node = recipe_path(path, name);
    code = recipe_check(client, node);
    if (code != CORRAL_OK) {
        mem_free(node);
        return code;
    }
    made = MEM_NEW(struct corral_member);
    made->group = mem_copy_text(path);
    made->path = node;
    made->changed = changed;
    made->arg = changed_arg;
    made->data = recipe_copy(data, len);
    made->len = len;
    list_init(&made->settings);
    settled_init(&made->settled, &made->recipe);
    settled_init(&made->left, &made->recipe);
    recipe_init(&made->recipe, client, &type);
    recipe_call(&made->recipe, start, made);
    *member = made;
    return CORRAL_OK;
}

int corral_member_wait(struct corral_member *member, int wait_ms)
{
    int code = recipe_check_handle(member);

    return code != CORRAL_OK ? code : settled_wait(&member->settled, wait_ms);
}

int corral_member_await(struct corral_member *member, int wait_ms,
                        corral_code_fn *done, void *arg)
{
    int code = recipe_check_handle(member);

    return code != CORRAL_OK
               ? code
               : settled_await(&member->settled, wait_ms, done, arg);
}

void corral_member_leave(struct corral_member *member)
{
    if (member == NULL || process_inherited(member->recipe.stamp)) {
        return;
    }
    if (!member->recipe.client_closed) {
        recipe_call(&member->recipe, leave, member);
        /* If the wait times out, the deletion continues in the background. */
        cancel_block();
        (void)settled_wait(&member->left, LEAVE_MS);
        cancel_unblock();
    }
    recipe_destroy(member);
}
