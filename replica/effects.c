/* Builds the list of effects, which are the actions that server/ performs after
 * a step, including writing log lines. */
#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "base/mem.h"
#include "proto/text.h"
#include "replica/replica_internal.h"

#define BYTES_CHUNK ((size_t)64 * 1024)
#define LOG_TEXT_MAX 1600
/* The largest capacity that an empty list keeps. */
#define EFFECTS_RETAINED_MAX 8192

void replica_effects_init(struct replica_effects *effects)
{
    *effects = (struct replica_effects){.bytes = arena_create(BYTES_CHUNK)};
}

void replica_effects_clear(struct replica_effects *effects)
{
    for (size_t i = 0; i < effects->count; i++) {
        struct replica_effect *effect = &effects->items[i];

        /* Release only the payloads that the effect still owns. When the server
         * takes over a payload, it sets the pointer to NULL or the count to
         * 0. */
        if (effect->type == REPLICA_STORE) {
            blob_unref(effect->store.payload);
        } else if (effect->type == REPLICA_SEND_PEER) {
            for (uint32_t k = 0; k < effect->message.payloads_count; k++) {
                blob_unref(effect->message.payloads[k]);
            }
        }
    }
    if (effects->capacity > EFFECTS_RETAINED_MAX) {
        mem_free(effects->items);
        effects->items = NULL;
        effects->capacity = 0;
    }
    effects->count = 0;
    effects->merge_at = 0;
    arena_reset(effects->bytes);
}

void replica_effects_deinit(struct replica_effects *effects)
{
    if (effects->bytes != NULL) {
        replica_effects_clear(effects);
    }
    arena_destroy(effects->bytes);
    mem_free(effects->items);
    *effects = (struct replica_effects){0};
}

/* Appends an effect and returns it for the caller to fill in. Only the common
 * fields are initialized, because effects are large and frequent. */
struct replica_effect *effect_push(struct replica *r,
                                   enum replica_effect_type type)
{
    struct replica_effects *out = r->out;
    struct replica_effect *effect;

    if (out->count == out->capacity) {
        out->items = mem_grow(out->items, &out->capacity, out->count + 1,
                              sizeof(*out->items));
    }
    effect = &out->items[out->count++];
    effect->type = type;
    effect->conn_id = 0;
    effect->peers = 0;
    effect->feeds = false;
    effect->link = PEER_LINK_ELECTION;
    return effect;
}

__attribute__((format(printf, 3, 0))) static void
format_log_text(struct replica *r, struct replica_effect *effect,
                const char *format, va_list args)
{
    char text[LOG_TEXT_MAX];
    int len = vsnprintf(text, sizeof(text), format, args);

    CHECK(len >= 0);
    if (len >= LOG_TEXT_MAX) {
        len = LOG_TEXT_MAX - 1; /* The text was truncated. */
    }
    effect->log.text = arena_copy(r->out->bytes, slice_make(text, (size_t)len));
}

void replica_log(struct replica *r, enum replica_log_level level,
                 const char *event, const char *format, ...)
{
    struct replica_effect *effect = effect_push(r, REPLICA_LOG);
    va_list args;

    va_start(args, format);
    format_log_text(r, effect, format, args);
    va_end(args);
    effect->log.level = level;
    effect->log.event = event;
}

struct replica_effect *replica_fatal(struct replica *r, const char *format, ...)
{
    struct replica_effect *effect = effect_push(r, REPLICA_FATAL);
    va_list args;

    va_start(args, format);
    format_log_text(r, effect, format, args);
    va_end(args);
    effect->log.level = REPLICA_ERROR;
    effect->log.event = "fatal";
    effect->log.damage = false;
    r->server.fatal = true;
    return effect;
}

const char *quote_for_log(struct replica *r, struct slice text)
{
    buf_clear(&r->scratch);
    text_append_quoted(&r->scratch, text);
    *buf_extend(&r->scratch, 1) = '\0';
    return (const char *)r->scratch.data;
}
