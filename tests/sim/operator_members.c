/* Sends reconfig and members requests, and compares the replies and the
 * committed membership records with the model (members_model.h). */
#include "base/mem.h"
#include "proto/members_text.h"
#include "replica/replica.h"
#include "tests/sim/members_model.h"
#include "tests/sim/model.h"
#include "tests/sim/operator_internal.h"

#define CONFIG_PATH SLICE_LITERAL("/zookeeper/config")
/* How long an unanswered request can wait in a suspended server or a link. */
#define REQUEST_LIFETIME_US (30 * SIM_SECOND)
#define TRANSFER_US (200 * SIM_MS)
#define COMMAS_TOO_MANY 300U

struct change_request {
    struct change_spec spec;
    uint64_t session_id, sent_us;
    int32_t xid;
    /* The state of /zookeeper/config as the operator read it. */
    uint64_t config_hash;
    int64_t config_version, config_mzxid;
    /* The members that result if no other change comes first. The list is empty
     * if the request must be rejected. */
    struct member_list planned;
    /* The zxid of this request's committed JOINT record or leadership transfer,
     * or 0. */
    zxid_t joint;
    bool rejected;
};

/* Text that is appended to a list of servers and makes the request invalid. */
struct defect {
    unsigned forms;
    bool in_numbers; /* true for the list of server numbers */
    enum zk_code code;
    const char *text; /* NULL stands for too many commas */
};

#define FORM(name) (1U << FORM_##name)
#define FORMS_ADDING (FORM(COMPLETE) | FORM(INCREMENTAL) | FORM(ADD))

static const struct defect defects[] = {
    {FORMS_ADDING | FORM(REPLACE), false, ZK_BAD_ARGUMENTS, "server.50=x,"},
    {FORMS_ADDING | FORM(REPLACE), false, ZK_BAD_ARGUMENTS, NULL},
    {FORMS_ADDING, false, ZK_BAD_ARGUMENTS,
     "server.300=10.0.2.1:2888:3888:observer;2181,"},
    {FORMS_ADDING, false, ZK_BAD_ARGUMENTS,
     "server.50=127.0.0.1:2888:3888:observer;2181,"},
    {FORM(REPLACE), false, ZK_NO_NODE,
     "server.50=10.0.2.1:2888:3888:observer;2181,"},
    {FORM(INCREMENTAL), false, ZK_BAD_ARGUMENTS,
     "server.50=10.0.2.1:2888:3888:observer,"},
    {FORM(INCREMENTAL), false, ZK_BAD_ARGUMENTS,
     "server.50=10.0.2.1:2888:3888:observer;2181,"
     "server.51=10.0.2.1:2888:3999:observer;2181,"},
    {FORM(COMPLETE), false, ZK_BAD_ARGUMENTS, "group.9=50,"},
    {FORM(INCREMENTAL), true, ZK_MARSHALLING_ERROR, ",x"},
    {FORM(INCREMENTAL) | FORM(REMOVE), true, ZK_BAD_ARGUMENTS, NULL},
    {FORM(REMOVE) | FORM(LEAD), true, ZK_NO_NODE, ",50"},
};

/* ---- the state of the ensemble */

static struct readiness find_readiness(struct sim *sim)
{
    struct readiness ready = {.leader = sim_leader(sim)};
    const struct server *leader = server_of(sim, ready.leader);
    const struct zab *zab = server_zab(leader);
    struct zab_learner_status learner;
    struct member_list members;

    if (ready.leader == 0) {
        return ready;
    }
    ready.epoch = zab_epoch(zab);
    ready.applied = replica_durable_zxid(leader->replica);
    ready.synchronizations = zab_counts(zab)->diffs + zab_counts(zab)->truncs +
                             zab_counts(zab)->snaps;
    ready.members = UINT64_C(1) << leader->number;
    members = change_list(leader, sim->operators->arena);
    for (size_t i = 0; i < zab_slots_count(zab); i++) {
        if (zab_get_learner_status(zab, i, &learner) && learner.synced) {
            const struct member *member = members_find(&members, learner.id);

            if (member == NULL || member->data == 0 ||
                member->data == learner.data) {
                ready.members |= UINT64_C(1) << learner.id;
            }
        }
    }
    return ready;
}

