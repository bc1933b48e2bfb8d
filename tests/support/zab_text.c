/* Formats each input and effect as one line of text without a newline. Only the
 * size of a payload is shown, because payloads may contain secrets. */
#include <inttypes.h>

#include "base/err.h"
#include "base/line.h"
#include "tests/support/peer_text.h"
#include "tests/support/zab_text.h"

#define ZXID "%" PRIu32 ".%" PRIu32
#define ZXID_ARGS(zxid) zxid_epoch(zxid), zxid_counter(zxid)

static void put_payload(struct line *line, const struct blob *payload)
{
    if (payload != NULL) {
        line_printf(line, " bytes=%zu", blob_bytes(payload).len);
    }
}

static const char *store_name(enum store_op_type type)
{
    static const char *const names[] = {
        [STORE_EPOCHS] = "epochs",         [STORE_APPEND] = "append",
        [STORE_TRUNCATE] = "truncate",     [STORE_PURGE] = "purge",
        [STORE_CHECKPOINT] = "checkpoint", [STORE_SNAP_BEGIN] = "snap-begin",
        [STORE_SNAP_CHUNK] = "snap-chunk", [STORE_SNAP_END] = "snap-end",
        [STORE_READ_LOG] = "read-log",     [STORE_READ_SNAP] = "read-snap",
        [STORE_READ_CLOSE] = "read-close",
    };

    return names[type];
}

static void put_result(struct line *line, const struct store_result *result)
{
    bool is_read =
        result->type == STORE_READ_LOG || result->type == STORE_READ_SNAP;

    line_printf(line, "%s seq=%" PRIu64, store_name(result->type), result->seq);
    if (is_read) {
        line_printf(line, " reader=%" PRIu64, result->reader_id);
    }
    if (result->err != 0) {
        line_printf(line, " err=\"%s\"", err_text(result->err));
        return;
    }
    if (is_read) {
        line_printf(line, " to " ZXID, ZXID_ARGS(result->zxid));
        put_payload(line, result->payload);
    }
    if (result->last) {
        line_printf(line, " last");
    }
}

static void put_message(struct line *line, const struct peer_msg *message)
{
    size_t room = line->len < line->size ? line->size - line->len : 0;

    line->len += peer_msg_format(
        message, room > 0 ? line->text + line->len : NULL, room);
}

static void put_why(struct line *line, const char *why)
{
    if (why != NULL) {
        line_printf(line, ": %s", why);
    }
}

static const char *link_name(enum peer_link link)
{
    static const char *const names[] = {
        [PEER_LINK_ELECTION] = "peer",
        [PEER_LINK_LEADER] = "leader",
        [PEER_LINK_LEARNER] = "learner",
    };

    return names[link];
}

size_t zab_input_format(const struct zab_input *in, char *text, size_t size)
{
    struct line line = {.size = size};

    line.text = text;
    switch (in->type) {
        case ZAB_IN_TICK:
            line_printf(&line, "tick");
            if (in->ticks_late > 0) {
                line_printf(&line, " late=%" PRIu32, in->ticks_late);
            }
            break;
        case ZAB_IN_MESSAGE:
            line_printf(&line, "recv ");
            put_message(&line, in->message);
            line_printf(&line, " from %s %" PRIu64, link_name(in->link),
                        in->peer_id);
            break;
        case ZAB_IN_PEER_UP:
            line_printf(&line, "up %s %" PRIu64, link_name(in->link),
                        in->peer_id);
            break;
        case ZAB_IN_PEER_DOWN:
            line_printf(&line, "down %s %" PRIu64, link_name(in->link),
                        in->peer_id);
            break;
        case ZAB_IN_PROPOSE:
            line_printf(&line, "propose");
            put_payload(&line, in->proposal);
            break;
        case ZAB_IN_STORED:
            line_printf(&line, "stored %" PRIu64, in->stored_seq);
            break;
        case ZAB_IN_RESULT:
            put_result(&line, in->result);
            break;
        case ZAB_IN_BARRIER:
            line_printf(&line, "barrier %" PRIu64, in->barrier);
            break;
        case ZAB_IN_ALLOW_COMMIT_DELAY:
            line_printf(&line, "%s %" PRIu64, in->lazy ? "lazy" : "not lazy",
                        in->peer_id);
            break;
        case ZAB_IN_CONFIRM_LEADERSHIP:
            line_printf(&line, "confirm leadership");
            break;
        case ZAB_IN_FLUSH_COMMITS:
            line_printf(&line, "commits");
            break;
        case ZAB_IN_PURGED:
            line_printf(&line, "purged " ZXID, ZXID_ARGS(in->purged));
            break;
        case ZAB_IN_CHECKPOINT:
            line_printf(&line, "checkpoint " ZXID " records=%" PRIu64,
                        ZXID_ARGS(in->checkpoint.zxid), in->checkpoint.records);
            break;
        case ZAB_IN_RESIGN:
            line_printf(&line, "resign");
            break;
        case ZAB_IN_RAISE:
            line_printf(&line, "raise %" PRIu32, in->epoch);
            break;
        case ZAB_IN_ORACLE:
            line_printf(&line, "oracle %s", in->oracle ? "yes" : "no");
            break;
        case ZAB_IN_LOST_TXNS:
            line_printf(&line, "lost-txns %" PRIu64, in->peer_id);
            break;
        case ZAB_IN_DISK_SPACE:
            line_printf(&line, "disk-space%s", in->disk_low ? " low" : "");
            break;
        case ZAB_IN_DIVERGED:
            line_printf(&line, "diverged");
            break;
        case ZAB_IN_PROTOCOL_ERROR:
            line_printf(&line, "broken %s %" PRIu64, link_name(in->link),
                        in->peer_id);
            put_why(&line, in->why);
            break;
    }
    return line.len;
}

