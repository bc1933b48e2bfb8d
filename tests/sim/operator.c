/* The connections and sessions of the simulated operators, and the tasks that
 * end sessions and send syncs. */
#include "base/bytes.h"
#include "base/mem.h"
#include "replica/inspect.h"
#include "tests/sim/model.h"
#include "tests/sim/operator_internal.h"

#define SESSION_TIMEOUT_MS 4000
#define REPLY_TIMEOUT_US (3 * SIM_SECOND)
#define SYNC_XID INT32_MAX
#define SYNCS 24U
#define SYNC_GAP_US_MAX (8 * SIM_MS)

/* Returns the rate of a fault that occurs every ms_min to 8 * ms_min. */
static uint32_t draw_rate(struct prng *prng, uint32_t ms_min)
{
    return (uint32_t)(UINT64_C(1000000) * TICK_US / SIM_MS /
                      (ms_min << prng_below(prng, 4)));
}

void operators_draw_options(struct sim_options *options)
{
    struct sim_faults *faults = &options->faults;
    struct prng prng;

    prng_init(&prng, options->seed ^ UINT64_C(0x61646d696e));
    faults->backup = prng_below(&prng, 4) == 0 ? draw_rate(&prng, 1000) : 0;
    faults->restore = prng_below(&prng, 4) == 0 ? draw_rate(&prng, 1000) : 0;
    faults->end_session =
        prng_below(&prng, 3) == 0 ? draw_rate(&prng, 1000) : 0;
    faults->syncs = prng_below(&prng, 3) == 0 ? draw_rate(&prng, 2000) : 0;
    faults->new_ensemble =
        prng_below(&prng, 3) == 0 ? draw_rate(&prng, 8000) : 0;
    faults->lag = prng_below(&prng, 6) == 0 ? draw_rate(&prng, 2000) : 0;
    options->reconfig = prng_below(&prng, 8) != 0;
    options->members_only = !options->reconfig;
    options->standalone_enabled = prng_below(&prng, 4) == 0;
    options->oracle = prng_below(&prng, 4) != 0;
}

/* ---- requests */

static void set_timer(struct task *task, uint64_t in_us)
{
    sim_client_at(task->sim, CLIENTS_MAX + task->index,
                  task->sim->now_us + in_us);
}

static void send_output(struct task *task)
{
    sim_client_send(task->sim, task->conn_id, buf_bytes(&task->all->out));
    buf_clear(&task->all->out);
}

/* Tells the history checker whom the log must name as the author. */
static void report_author(const struct task *task)
{
    struct buf who = {0};

    buf_printf(&who, "10.0.0.%u%s", CLIENTS_MAX + task->index + 1,
               task->authorized ? " digest:super" : "");
    clients_report_author(task->sim->clients, task->session_id, task->xid,
                          buf_bytes(&who));
    buf_deinit(&who);
}

void task_send(struct task *task, struct client_request *request,
               task_step *on_reply)
{
    request->xid = ++task->xid;
    task->op = request->op;
    task->sent_at = checker_committed(task->sim->checker);
    task->on_reply = on_reply;
    task->on_timer = NULL;
    report_author(task);
    client_request_encode(request, &task->all->out);
    send_output(task);
    set_timer(task, REPLY_TIMEOUT_US);
}

void task_wait(struct task *task, uint64_t for_us,
               void (*on_timer)(struct task *task))
{
    task->on_timer = on_timer;
    set_timer(task, for_us);
}

void task_abandon(struct task *task)
{
    if (task->state != TASK_IDLE) {
        sim_hang_up(task->sim, task->conn_id);
    }
    task->state = TASK_IDLE;
    task->conn_id = 0;
    task->session_id = 0;
}

static void on_session_closed(struct task *task,
                              const struct client_reply *reply)
{
    (void)task_require(task, reply->code == ZK_OK, reply,
                       "cannot close its session");
    task_abandon(task);
}

void task_finish(struct task *task)
{
    task_send(task, &(struct client_request){.op = ZK_OP_CLOSE_SESSION},
              on_session_closed);
}

bool task_require(struct task *task, bool condition,
                  const struct client_reply *reply, const char *problem)
{
    if (!condition) {
        sim_fail(task->sim,
                 "Operator: operator %u, op %d on server %u, result %d at "
                 "0x%llx: %s",
                 task->index, task->op, task->server, reply->code,
                 (unsigned long long)reply->zxid, problem);
    }
    return condition;
}

/* ---- endSession */