/* Returns true if all these servers have been synchronized with the same leader
 * ever since the request was sent. */
static bool stayed_ready(const struct task *task,
                         const struct member_list *members)
{
    struct readiness now = find_readiness(task->sim);
    const struct readiness *before = &task->readiness;

    for (size_t i = 0; i < members->count; i++) {
        if (((now.members & before->members) >> members->items[i].id & 1) ==
            0) {
            return false;
        }
    }
    return now.leader == before->leader && now.epoch == before->epoch &&
           now.synchronizations == before->synchronizations;
}

/* Returns true if the version that the operator has made up for the request may
 * have become the mzxid of /zookeeper/config by this zxid. */
static bool guessed_mzxid(struct sim *sim, const struct change_request *request,
                          zxid_t zxid)
{
    zxid_t guess = (zxid_t)request->spec.version;
    const struct model_state *config;

    if (request->spec.version == request->config_mzxid ||
        request->spec.version == request->config_version || guess > zxid ||
        !checker_is_committed(sim->checker, guess)) {
        return false;
    }
    config = model_at(checker_model(sim->checker), CONFIG_PATH, guess);
    return config == NULL || config->mzxid == guess;
}

/* Returns the version of the membership as of a zxid, or -1 if it is unknown.
 * Before the first dynamic record, it is whatever a leader has published. If
 * the request names the znode's mzxid, returns that zxid instead. */
static int64_t version_at(struct sim *sim, const struct change_request *request,
                          zxid_t zxid)
{
    const struct model_state *config =
        model_at(checker_model(sim->checker), CONFIG_PATH, zxid);
    zxid_t record = checker_dynamic_zxid(sim->checker, zxid);

    if (request->spec.version == request->config_mzxid &&
        request->config_mzxid != request->config_version &&
        (config == NULL || config->data == request->config_hash)) {
        /* The leader may not have applied a transfer that changes the mzxid. */
        return config != NULL && (int64_t)config->mzxid == request->config_mzxid
                   ? request->config_mzxid
                   : -1;
    }
    if (guessed_mzxid(sim, request, zxid)) {
        return -1;
    }
    if (record != 0) {
        return (int64_t)record;
    }
    return config != NULL && config->data == request->config_hash
               ? request->config_version
               : -1;
}

/* ---- committed records */

static struct change_request *find_request(const struct operators *all,
                                           const struct txn *txn)
{
    for (size_t i = all->changes_count; i-- > 0;) {
        if (all->changes[i]->session_id == txn->session_id &&
            all->changes[i]->xid == txn->cxid) {
            return all->changes[i];
        }
    }
    return NULL;
}

/* Returns what is wrong with a JOINT record that a client has caused. A record
 * without old members stands for a leadership transfer. */
static const char *check_requested_record(struct operators *all, zxid_t zxid,
                                          const struct txn *txn,
                                          const struct members *record)
{
    struct change_request *request = find_request(all, txn);
    struct change_errors errors;
    struct member_list expected;
    struct draft next;

    if (request == NULL || request->joint != 0 || request->rejected) {
        return "belongs to no pending request";
    }
    if ((request->spec.form == FORM_LEAD) == members_are_joint(record)) {
        return "is the wrong kind of transaction for its request";
    }
    request->joint = zxid;
    errors = members_model_apply(
        &all->sim->options, &request->spec,
        members_are_joint(record) ? &record->old : &record->now,
        version_at(all->sim, request, zxid - 1), &next);
    if (errors.count > 0) {
        return errors.codes[0] == ZK_BAD_VERSION
                   ? "accepts a request for another version"
                   : "accepts an invalid request";
    }
    expected = draft_list(&next);
    sim_count(all->sim, "membership changes accepted");
    return members_model_equal(&record->now, &expected)
               ? NULL
               : "does not list the requested members";
}

static bool is_running(const struct sim *sim, uint64_t number)
{
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        if (sim->servers[id].up && sim->servers[id].number == number) {
            return true;
        }
    }
    return false;
}

