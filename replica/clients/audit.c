/* Writes the audit log, which records the user, address, operation and result
 * of each write. The fields and their names match ZooKeeper's audit log. The
 * server to which the client is connected writes the line when it replies.
 * Every server writes a line for each ephemeral znode that is deleted with its
 * session. */
#include "base/array_size.h"
#include "base/bytes.h"
#include "proto/restore_znode.h"
#include "proto/text.h"
#include "replica/replica_internal.h"

/* The size of the length prefix of a request saved by audit_save_request(). The
 * prefix is followed by the fields that identify the client, and then by the
 * request frame. */
#define LENGTH_SIZE 4
/* The total length at which digest user names are truncated. A client can
 * choose arbitrarily long names, and the names are repeated in the audit line
 * of every operation in a multi. */
#define DIGEST_NAMES_MAX ((size_t)512)

static void append_field(struct buf *line, const char *key, struct slice text)
{
    buf_printf(line, "\t%s=", key);
    text_append_escaped(line, text);
}

static void append_user_names(struct buf *line, const struct auth_list *auth)
{
    size_t room = DIGEST_NAMES_MAX, shown = 0;
    bool cut = false;

    for (size_t i = 0; i < auth->count; i++) {
        struct slice user = auth_user_name(&auth->items[i]);

        if (slice_equal_text(auth->items[i].scheme, "digest")) {
            cut |= user.len > room;
            user.len = min_size(user.len, room);
            room -= user.len;
        }
        if (user.len > 0) {
            buf_append_text(line, shown++ == 0 ? "" : ",");
            text_append_escaped(line, user);
        }
    }
    buf_append_text(line, cut ? ",..." : "");
}

struct blob *audit_save_request(struct replica *r, const struct conn *conn,
                                struct slice frame)
{
    struct buf *who = &r->scratch;
    struct blob *kept;
    uint8_t *bytes;

    buf_clear(who);
    buf_printf(who,
               "session=0x%llx\tuser=", (unsigned long long)conn->session_id);
    append_user_names(who, &conn->auth);
    for (size_t i = 0; i < conn->auth.count; i++) {
        if (slice_equal_text(conn->auth.items[i].scheme, "ip")) {
            append_field(who, "ip", conn->auth.items[i].id);
        }
    }
    kept = blob_create(LENGTH_SIZE + who->len + frame.len, &bytes);
    bytes_store32(bytes, (uint32_t)who->len);
    memcpy(bytes + LENGTH_SIZE, who->data, who->len);
    memcpy(bytes + LENGTH_SIZE + who->len, frame.ptr, frame.len);
    return kept;
}

static const char *create_mode_name(int32_t flags)
{
    static const char *const modes[] = {
        [ZK_PERSISTENT] = "persistent",
        [ZK_EPHEMERAL] = "ephemeral",
        [ZK_PERSISTENT_SEQUENTIAL] = "persistent_sequential",
        [ZK_EPHEMERAL_SEQUENTIAL] = "ephemeral_sequential",
        [ZK_CONTAINER] = "container",
        [ZK_PERSISTENT_TTL] = "persistent_with_ttl",
        [ZK_PERSISTENT_SEQUENTIAL_TTL] = "persistent_sequential_with_ttl",
    };

    return flags >= 0 && flags < (int32_t)(ARRAY_SIZE(modes)) ? modes[flags]
                                                              : "unknown";
}

/* Returns the path that was created, including the suffix of a sequential
 * znode. Returns the requested path if the create did not succeed. */
static struct slice created_path(const struct client_request *request,
                                 const struct client_reply *reply)
{
    if (reply == NULL || reply->code != ZK_OK) {
        return request->create.path;
    }
    return reply->path.path; /* Every reply to a create begins with the path. */
}

/* Appends the acl field to the audit line. Password hashes are masked, as they
 * are by getACL. */
static void append_acl_field(struct replica *r,
                             const struct zk_set_acl_request *set)
{
    static const struct {
        enum zk_perm perm;
        char letter;
    } perms[] = {{ZK_PERM_CREATE, 'c'},
                 {ZK_PERM_DELETE, 'd'},
                 {ZK_PERM_READ, 'r'},
                 {ZK_PERM_WRITE, 'w'},
                 {ZK_PERM_ADMIN, 'a'}};
    const struct zk_acl *acl =
        acl_mask_digests(set->acl, set->acl_count, r->arena);
    struct buf *line = &r->scratch;

    buf_append_text(line, "\tacl=");
    for (size_t i = 0; i < set->acl_count; i++) {
        buf_append_text(line, i == 0 ? "" : ",");
        text_append_escaped(line, acl[i].id.scheme);
        buf_append_text(line, ":");
        text_append_escaped(line, acl[i].id.id);
        buf_append_text(line, ":");
        for (size_t k = 0; k < ARRAY_SIZE(perms); k++) {
            if ((acl[i].perms & (int32_t)perms[k].perm) != 0) {
                buf_append(line, slice_make(&perms[k].letter, 1));
            }
        }
    }
}