static bool session_is_open(const struct task *task, uint64_t id, zxid_t zxid)
{
    const struct model_session *session =
        model_session(checker_model(task->sim->checker), id);

    return session != NULL && session->opened <= zxid &&
           (session->closed == 0 || session->closed > zxid);
}

/* Returns true if the server that the operator uses still has a connection for
 * the session that was ended. */
static bool target_is_connected(const struct task *task)
{
    const struct replica *replica = sim_replica(task->sim, task->server);
    struct inspect_session session;
    uint64_t cursor = 0;

    while (replica != NULL &&
           inspect_session_next(replica, &cursor, &session)) {
        if (session.id == task->target && session.conn_id != 0) {
            return true;
        }
    }
    return false;
}

static void on_session_ended(struct task *task,
                             const struct client_reply *reply)
{
    bool local = model_session_is_local(task->target);
    bool open = session_is_open(task, task->target, reply->zxid);
    bool valid = false;

    switch (reply->code) {
        case ZK_OK:
            valid = task->authorized && (local || !open) &&
                    (local || !target_is_connected(task));
            sim_count(task->sim, "sessions ended by an operator");
            break;
        case ZK_NO_NODE:
            valid = task->authorized && !open;
            break;
        case ZK_NO_AUTH:
            valid = !task->authorized;
            break;
        case ZK_BAD_ARGUMENTS:
            valid = local && task->target == task->session_id;
            break;
        default:
            break;
    }
    if (task_require(task, valid, reply, "wrong result of endSession")) {
        task_finish(task);
    }
}

/* Draws an open session, an operator's session, or one that does not exist. */
static uint64_t draw_session(struct task *task)
{
    const struct replica *replica = sim_replica(task->sim, task->server);
    struct inspect_session session;
    uint64_t cursor = 0, seen = 0, id = 1;

    if (task_draw(task, 4) == 0) {
        return task->all->tasks[task_draw(task, OPERATORS)].session_id;
    }
    while (replica != NULL &&
           inspect_session_next(replica, &cursor, &session)) {
        id = task_draw(task, ++seen) == 0 ? session.id : id;
    }
    return id;
}

static void end_session_task_begin(struct task *task)
{
    struct client_request request = {.op = ZK_OP_END_SESSION};
    struct operators *all = task->all;

    task->target = request.session.session_id = draw_session(task);
    if (task->authorized) {
        all->ended = mem_grow(all->ended, &all->ended_capacity,
                              all->ended_count + 1, sizeof(all->ended[0]));
        all->ended[all->ended_count++] = task->target;
    }
    task_send(task, &request, on_session_ended);
}

static void check_ending_was_requested(const struct operators *all, zxid_t zxid,
                                       uint64_t session_id)
{
    for (size_t i = 0; i < all->ended_count; i++) {
        if (all->ended[i] == session_id) {
            return;
        }
    }
    sim_fail(all->sim,
             "Operator: 0x%llx ends session 0x%llx, which no administrator "
             "has requested",
             (unsigned long long)zxid, (unsigned long long)session_id);
}

/* ---- syncs */

/* Sends syncs without waiting for the replies. Each sync starts another round
 * of pings, so barriers accumulate on the leader until the pending disk I/O
 * completes. */
static void send_next_sync(struct task *task)
{
    struct client_request request = {
        .xid = SYNC_XID, .op = ZK_OP_SYNC, .path = {SLICE_LITERAL("/")}};
    unsigned leader = sim_leader(task->sim);

    if (task->step == 0) {
        task->zxid_min = checker_committed(task->sim->checker);
    }
    if (task->step == 0 && leader != 0 && !task->sim->calm) {
        disk_slow(server_of(task->sim, leader)->disk,
                  task->sim->now_us + SYNCS * SYNC_GAP_US_MAX);
    }
    if (task->step++ == SYNCS) {
        task_finish(task);
        return;
    }
    task->syncs_pending++;
    client_request_encode(&request, &task->all->out);
    send_output(task);
    task_wait(task, task_draw(task, SYNC_GAP_US_MAX), send_next_sync);
}

/* ---- connections */

void task_connect(struct task *task, unsigned server)
{
    task_abandon(task);
    task->state = TASK_DIALING;
    task->server = server;
    task->xid = 0;
    task->zxid = 0;
    task->syncs_pending = 0;
    task->on_reply = NULL;
    task->on_timer = NULL;
    buf_clear(&task->inbox);
    task->conn_id = sim_dial(task->sim, CLIENTS_MAX + task->index, server);
    set_timer(task, REPLY_TIMEOUT_US);
}