/* Returns true if a server that votes before and after the change is down. */
static bool remaining_voter_is_down(const struct sim *sim,
                                    const struct members *change)
{
    for (size_t i = 0; i < change->old.count; i++) {
        const struct member *old = &change->old.items[i];
        const struct member *now = members_find(&change->now, old->id);

        if (old->weight > 0 && now != NULL && now->weight > 0 &&
            !is_running(sim, old->id)) {
            return true;
        }
    }
    return false;
}

/* Returns what is wrong with a record that follows the record `before`. */
static const char *check_record(struct operators *all, zxid_t zxid,
                                const struct txn *txn,
                                const struct members *record)
{
    const struct checker *checker = all->sim->checker;
    bool joint = members_are_joint(record);
    bool was_dynamic = checker_dynamic_zxid(checker, zxid - 1) != 0;
    zxid_t previous;
    const struct members *before =
        checker_members_at(checker, zxid - 1, &previous);
    /* Until the first dynamic record, each leader lists its own observers. */
    bool (*equal)(const struct member_list *, const struct member_list *) =
        joint && !was_dynamic ? members_model_same_voters : members_model_equal;

    if (joint == members_are_joint(before) ||
        (was_dynamic && record->is_static) ||
        (!joint && record->is_static != before->is_static) ||
        !equal(&before->now, joint ? &record->old : &record->now)) {
        return "does not continue the previous record";
    }
    if (joint && txn->session_id != 0) {
        if (!was_dynamic && remaining_voter_is_down(all->sim, record)) {
            sim_count(all->sim, "first changes while a voter is down");
        }
        return check_requested_record(all, zxid, txn, record);
    }
    if (equal(&before->now, &record->now)) {
        return NULL;
    }
    if (!record->is_static || !edit_explains(all->sim, record)) {
        return "changes the members without a request";
    }
    sim_count(all->sim, "edited voters adopted");
    return NULL;
}

void members_task_committed(struct operators *all, zxid_t zxid,
                            const struct txn *txn)
{
    const struct members *record;
    const char *problem = NULL;
    zxid_t record_zxid;

    if (txn->request_op != ZK_OP_RECONFIG && txn->session_id != 0 &&
        (txn->op != ZK_OP_MULTI || txn->multi.count > 0)) {
        return;
    }
    record = checker_members_at(all->sim->checker, zxid, &record_zxid);
    if (record_zxid == zxid) {
        problem = check_record(all, zxid, txn, record);
    } else if (txn->request_op == ZK_OP_RECONFIG) {
        problem = members_are_joint(record)
                      ? "transfers the leadership during a change"
                      : check_requested_record(all, zxid, txn, record);
    }
    if (problem != NULL) {
        sim_fail(all->sim, "Operator: membership transaction 0x%llx %s",
                 (unsigned long long)zxid, problem);
    }
}

const struct member_list *operators_next_request(const struct operators *all,
                                                 size_t *cursor)
{
    while (*cursor < all->changes_count) {
        const struct change_request *request =
            all->changes[all->changes_count - ++*cursor];

        if (all->sim->now_us - request->sent_us > REQUEST_LIFETIME_US) {
            break;
        }
        if (request->planned.count > 0 && request->joint == 0 &&
            !request->rejected) {
            return &request->planned;
        }
    }
    return NULL;
}

/* ---- replies */

/* Returns true if the request adds a vote to a sole voter that may be unable to
 * record the growth in its zoo.cfg. */
static bool growth_may_be_unsafe(const struct sim *sim,
                                 const struct member_list *base,
                                 const struct member_list *result)
{
    size_t voters = 0;

    for (size_t i = 0; i < base->count; i++) {
        voters += base->items[i].weight > 0;
    }
    return sim->options.features.read_only_config && voters == 1 &&
           !members_model_same_voters(base, result);
}

/* Returns true if the rejection is correct for the committed state at the
 * reply's zxid. */