static void put_store(struct line *line, const struct store_op *op)
{
    line_printf(line, "store %s seq=%" PRIu64, store_name(op->type), op->seq);
    switch (op->type) {
        case STORE_EPOCHS:
            line_printf(line, " accepted=%" PRIu32 " current=%" PRIu32,
                        op->epoch_accepted, op->epoch_current);
            break;
        case STORE_APPEND:
            line_printf(line, " " ZXID " committed=" ZXID, ZXID_ARGS(op->zxid),
                        ZXID_ARGS(op->zxid_committed));
            break;
        case STORE_TRUNCATE:
        case STORE_READ_LOG:
            line_printf(line, " after " ZXID, ZXID_ARGS(op->zxid));
            break;
        case STORE_PURGE:
        case STORE_CHECKPOINT:
        case STORE_SNAP_BEGIN:
        case STORE_SNAP_CHUNK:
        case STORE_SNAP_END:
            line_printf(line, " " ZXID, ZXID_ARGS(op->zxid));
            break;
        case STORE_READ_SNAP:
        case STORE_READ_CLOSE:
            break;
    }
    if (op->reader_id != 0) {
        line_printf(line, " reader=%" PRIu64, op->reader_id);
    }
    put_payload(line, op->payload);
}

size_t zab_effect_format(const struct zab_effect *e, char *text, size_t size)
{
    struct line line = {.size = size};

    line.text = text;
    switch (e->type) {
        case ZAB_SEND:
            line_printf(&line, "send ");
            put_message(&line, &e->message);
            line_printf(&line, " to %s %#" PRIx64, link_name(e->link),
                        e->peers);
            break;
        case ZAB_STORE:
            put_store(&line, &e->store);
            break;
        case ZAB_DELIVER:
            line_printf(&line, "deliver " ZXID, ZXID_ARGS(e->deliver.zxid));
            put_payload(&line, e->deliver.payload);
            break;
        case ZAB_BARRIER_DONE:
            line_printf(&line, "barrier done %" PRIu64, e->barrier);
            break;
        case ZAB_MEMBERS:
            line_printf(&line, "members %#" PRIx64, e->peers);
            break;
        case ZAB_TREE_BEGIN:
            line_printf(&line, "tree begin");
            break;
        case ZAB_TREE_CHUNK:
            line_printf(&line, "tree chunk");
            put_payload(&line, e->deliver.payload);
            break;
        case ZAB_TREE_END:
            line_printf(&line, "tree end " ZXID, ZXID_ARGS(e->deliver.zxid));
            break;
        case ZAB_ROLE:
            line_printf(&line, "role");
            put_why(&line, e->why);
            break;
        case ZAB_CONNECT:
            line_printf(&line, "connect %#" PRIx64, e->peers);
            put_why(&line, e->why);
            break;
        case ZAB_DROP_PEER:
            line_printf(&line, "drop %s %#" PRIx64, link_name(e->link),
                        e->peers);
            put_why(&line, e->why);
            break;
        case ZAB_FATAL:
            line_printf(&line, e->damage ? "damaged" : "fatal");
            put_why(&line, e->why);
            break;
    }
    return line.len;
}