void operator_connected(struct operators *all, unsigned index, uint64_t conn_id)
{
    static const uint8_t password[16];
    struct client_connect connect = {
        .request = {.timeout = SESSION_TIMEOUT_MS,
                    .password = slice_make(password, sizeof(password))}};
    struct task *task = &all->tasks[index];

    if (task->conn_id == conn_id) {
        task->state = TASK_HANDSHAKE;
        client_connect_encode(&connect, &all->out);
        send_output(task);
    }
}

static void on_handshake(struct task *task, struct slice frame)
{
    static void (*const begin[])(struct task *) = {
        [TASK_CHANGE] = members_task_begin,
        [TASK_BACKUP] = backup_task_begin,
        [TASK_RESTORE] = restore_task_begin,
        [TASK_END_SESSION] = end_session_task_begin,
        [TASK_SYNCS] = send_next_sync,
    };
    struct client_request auth = {
        .xid = ZK_XID_AUTH,
        .op = ZK_OP_AUTH,
        .auth = {.scheme = SLICE_LITERAL("digest"),
                 .auth = SLICE_LITERAL(OPERATOR_PASSWORD)}};
    struct zk_connect_response response;
    bool read_only;

    if (client_connect_decode_reply(frame, &response, &read_only) != 0 ||
        response.session_id == 0) {
        sim_fail(task->sim, "Operator: operator %u gets no session",
                 task->index);
        return;
    }
    task->state = TASK_OPEN;
    task->session_id = response.session_id;
    if (task->authorized) {
        client_request_encode(&auth, &task->all->out);
        send_output(task);
    }
    begin[task->kind](task);
}

static void on_frame(struct task *task, struct slice frame)
{
    struct client_reply reply = {0};
    struct zk_reply_header header;
    task_step *on_reply = task->on_reply;

    if (!task_require(task, client_reply_header_decode(frame, &header) == 0,
                      &reply, "the reply has no header")) {
        return;
    }
    reply.code = header.err;
    reply.zxid = header.zxid;
    if (header.xid == ZK_XID_AUTH) {
        (void)task_require(task, header.err == ZK_OK, &reply,
                           "cannot authenticate");
        return;
    }
    if (!task_require(task,
                      header.zxid >= task->zxid &&
                          header.zxid <= checker_committed(task->sim->checker),
                      &reply, "the zxid decreases or is not committed")) {
        return;
    }
    task->zxid = header.zxid;
    if (header.err == ZK_SESSION_EXPIRED) {
        (void)task_require(
            task, !session_is_open(task, task->session_id, header.zxid), &reply,
            "the session is open");
        task_abandon(task);
    } else if (task->syncs_pending > 0) {
        task->syncs_pending--;
        (void)task_require(task,
                           header.xid == SYNC_XID && header.err == ZK_OK &&
                               header.zxid >= task->zxid_min,
                           &reply, "wrong reply to a sync");
    } else if (task_require(task,
                            on_reply != NULL && header.xid == task->xid &&
                                client_reply_decode(frame, task->op,
                                                    task->all->arena,
                                                    &reply) == 0,
                            &reply, "the reply is unexpected or malformed")) {
        task->on_reply = NULL;
        sim_trace(task->sim, task->server, "! operator %u: op %d returns %d",
                  task->index, task->op, reply.code);
        on_reply(task, &reply);
    }
}

void operator_bytes(struct operators *all, unsigned index, uint64_t conn_id,
                    struct slice bytes)
{
    struct task *task = &all->tasks[index];
    struct buf *inbox = &task->inbox;

    if (task->conn_id != conn_id) {
        return;
    }
    buf_append(inbox, bytes);
    while (task->conn_id == conn_id && inbox->len >= 4 &&
           inbox->len - 4 >= bytes_load32(inbox->data)) {
        size_t len = bytes_load32(inbox->data);
        struct slice frame;

        arena_reset(all->arena);
        frame = arena_copy(all->arena, slice_make(inbox->data + 4, len));
        inbox->len -= 4 + len;
        memmove(inbox->data, inbox->data + 4 + len, inbox->len);
        if (task->state == TASK_HANDSHAKE) {
            on_handshake(task, frame);
        } else {
            on_frame(task, frame);
        }
    }
}

void operator_closed(struct operators *all, unsigned index, uint64_t conn_id)
{
    struct task *task = &all->tasks[index];

    if (task->conn_id == conn_id) {
        task->state = TASK_IDLE;
        task_abandon(task);
    }
}

void operator_wake(struct operators *all, unsigned index)
{
    struct task *task = &all->tasks[index];

    if (task->state == TASK_OPEN && task->on_timer != NULL) {
        task->on_timer(task);
    } else {
        task_abandon(task);
    }
}