static bool rejection_is_valid(const struct task *task,
                               const struct client_reply *reply)
{
    const struct change_spec *spec = &task->change->spec;
    int64_t version = version_at(task->sim, task->change, reply->zxid);
    zxid_t record;
    const struct members *base =
        checker_members_at(task->sim->checker, reply->zxid, &record);
    struct draft next;
    struct change_errors errors = members_model_apply(
        &task->sim->options, spec, &base->now, version, &next);
    struct member_list result = draft_list(&next);

    if (!spec->authorized && !form_is_reconfig(spec->form)) {
        return reply->code == ZK_NO_AUTH;
    }
    for (size_t i = 0; i < errors.count; i++) {
        if (reply->code == errors.codes[i]) {
            return true;
        }
    }
    if (reply->code == (form_is_reconfig(spec->form) ? ZK_BAD_ARGUMENTS
                                                     : ZK_DATA_INCONSISTENCY) &&
        growth_may_be_unsafe(task->sim, &base->now, &result)) {
        sim_count(task->sim, "growth refused because zoo.cfg is read-only");
        return true;
    }
    switch (reply->code) {
        case ZK_RECONFIG_IN_PROGRESS:
            /* A leader rejects a leadership transfer until it has also applied
             * the FINAL record. */
            return members_are_joint(base) || record > task->sent_at ||
                   (spec->form == FORM_LEAD && task->readiness.leader != 0 &&
                    record > task->readiness.applied);
        case ZK_BAD_VERSION:
            return spec->version != -1 && version == -1;
        case ZK_NEW_CONFIG_NO_QUORUM:
            return !stayed_ready(task, &result);
        default:
            return false;
    }
}

/* Returns true if the text is that of /zookeeper/config for these members. */
static bool text_lists_members(struct task *task, struct slice text,
                               const struct member_list *members)
{
    struct member_list listed;
    struct buf address = {0};
    bool equal = members_text_parse(text, task->all->arena, &listed) == NULL &&
                 members_model_equal(&listed, members);

    for (size_t i = 0; equal && i < members->count; i++) {
        buf_clear(&address);
        members_model_print_address(&members->items[i], &address);
        equal = slice_equal(listed.items[i].address, buf_bytes(&address));
    }
    buf_deinit(&address);
    return equal;
}

/* Returns true if the reply shows the FINAL record that completes the request's
 * JOINT record, and /zookeeper/config has the same text. */
static bool change_took_effect(struct task *task,
                               const struct client_reply *reply)
{
    struct checker *checker = task->sim->checker;
    const struct model_state *config =
        model_at(checker_model(checker), CONFIG_PATH, reply->zxid);
    zxid_t final, joint;
    const struct members *members =
        checker_members_at(checker, reply->zxid, &final);

    (void)checker_members_at(checker, reply->zxid - 1, &joint);
    return final == reply->zxid && joint != 0 && joint == task->change->joint &&
           members_text_version(reply->data.data) == final &&
           reply->data.stat.mzxid == final &&
           (config == NULL || config->data == model_hash(reply->data.data)) &&
           text_lists_members(task, reply->data.data, &members->now);
}

/* Returns true if the reply belongs to the request's leadership transfer, which
 * must not change the text of /zookeeper/config. */
static bool transfer_took_effect(const struct task *task,
                                 const struct client_reply *reply)
{
    const struct model_state *config = model_at(
        checker_model(task->sim->checker), CONFIG_PATH, reply->zxid - 1);

    return reply->zxid == task->change->joint &&
           (config == NULL || config->data == model_hash(reply->data.data));
}

/* A leader that has acknowledged a transfer must not continue as before. */
static void check_transfer(struct task *task)
{
    const struct member_list *successor = &task->change->spec.leaving;
    const struct server *leader = server_of(task->sim, task->readiness.leader);

    if (stayed_ready(task, successor) &&
        leader->number != successor->items[0].id &&
        replica_durable_zxid(leader->replica) > task->zxid &&
        zab_can_propose(server_zab(leader))) {
        sim_fail(task->sim,
                 "Operator: server %u has not transferred its leadership after "
                 "0x%llx",
                 leader->id, (unsigned long long)task->zxid);
    }
    task_finish(task);
}