static void emit_line(struct replica *r, const char *result)
{
    buf_printf(&r->scratch, "\tresult=%s", result);
    budget_charge_path(&r->budget, r->scratch.len);
    effect_push(r, REPLICA_AUDIT)->frame =
        arena_copy(r->out->bytes, buf_bytes(&r->scratch));
}

/* Writes the audit line for one operation. reply is NULL if the outcome is
 * unknown. */
static void audit_operation(struct replica *r, struct slice who,
                            const struct client_request *request,
                            const struct client_reply *reply)
{
    const struct client_op *op = client_op_get(request->op);
    struct buf *line = &r->scratch;

    if (op->audit[0] == '\0') {
        return;
    }
    buf_clear(line);
    buf_append(line, who);
    buf_append_text(line, "\toperation=");
    buf_append_text(line, op->audit);
    if (client_op_creates(op)) {
        append_field(line, "znode", created_path(request, reply));
        buf_printf(line, "\tznode_type=%s",
                   create_mode_name(request->create.flags));
    } else if (op->path_at >= 0) {
        append_field(line, "znode", client_op_path(op, request));
    }
    if (op->request == ZK_RECORD_set_acl_request) {
        append_acl_field(r, &request->set_acl);
    } else if (request->op == ZK_OP_END_SESSION) {
        buf_printf(line, "\tended=0x%llx",
                   (unsigned long long)request->session.session_id);
    }
    emit_line(r, reply == NULL          ? "invoked"
                 : reply->code == ZK_OK ? "success"
                                        : "failure");
}

/* Returns true if the line of another change of the same operation covers this
 * change. A raised counter has one line, unless the znode is new. */
static bool is_covered(const struct client_request *op,
                       const struct txn *change)
{
    return change->counter_only &&
           (change->op == ZK_OP_DELETE ||
            (op->restore_znode.flags & ZK_ZNODE_CREATE) != 0);
}

/* Writes the line for one change that the operation op of a committed multi
 * produced. An operation that changed nothing has no line. */
static void audit_change(struct replica *r, struct slice who,
                         const struct client_request *op,
                         const struct txn *change)
{
    struct client_reply reply = {.path.path = txn_path(change)};
    struct client_request shown = {.op = change->op, .path = reply.path};

    if (change->op == ZK_OP_CHECK || is_covered(op, change)) {
        return;
    }
    if (change->op == ZK_OP_SET_ACL) {
        shown.set_acl.acl = change->set_acl.acl;
        shown.set_acl.acl_count = change->set_acl.acl_count;
    } else if (change->op != ZK_OP_DELETE) {
        shown = *op;
    }
    audit_operation(r, who, &shown, &reply);
}

/* Returns the session, user and address fields of a request saved by
 * audit_save_request(). */
static struct slice saved_client_fields(const struct blob *kept)
{
    struct slice bytes = blob_bytes(kept);

    return slice_make(bytes.ptr + LENGTH_SIZE, bytes_load32(bytes.ptr));
}

static struct slice saved_frame(const struct blob *kept)
{
    return slice_after(blob_bytes(kept),
                       LENGTH_SIZE + saved_client_fields(kept).len);
}

bool audit_decode_saved_request(const struct blob *kept, struct arena *arena,
                                struct client_request *request)
{
    return client_request_decode(saved_frame(kept), arena, request) == 0;
}

void audit_log_reply(struct replica *r, const struct blob *kept,
                     const struct client_reply *reply)
{
    const struct client_reply failure = {.code = ZK_RUNTIME_INCONSISTENCY};
    struct client_request request = {.op = ZK_OP_MULTI};

    /* Do not decode a multi, because its line omits the operations, and one
     * step can discard many large multis. */
    if (frame_decode(saved_frame(kept), 0).header.type == ZK_OP_MULTI) {
        /* The reply to a failed multi has its errors only in the results. */
        reply = reply == NULL ? NULL : &failure;
    } else if (!audit_decode_saved_request(kept, r->arena, &request)) {
        return; /* Not expected, because the request was decoded on arrival. */
    }
    audit_operation(r, saved_client_fields(kept), &request, reply);
}

bool audit_continue_logging_multi(struct replica *r, struct audit_multi *multi)
{
    const struct client_request *op;

    while (multi->kept != NULL && multi->written < multi->txn->multi.count &&
           (op = client_request_op(&multi->request, multi->ops_done)) != NULL) {
        const struct txn *change = &multi->txn->multi.ops[multi->written];

        if (budget_exhausted(&r->budget)) {
            return false;
        }
        audit_change(r, saved_client_fields(multi->kept), op, change);
        budget_charge(&r->budget, COST_AUDIT_LINE);
        multi->written++;
        multi->ops_done += txn_change_completes_op(change, op->op) ? 1 : 0;
    }
    return true;
}

void audit_log_ephemeral_delete(struct replica *r, uint64_t session_id,
                                struct slice path)
{
    struct buf *line = &r->scratch;

    buf_clear(line);
    buf_printf(line, "session=0x%llx", (unsigned long long)session_id);
    append_field(line, "user", r->config.audit_user);
    buf_append_text(line,
                    "\toperation=ephemeralZNodeDeletionOnSessionCloseOrExpire");
    append_field(line, "znode", path);
    emit_line(r, "success");
}