/* ---- tasks */

/* Draws a server. It is often the leader, and usually one that is serving. */
static unsigned draw_server(struct task *task)
{
    struct sim *sim = task->sim;
    unsigned tries = task_draw(task, 8) == 0 ? 1 : 8, server;

    if (sim_leader(sim) != 0 && task_draw(task, 3) == 0) {
        return sim_leader(sim);
    }
    do {
        server = 1 + (unsigned)task_draw(task, sim->servers_count);
    } while (!sim_serving(sim, server) && --tries > 0);
    return server;
}

static void start_task(struct task *task, enum operator_task kind,
                       uint64_t seed, bool is_final)
{
    prng_init(&task->prng, seed);
    /* Take the backup that a restore needs. */
    task->kind =
        kind == TASK_RESTORE && task->all->backup.len == 0 ? TASK_BACKUP : kind;
    task->is_final = is_final;
    task->authorized = is_final || task_draw(task, 12) != 0;
    task->step = 0;
    task->sim->events++;
    task_connect(task, draw_server(task));
    sim_trace(task->sim, task->server, "! operator %u starts task %d",
              task->index, (int)task->kind);
}

/* Requires that exactly the servers without a role explain what they are
 * waiting for, as corral status shows it. */
static void check_wait_reasons(struct sim *sim)
{
    struct wait_reason reason;

    for (unsigned id = 1; id <= sim->servers_count; id++) {
        const struct zab *zab = server_zab(server_of(sim, id));

        if (zab == NULL) {
            continue;
        }
        zab_get_wait_reason(zab, &reason);
        if ((reason.code != WAIT_CODE_NONE) != (zab_role(zab) == ZAB_LOOKING)) {
            sim_fail(sim, "Operator: server %u reports wait reason %d", id,
                     (int)reason.code);
        }
    }
}

void operators_start(struct operators *all, enum operator_task kind,
                     struct prng *prng)
{
    check_wait_reasons(all->sim);
    if (kind == TASK_CHANGE && all->sim->options.spares == 0) {
        return;
    }
    for (unsigned i = 0; i < OPERATORS; i++) {
        if (all->tasks[i].state == TASK_IDLE) {
            start_task(&all->tasks[i], kind, prng_next(prng), false);
            return;
        }
    }
}

bool operators_settle(struct operators *all)
{
    for (unsigned i = 0; i < OPERATORS; i++) {
        if (all->tasks[i].state != TASK_IDLE) {
            return false;
        }
    }
    if (all->has_final_backup || all->sim->options.faults.backup == 0) {
        return true;
    }
    start_task(&all->tasks[0], TASK_BACKUP, prng_next(&all->sim->changes),
               true);
    return false;
}

static void on_committed(void *context, zxid_t zxid, const struct txn *txn)
{
    struct operators *all = context;

    if (txn->op == ZK_OP_CLOSE_SESSION && txn->origin_request == 0 &&
        !slice_is_absent(txn->who)) {
        check_ending_was_requested(all, zxid, txn->session_id);
    } else if (!all->sim->options.clients_idle) {
        members_task_committed(all, zxid, txn);
    }
}

void operators_reset(struct operators *all)
{
    for (unsigned i = 0; i < OPERATORS; i++) {
        task_abandon(&all->tasks[i]);
    }
    all->changes_count = 0;
    all->backup_zxid = 0;
    all->has_final_backup = false;
    checker_listen(all->sim->checker, on_committed, all);
}

struct operators *operators_create(struct sim *sim)
{
    struct operators *all = MEM_NEW(struct operators);

    all->sim = sim;
    all->arena = arena_create(4096);
    all->changes_arena = arena_create(4096);
    for (unsigned i = 0; i < OPERATORS; i++) {
        all->tasks[i] = (struct task){.all = all, .sim = sim, .index = i};
    }
    operators_reset(all);
    return all;
}

void operators_destroy(struct operators *all)
{
    for (unsigned i = 0; i < OPERATORS; i++) {
        buf_deinit(&all->tasks[i].inbox);
        buf_deinit(&all->tasks[i].bytes);
    }
    for (unsigned id = 0; id <= SIM_SERVERS_MAX; id++) {
        buf_deinit(&all->staged[id]);
    }
    buf_deinit(&all->out);
    buf_deinit(&all->backup);
    arena_destroy(all->arena);
    arena_destroy(all->changes_arena);
    mem_free(all->changes);
    mem_free(all->ended);
    mem_free(all->restores);
    mem_free(all);
}