static void on_change_reply(struct task *task, const struct client_reply *reply)
{
    struct change_request *request = task->change;

    if (reply->code != ZK_OK) {
        request->rejected = true;
        sim_count(task->sim, "membership changes rejected");
        (void)task_require(
            task, request->joint == 0 && rejection_is_valid(task, reply), reply,
            "the model does not allow this rejection");
    } else if (request->spec.form != FORM_LEAD) {
        (void)task_require(task, change_took_effect(task, reply), reply,
                           "the change has not taken effect");
    } else if (task_require(task, transfer_took_effect(task, reply), reply,
                            "the transfer has not taken effect")) {
        sim_count(task->sim, "leadership transfers acknowledged");
        task_wait(task, TRANSFER_US, check_transfer);
        return;
    }
    task_finish(task);
}

/* ---- requests */

static struct member_list keep_list(struct task *task,
                                    const struct draft *draft)
{
    struct member *items =
        ARENA_NEW(task->all->changes_arena, struct member, draft->count + 1);

    memcpy(items, draft->items, draft->count * sizeof(items[0]));
    return (struct member_list){items, draft->count};
}

/* Expresses the change from base to target in one of the forms that can. */
static void draw_form(struct task *task, const struct member_list *base,
                      const struct draft *target, struct change_spec *spec)
{
    struct draft joining = {.count = 0}, leaving;
    bool only_roles = true, only_members = true;
    uint64_t choice = task_draw(task, task->sim->options.reconfig ? 4 : 24);

    draft_init(&leaving, base);
    for (size_t i = 0; i < target->count; i++) {
        const struct member *member = &target->items[i];
        const struct member *before = members_find(base, member->id);

        draft_remove(&leaving, member->id);
        if (before == NULL || before->data != member->data ||
            (before->weight > 0) != (member->weight > 0)) {
            draft_put(&joining, *member);
            only_members = only_members && before != NULL;
        } else if (before->weight != member->weight ||
                   before->group != member->group) {
            only_roles = false;
        }
    }
    if (choice == 0 || !only_roles) {
        spec->form = FORM_COMPLETE;
        spec->joining = keep_list(task, target);
        return;
    }
    spec->joining = keep_list(task, &joining);
    spec->leaving = keep_list(task, &leaving);
    if (choice == 1 || (joining.count > 0 && leaving.count > 0)) {
        spec->form = FORM_INCREMENTAL;
    } else if (leaving.count > 0) {
        spec->form = FORM_REMOVE;
    } else {
        spec->form = only_members && choice % 2 == 0 ? FORM_REPLACE : FORM_ADD;
    }
}

static void draw_spec(struct task *task, const struct member_list *base,
                      struct change_spec *spec)
{
    uint64_t choice = task_draw(task, 32);
    struct draft draft = {.count = 0};

    if (choice == 0) {
        spec->form = FORM_UNKNOWN;
    } else if (choice == 1) {
        spec->form = FORM_UPGRADE;
    } else if (choice < 6) {
        spec->form = FORM_LEAD;
        draft_put(&draft, base->items[task_draw(task, base->count)]);
        spec->leaving = keep_list(task, &draft);
    } else {
        change_draw(task->sim, &task->prng, &draft);
        draw_form(task, base, &draft, spec);
    }
}

static const struct defect *draw_defect(struct task *task,
                                        enum change_form form)
{
    const struct defect *defect =
        &defects[task_draw(task, sizeof(defects) / sizeof(defects[0]))];

    return task_draw(task, 3) == 0 && (defect->forms >> form & 1) != 0 ? defect
                                                                       : NULL;
}

static void print_defect(const struct defect *defect, struct buf *out)
{
    if (defect->text != NULL) {
        buf_append_text(out, defect->text);
    } else {
        memset(buf_extend(out, COMMAS_TOO_MANY), ',', COMMAS_TOO_MANY);
    }
}

