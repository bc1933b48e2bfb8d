/* Keeps an ephemeral node in a group for as long as the session lives.
 *
 *     JOIN    creates the node
 *     GROUP   creates its parents, then JOIN again
 *     IN      the node is watched: it is ours, or another session's. When it is
 *             deleted: JOIN again
 *     LEFT    left, or an error that stays */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/make_path.h"
#include "client-lib/recipes/owned.h"
#include "client-lib/recipes/retry.h"
#include "client-lib/recipes/settled.h"
#include "client-lib/wait.h"

enum {
    LEAVE_MS = 1000 /* the longest wait of corral_member_leave() */
};

enum member_step { MEMBER_JOIN, MEMBER_GROUP, MEMBER_IN, MEMBER_LEFT };

struct corral_member {
    struct recipe recipe;
    char *group, *path;
    corral_code_fn *changed;
    void *arg;
    enum member_step step;
    bool made;     /* a create was sent: a node of ours may be there */
    bool others;   /* NODE_EXISTS was reported, and no OK since */
    int64_t czxid; /* of our node; 0: not known */
    struct recipe_watch *watch;
    struct retry *joining, *writing; /* the create or its path; the set */

    void *data; /* as the user wants it; the client's thread */
    size_t len;
    /* Versions of it: the newest one, the one that was sent last, and the one
     * that the node has. */
    int64_t wanted, sent, written;
    struct list settings; /* calls that wait until their version is written */

    struct settled settled; /* OK: in; BUSY: not yet; or why not */
    struct settled left;    /* OK: the node is deleted */
};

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

static void out(struct corral_member *member, int cause)
{
    if (is_in(member)) {
        settled_set(&member->settled, CORRAL_BUSY);
        call_user(member, recipe_lost(cause));
    }
}

/* Answers the calls that set this version or an older one. */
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

/* Answers that are still to come are ignored. */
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

/* ---- its data ------------------------------------------------------------ */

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
        /* The watch reports it, too; the next create has this data. */
        answer(member, member->sent, CORRAL_OK);
        return;
    }
    member->written = member->sent; /* a refused set is not repeated */
    answer(member, member->sent, result->code);
    /* Send the data of any later calls, even if this write was refused. */
    if (!member->recipe.ended && member->step != MEMBER_LEFT) {
        write_data(member);
    }
}

static void write_data(struct corral_member *member)
{
    if (member->writing != NULL) {
        return;
    }
    if (member->written != member->wanted) {
        retry_start(&member->writing, &member->recipe, send_set, on_written,
                    member);
    } else { /* perhaps the node was created with it */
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
    } else { /* the node will be made with it */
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

/* ---- its node ------------------------------------------------------------ */

/* The node's owner shows whether it is ours, even if the answer to our create
 * was lost. */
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

/* ---- its life ------------------------------------------------------------ */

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
        watch_node(member); /* perhaps the session has outlived it */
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
        /* Another session may have a node with this name: check its owner. */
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
        /* After a time-out the removal continues in the background. */
        cancel_block();
        (void)settled_wait(&member->left, LEAVE_MS);
        cancel_unblock();
    }
    recipe_destroy(member);
}
