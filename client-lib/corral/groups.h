/* Declares group membership. Include recipes.h, whose rules apply to these
 * recipes. */
#ifndef CORRAL_GROUPS_H
#define CORRAL_GROUPS_H

#include <corral/corral.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- group membership ---------------------------------------------------- */

/* A member of a group is an ephemeral znode, with application-defined data,
 * under the group's path. */
struct corral_member; /* an opaque membership handle */

/* Joins the group at path under the given name. If the member's znode is
 * deleted while the session is alive, it is re-created. If the client renews
 * an expired session, the member reports LOST and rejoins with the latest data,
 * as soon as quotas and the servers' free space allow it.
 * The caller must free *member with corral_member_leave().
 *
 * The optional changed callback receives these codes:
 *
 * - OK: the member has joined.
 * - LOST: the membership was lost.
 * - NODE_EXISTS: another session is currently using the name.
 * - Any other code, such as SESSION_EXPIRED or NO_AUTH: the membership has
 *   failed permanently. corral_member_wait() returns the same code. */
CORRAL_API int corral_member_join(struct corral *client, const char *path,
                                  const char *name, const void *data,
                                  size_t len, corral_code_fn *changed,
                                  void *changed_arg,
                                  struct corral_member **member);

/* Waits up to wait_ms until the member has joined its group. The blocking
 * function fails with INTERRUPTED after corral_interrupt(), and the member
 * keeps trying to join. The asynchronous form, corral_member_await(), keeps
 * waiting in the LOST state. */
CORRAL_API int corral_member_await(struct corral_member *member, int wait_ms,
                                   corral_code_fn *done, void *arg);
CORRAL_API int corral_member_wait(struct corral_member *member, int wait_ms);

/* Replaces the member's data. If the member is not currently in the group, the
 * data is written when it joins. */
CORRAL_API int corral_member_set(struct corral_member *member, const void *data,
                                 size_t len, corral_code_fn *done, void *arg);
CORRAL_API int corral_member_set_wait(struct corral_member *member,
                                      const void *data, size_t len);

/* Leaves the group and frees the handle. Waits up to one second for the
 * servers, unless called on the client's thread. Accepts NULL. */
CORRAL_API void corral_member_leave(struct corral_member *member);

/* Lists the members of a group. The result contains the sorted member names in
 * `names`, and each member's `data` in parts. The list is empty if path does
 * not exist. */
CORRAL_API int corral_members(struct corral *client, const char *path,
                              corral_done_fn *done, void *arg);
CORRAL_API int corral_members_wait(struct corral *client, const char *path,
                                   struct corral_result **result);

/* The events of a watched group. The existing members are reported first,
 * followed by each change. After a reconnect or a session renewal, only the
 * differences from the last reported membership are reported. */
enum corral_member_change {
    CORRAL_MEMBER_JOINED,
    CORRAL_MEMBER_LEFT,
    CORRAL_MEMBER_CHANGED, /* the member's data changed */
    CORRAL_MEMBERS_KNOWN   /* all initial members have been reported */
};

/* Receives an event of a watched group. name and data are valid only during the
 * call, and are NULL for CORRAL_MEMBERS_KNOWN. */
typedef void corral_member_fn(void *arg, enum corral_member_change change,
                              const char *name, const void *data, size_t len);
struct corral_group; /* an opaque handle for a watched group */

/* Starts watching a group. What happens after an error, such as NO_AUTH or
 * SESSION_EXPIRED, depends on the optional `failed` callback:
 *
 * - With the callback, watching stops permanently, and `failed` is called once
 *   with the error. The caller must still destroy the group.
 * - Without the callback, the error is logged, and watching resumes if the
 *   group becomes readable again. After SESSION_EXPIRED, it does not resume. */
CORRAL_API int corral_group_subscribe(struct corral *client, const char *path,
                                      corral_member_fn *fn,
                                      corral_code_fn *failed, void *arg,
                                      struct corral_group **group);

/* Returns the members that the group has reported so far, without contacting a
 * server. The result contains the sorted names in `names`, and each member's
 * `data` in parts. The caller must free *result with corral_result_free().
 *
 * *stale is set to true if the list may be out of date. This is the case until
 * the initial members have been loaded (CORRAL_MEMBERS_KNOWN), and after a
 * disconnection or an error until the group has caught up. No event reports a
 * change of this flag. result and stale may be NULL.
 *
 * This function is thread-safe. In the group's callback, the result already
 * includes the change that is being reported. */
CORRAL_API int corral_group_members(struct corral_group *group,
                                    struct corral_result **result, bool *stale);

/* Stops watching a group and frees the handle. Accepts NULL. */
CORRAL_API void corral_group_destroy(struct corral_group *group);

#ifdef __cplusplus
}
#endif

#endif