static void send_change(struct task *task, const struct change_spec *spec,
                        const struct defect *defect)
{
    static const int32_t actions[] = {
        [FORM_ADD] = ZK_MEMBERS_ADD,         [FORM_REMOVE] = ZK_MEMBERS_REMOVE,
        [FORM_REPLACE] = ZK_MEMBERS_REPLACE, [FORM_LEAD] = ZK_MEMBERS_LEAD,
        [FORM_UPGRADE] = ZK_MEMBERS_UPGRADE, [FORM_UNKNOWN] = 99};
    struct client_request request = {.op = ZK_OP_RECONFIG,
                                     .reconfig.config_id = spec->version};
    struct buf lines = {0}, numbers = {0};

    members_model_print_servers(&spec->joining, ",", &lines);
    for (size_t i = 0; i < spec->leaving.count; i++) {
        buf_printf(&numbers, "%s%u", i > 0 ? "," : "",
                   (unsigned)spec->leaving.items[i].id);
    }
    if (defect != NULL) {
        print_defect(defect, defect->in_numbers ? &numbers : &lines);
    }
    if (spec->form == FORM_COMPLETE) {
        members_model_print_groups(&spec->joining, &lines);
        buf_append_text(&lines, "version=0");
        request.reconfig.members = buf_bytes(&lines);
    } else if (spec->form == FORM_INCREMENTAL) {
        request.reconfig.joining = buf_bytes(&lines);
        request.reconfig.leaving = buf_bytes(&numbers);
    } else {
        request = (struct client_request){
            .op = ZK_OP_MEMBERS,
            .members = {.action = actions[spec->form],
                        .servers = buf_bytes(lines.len > 0 ? &lines : &numbers),
                        .config_id = spec->version}};
    }
    task_send(task, &request, on_change_reply);
    sim_trace(task->sim, task->server,
              "! operator %u requests form %d, version %llx: [%s] [%s]",
              task->index, (int)spec->form, (unsigned long long)spec->version,
              buf_text(&numbers), buf_text(&lines));
    buf_deinit(&lines);
    buf_deinit(&numbers);
}

static void on_config(struct task *task, const struct client_reply *reply)
{
    struct operators *all = task->all;
    struct members change = {.old = checker_members(task->sim->checker)->now};
    struct change_request *request;
    const struct defect *defect;
    struct draft next;

    if (reply->code == ZK_NO_AUTH && !task->authorized) {
        task_finish(task); /* A subtree ACL hides the znode. */
        return;
    }
    if (!task_require(task, reply->code == ZK_OK, reply,
                      "cannot read the members")) {
        return;
    }
    request = ARENA_NEW(all->changes_arena, struct change_request, 1);
    *request = (struct change_request){
        .spec = {.authorized = task->authorized, .version = -1},
        .session_id = task->session_id,
        .sent_us = task->sim->now_us,
        .xid = task->xid + 1,
        .config_mzxid = (int64_t)reply->data.stat.mzxid,
        .config_hash = model_hash(reply->data.data),
        .config_version = (int64_t)members_text_version(reply->data.data)};
    if (task_draw(task, 2) == 0) {
        request->spec.version = task_draw(task, 3) == 0
                                    ? request->config_mzxid
                                    : request->config_version;
        request->spec.version += task_draw(task, 8) == 0 ? 1 : 0;
    }
    draw_spec(task, &change.old, &request->spec);
    /* A reconfig needs only the permission to write /zookeeper/config. */
    request->spec.authorized |=
        form_is_reconfig(request->spec.form) && task->sim->config.skip_acl;
    defect = draw_defect(task, request->spec.form);
    request->spec.defect = defect != NULL ? defect->code : ZK_OK;
    if (members_model_apply(&task->sim->options, &request->spec, &change.old,
                            -1, &next)
            .count == 0) {
        request->planned = change.now = keep_list(task, &next);
    }
    if (change_shares_vote(task->sim, &change)) {
        task_finish(task);
        return;
    }
    all->changes =
        mem_grow(all->changes, &all->changes_capacity, all->changes_count + 1,
                 sizeof(struct change_request *));
    all->changes[all->changes_count++] = task->change = request;
    task->readiness = find_readiness(task->sim);
    send_change(task, &request->spec, defect);
}

void members_task_begin(struct task *task)
{
    struct client_request request = {.op = ZK_OP_GET_DATA,
                                     .path_watch.path = CONFIG_PATH};

    task_send(task, &request, on_config);
}
