/* Names a contender's znodes according to the lock's kind and layout, and
 * starts creating them. claim_queue.h describes the names. */
#include <inttypes.h>
#include <stdio.h>

#include "base/buf.h"
#include "client-lib/recipes/lock/claim.h"
#include "client-lib/recipes/lock/long_queue.h"

enum { NAME_SIZE = 80, UUID_VERSION_AT = 12 };

/* Only CORRAL_LOCK benefits from a pair, because Curator uses other names or
 * other paths for the remaining kinds. */
bool claim_is_paired(const struct corral_claim *claim)
{
    return claim->kind == CORRAL_LOCK && claim->layout == CORRAL_LAYOUT_KAZOO;
}

/* Returns the part of the znode name that identifies the kind of lock. */
static const char *node_name_suffix(const struct corral_claim *claim)
{
    bool curator = claim->layout == CORRAL_LAYOUT_CURATOR;

    switch (claim->kind) {
        case CORRAL_LOCK:
        case CORRAL_SEMAPHORE:
            return curator ? "lock-" : "__lock__";
        case CORRAL_READ_LOCK:
            return curator ? "__READ__" : "__rlock__";
        case CORRAL_WRITE_LOCK:
            return curator ? "__WRIT__" : "__lock__";
        case CORRAL_LEADER:
            return curator ? "latch-" : "__lock__";
    }
    return NULL;
}

/* Writes a znode name, without the sequence number, that consists of an ID and
 * a suffix in the format of the claim's layout. */
static void format_name(const struct corral_claim *claim, const char *id,
                        const char *suffix, char name[NAME_SIZE])
{
    if (claim->layout == CORRAL_LAYOUT_CURATOR) {
        snprintf(name, NAME_SIZE, "_c_%.8s-%.4s-%.4s-%.4s-%.12s-%s", id, id + 8,
                 id + 12, id + 16, id + 20, suffix);
    } else {
        snprintf(name, NAME_SIZE, "%s%s", id, suffix);
    }
}

static void format_queue_name(const struct corral_claim *claim,
                              char id[RECIPE_ID_SIZE], bool paired,
                              char name[NAME_SIZE])
{
    if (paired) {
        memcpy(id, LOCK_PAIR_ID_PREFIX, sizeof(LOCK_PAIR_ID_PREFIX) - 1);
    }
    if (claim->kind == CORRAL_LEADER &&
        claim->layout == CORRAL_LAYOUT_CURATOR) {
        id[UUID_VERSION_AT] = '0'; /* See lock_queue_is_curator_latch(). */
    }
    format_name(claim, id, node_name_suffix(claim), name);
}

struct recipe_node *claim_create_queue_node(struct corral_claim *claim,
                                            corral_code_fn *done)
{
    char id[RECIPE_ID_SIZE], name[NAME_SIZE], shared_name[NAME_SIZE];
    struct recipe_node_options options = {.parent = claim->queue_path,
                                          .name = name,
                                          .kind = CORRAL_EPHEMERAL_SEQUENTIAL,
                                          .contents = claim->contents,
                                          .waits_for_space = claim->requeued,
                                          .optional_data = claim->default_data,
                                          .paired = claim_is_paired(claim)};

    recipe_generate_id(id);
    format_queue_name(claim, id, options.paired, name);
    if (claim->long_queue) {
        long_queue_shared_id(claim->queue_stat.czxid, id);
        format_queue_name(claim, id, options.paired, shared_name);
        options.shared_name = shared_name;
        options.shared_after_zxid = claim->queue_stat.pzxid;
    }
    return recipe_node_create(claim->recipe.client, &options, done, claim);
}

struct recipe_node *claim_create_lease_node(struct corral_claim *claim,
                                            corral_code_fn *done)
{
    bool curator = claim->layout == CORRAL_LAYOUT_CURATOR;
    char id[RECIPE_ID_SIZE], name[NAME_SIZE];
    struct recipe_node_options options = {
        .parent = claim->lease_path,
        .name = name,
        .kind = curator ? CORRAL_EPHEMERAL_SEQUENTIAL : CORRAL_EPHEMERAL,
        .contents = claim->contents,
        .waits_for_space = claim->requeued,
        .optional_data = claim->default_data};

    recipe_generate_id(id);
    format_name(claim, id, curator ? "lease-" : "", name);
    return recipe_node_create(claim->recipe.client, &options, done, claim);
}

char *claim_guess_predecessor(const struct corral_claim *claim, bool paired)
{
    const char *own = recipe_node_name(claim->queue_node);
    int64_t number =
        lock_queue_parse_name(own).number - (claim_is_paired(claim) ? 2 : 1);
    char id[RECIPE_ID_SIZE], name[NAME_SIZE];

    long_queue_shared_id(claim->queue_stat.czxid, id);
    format_queue_name(claim, id, paired, name);
    return text_printf("%s%010" PRId64, name, number);
}

const char *claim_first_name(const struct corral_claim *claim)
{
    const char *companion = recipe_node_companion_path(claim->queue_node);

    return companion != NULL ? recipe_basename(companion)
                             : recipe_node_name(claim->queue_node);
}
