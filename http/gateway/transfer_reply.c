/* Collects the importer's messages, and tells the HTTP client what an import, a
 * copy or a move has done. */
#include <inttypes.h>

#include "base/mem.h"
#include "client-lib/reason.h"
#include "http/gateway/transfer.h"

static void add_message(struct transfer_messages *messages, const char *text)
{
    if (messages->count < TRANSFER_MESSAGES_MAX) {
        messages->items[messages->count] = mem_copy_text(text);
    }
    messages->count++;
}

void transfer_messages_deinit(struct transfer_messages *messages)
{
    for (size_t i = 0; i < min_size(messages->count, TRANSFER_MESSAGES_MAX);
         i++) {
        mem_free(messages->items[i]);
    }
}

static void format_error(struct buf *out, const struct task_message *message)
{
    if (message->kind == TASK_CANNOT) {
        buf_printf(out, "cannot %s %s: %s", message->text, message->path,
                   message->cause);
        return;
    }
    buf_append_text(out, message->text);
    if (message->kind == TASK_FAILED) {
        buf_printf(out, ": %s", describe_error(message->code));
    }
    if (message->path != NULL) {
        buf_printf(out, ": %s", message->path);
    }
}

void transfer_record_message(void *arg, const struct task_message *message)
{
    struct transfer *transfer = arg;
    struct buf later = {0};

    (void)pthread_mutex_lock(&transfer->mutex);
    if (message->kind == TASK_NOTICE) {
        add_message(&transfer->notices, message->text);
    } else if (message->kind == TASK_WARNING) {
        add_message(&transfer->warnings, message->text);
    } else if (transfer->error.len == 0) {
        format_error(&transfer->error, message);
    } else {
        format_error(&later, message);
        add_message(&transfer->warnings, buf_text(&later));
    }
    (void)pthread_mutex_unlock(&transfer->mutex);
    buf_deinit(&later);
}

static void write_messages(struct json *json, const char *key,
                           const struct transfer_messages *messages)
{
    json_open(json, key, '[');
    for (size_t i = 0; i < min_size(messages->count, TRANSFER_MESSAGES_MAX);
         i++) {
        json_text(json, NULL, messages->items[i]);
    }
    if (messages->count > TRANSFER_MESSAGES_MAX) {
        char *text = text_printf("%zu more messages were omitted",
                                 messages->count - TRANSFER_MESSAGES_MAX);

        json_text(json, NULL, text);
        mem_free(text);
    }
    json_close(json, ']');
}

/* Appends the state in which a failed transfer has left the znodes. */
static void append_outcome(const struct transfer *transfer, struct buf *out)
{
    const struct import_result *result = &transfer->result;
    const struct copy_options *copy = &transfer->copy;
    const char *verb = copy->from == NULL ? "imported"
                       : copy->move       ? "moved"
                                          : "copied";
    const char *bound = result->uncertain ? "at least " : "";
    uint64_t written = result->created + result->overwritten;

    if (result->atomic && result->uncertain) {
        buf_printf(out, "; either all znodes or none were %s to %s", verb,
                   result->path);
    } else if (written == 0 && !result->uncertain) {
        buf_printf(out, "; no znodes were %s", verb);
    } else if (result->complete) {
        buf_printf(out,
                   "; all %" PRIu64 " znodes were copied to %s, and %s%" PRIu64
                   " of them were deleted from %s",
                   result->total, result->path, bound, result->deleted,
                   copy->from);
    } else {
        buf_printf(out,
                   "; %s%" PRIu64 " of %" PRIu64
                   " znodes were written to %s, but their sequence counters "
                   "and ACLs may not be final%s",
                   bound, written, result->total, result->path,
                   copy->move ? "; the source is unchanged" : "");
    }
}

static void write_result(const struct transfer *transfer, struct json *json)
{
    const struct import_result *result = &transfer->result;

    import_result_write_counts(result, json);
    if (result->first_ephemeral != NULL) {
        json_text(json, "first_ephemeral", result->first_ephemeral);
    }
    json_int(json, "deleted", (int64_t)result->deleted);
    json_bool(json, "atomic", result->atomic);
    write_messages(json, "notices", &transfer->notices);
    write_messages(json, "warnings", &transfer->warnings);
}

void transfer_reply(struct transfer *transfer)
{
    struct call *call = transfer->call;
    struct json *json = call_begin_reply(call, transfer->result.path);
    int code = transfer->code == CORRAL_INTERRUPTED
                   ? call_translate_error(call, CORRAL_CLOSING)
                   : transfer->code;

    write_result(transfer, json);
    if (code == CORRAL_OK) {
        json_bool(json, "done", true);
        call_end_stream(call);
        return;
    }
    if (transfer->error.len == 0) {
        buf_append_text(&transfer->error, "cannot start a thread");
    }
    append_outcome(transfer, &transfer->error);
    json_error_with_message(json, code, buf_text(&transfer->error));
    if (call->streams) {
        call_abort_stream(call);
    } else {
        reason_set(""); /* An earlier reason must not affect the status. */
        call_reply_error(call, code);
    }
}
