/* Deep-copies a result into a single allocation. The same code runs twice,
 * first to measure the size and then to copy. */
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/result.h"

struct copier {
    uint8_t *memory; /* NULL during the measuring pass */
    size_t used;
};

static void copy_result_fields(struct copier *copier,
                               const struct corral_result *from,
                               struct corral_result *to);

struct corral_result *result_copy(const struct corral_result *result)
{
    struct copier copier = {.used = sizeof(*result)};
    struct corral_result measured, *made;
    size_t size;

    copy_result_fields(&copier, result, &measured);
    size = copier.used;
    made = mem_alloc(size);
    copier =
        (struct copier){.memory = (uint8_t *)made, .used = sizeof(*result)};
    copy_result_fields(&copier, result, made);
    CHECK(copier.used == size);
    return made;
}

void corral_result_free(struct corral_result *result)
{
    mem_free(result);
}

/* Reserves size aligned bytes in the output and copies from into them. Returns
 * the copy, or NULL if from is NULL or this is the measuring pass. */
static void *copy_bytes(struct copier *copier, const void *from, size_t size,
                        size_t align)
{
    uint8_t *dest;

    if (from == NULL) {
        return NULL;
    }
    copier->used = (copier->used + align - 1) & ~(align - 1);
    dest = copier->memory == NULL ? NULL : copier->memory + copier->used;
    copier->used += size;
    if (dest != NULL && size > 0) {
        memcpy(dest, from, size);
    }
    return dest;
}

static const char *copy_string(struct copier *copier, const char *text)
{
    return text == NULL ? NULL : copy_bytes(copier, text, strlen(text) + 1, 1);
}

static const char *const *copy_names(struct copier *copier,
                                     const char *const *names, size_t count)
{
    const char **to = copy_bytes(copier, names, count * sizeof(*names),
                                 _Alignof(const char *));

    for (size_t i = 0; i < count; i++) {
        const char *name = copy_string(copier, names[i]);

        if (to != NULL) {
            to[i] = name;
        }
    }
    return to;
}

static const struct corral_acl *
copy_acl(struct copier *copier, const struct corral_acl *acl, size_t count)
{
    struct corral_acl *to = copy_bytes(copier, acl, count * sizeof(*acl),
                                       _Alignof(struct corral_acl));

    for (size_t i = 0; i < count; i++) {
        const char *scheme = copy_string(copier, acl[i].scheme);
        const char *id = copy_string(copier, acl[i].id);

        if (to != NULL) {
            to[i].scheme = scheme;
            to[i].id = id;
        }
    }
    return to;
}

static const struct corral_result *copy_parts(struct copier *copier,
                                              const struct corral_result *parts,
                                              size_t count)
{
    struct corral_result *to = copy_bytes(copier, parts, count * sizeof(*parts),
                                          _Alignof(struct corral_result));

    for (size_t i = 0; i < count; i++) {
        struct corral_result measured;

        /* Parts are never nested, so the recursion is only one level deep. */
        copy_result_fields(copier, &parts[i], to == NULL ? &measured : &to[i]);
    }
    return to;
}

static void copy_result_fields(struct copier *copier,
                               const struct corral_result *from,
                               struct corral_result *to)
{
    *to = *from;
    to->stat = copy_bytes(copier, from->stat, sizeof(*from->stat),
                          _Alignof(struct corral_stat));
    to->names = copy_names(copier, from->names, from->names_count);
    to->acl = copy_acl(copier, from->acl, from->acl_count);
    to->parts = copy_parts(copier, from->parts, from->parts_count);
    to->path = copy_string(copier, from->path);
    to->data = copy_bytes(copier, from->data, from->data_len, 1);
}
