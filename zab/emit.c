/* Helpers that append effects, such as outgoing messages and store operations,
 * to the output of a step. */
#include "base/check.h"
#include "base/mem.h"
#include "zab/zab_internal.h"

/* The largest capacity that an empty list keeps. A learner may need more when
 * it delivers its whole proposal cache at the end of synchronization. */
#define EFFECTS_RETAINED_MAX 8192

void zab_effects_clear(struct zab_effects *effects)
{
    effects->count = 0;
    if (effects->capacity > EFFECTS_RETAINED_MAX) {
        mem_free(effects->items);
        *effects = (struct zab_effects){0};
    }
}

struct zab_effect *zab_emit(struct zab_effects *effects,
                            enum zab_effect_type type)
{
    struct zab_effect *effect;

    if (effects->count == effects->capacity) {
        effects->items = mem_grow(effects->items, &effects->capacity,
                                  effects->count + 1, sizeof(*effects->items));
    }
    effect = &effects->items[effects->count];
    effects->count++;
    memset(effect, 0, sizeof(*effect));
    effect->type = type;
    return effect;
}

struct peer_msg *zab_send(struct zab *zab, enum peer_link link, uint64_t peers,
                          enum peer_msg_type type, struct zab_effects *effects)
{
    struct zab_effect *effect = zab_emit(effects, ZAB_SEND);

    CHECK(peers != 0);
    for (size_t i = 0; i < zab->peers_count; i++) {
        if ((peers & zab_bit(i)) != 0) {
            CHECK(zab->peers[i].up[link]);
            if (link == PEER_LINK_LEARNER) {
                zab->peers[i].ping.sent_tick = zab->ticks;
            }
        }
    }
    effect->link = link;
    effect->peers = peers;
    effect->message.type = type;
    return &effect->message;
}

struct blob **zab_alloc_payloads(struct zab *zab, size_t count)
{
    return ARENA_NEW(zab->arena, struct blob *, count);
}

struct store_op *zab_emit_store_op(struct zab *zab, enum store_op_type type,
                                   struct zab_effects *effects)
{
    struct store_op *op = &zab_emit(effects, ZAB_STORE)->store;

    zab->disk.seq++;
    op->type = type;
    op->owner = STORE_FOR_ZAB;
    op->seq = zab->disk.seq;
    return op;
}
