/* Generates the fields of random requests for request_gen.c. The results are
 * static or allocated in the generator's arena. */
#ifndef CORRAL_TESTS_SIM_REQUEST_FIELDS_H
#define CORRAL_TESTS_SIM_REQUEST_FIELDS_H

#include "tests/sim/request_gen.h"

/* A string that some values contain, and that find requests search for. */
#define GEN_NEEDLE "needle"

/* Returns a random element of an array. */
#define GEN_PICK(gen, array) \
    ((array)[gen_below(&(gen)->source, sizeof(array) / sizeof((array)[0]))])

/* Converts a string to a slice, and NULL to an absent slice. */
struct slice gen_text(const char *text);
struct slice gen_join(struct request_gen *gen, struct slice a, struct slice b);
/* Returns false if the znode is missing or the generator cannot see the
 * tree. */
bool gen_stat(struct request_gen *gen, struct slice path, struct zk_stat *stat);

/* Returns a valid path at or below GEN_ROOT, which probably exists. */
struct slice gen_tree_path(struct request_gen *gen);
/* Return paths for each kind of request. Some of the paths are invalid. */
struct slice gen_read_path(struct request_gen *gen);
struct slice gen_create_path(struct request_gen *gen);
struct slice gen_change_path(struct request_gen *gen);
struct slice gen_delete_path(struct request_gen *gen);
/* Return the path of a znode that defines a quota or a subtree ACL, or the path
 * of its first missing ancestor. */
struct slice gen_quota_path(struct request_gen *gen);
struct slice gen_fence_path(struct request_gen *gen);

struct slice gen_data(struct request_gen *gen);
/* Returns the data of a znode that holds the limits of a quota. */
struct slice gen_limits(struct request_gen *gen);
/* Returns an expected version, given the current version. */
int32_t gen_version(struct request_gen *gen, int32_t current);
/* Converts a current stat into an expected stat. The result is often unchanged.
 * Otherwise, some fields are -1 or one field is wrong. */
void gen_vary_stat(struct request_gen *gen, struct zk_stat *stat);

extern const struct zk_acl gen_open_acl;
/* Returns an ACL for the znode at path. Some of the ACLs are invalid. */
const struct zk_acl *gen_acl(struct request_gen *gen, struct slice path,
                             size_t *count);

#endif
