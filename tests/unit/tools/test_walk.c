/* Tests the subtree traversal with replies in a fixed order. The traversal is
 * included as source so that its requests can be intercepted. */
#include <corral/corral.h>
#include <criterion/criterion.h>

#include "client-lib/recipe_support.h"

typedef void reply_fn(void *arg, const struct corral_result *result);

static struct request {
    reply_fn *reply;
    void *arg;
} requests[8];
static size_t sent, answered, visits, failures;
static bool finished;

static int record_request(struct corral *client, const char *path,
                          const void *option, reply_fn *reply, void *arg)
{
    (void)client;
    (void)path;
    (void)option;
    cr_assert_lt(sent, sizeof(requests) / sizeof(*requests));
    requests[sent++] = (struct request){reply, arg};
    return CORRAL_OK;
}

static uint64_t expirations;

static uint64_t get_expirations(const struct corral *client)
{
    (void)client;
    return expirations;
}

#define client_expirations get_expirations
#define corral_get record_request
#define corral_exists record_request
#define corral_children record_request
#define corral_children_page record_request
/* Avoid conflicts with the library's copy of the traversal. */
#define walk_init tested_walk_init
#define walk_resume tested_walk_resume
#define walk_stop tested_walk_stop
#define walk_sorted_names tested_walk_sorted_names
#include "client-lib/walk.c" /* NOLINT(bugprone-suspicious-include) */

static void count_visit(void *arg, const struct walk_node *node)
{
    (void)arg;
    cr_expect_eq(node->content->stat->children_count, 1);
    visits++;
}

static void count_failure(void *arg, int code, const char *path, bool listing)
{
    (void)arg;
    (void)code;
    cr_expect_str_eq(path, "/a");
    cr_expect(listing);
    failures++;
}

static void record_end(void *arg)
{
    (void)arg;
    finished = true;
}

static void answer(struct corral_result result)
{
    const struct request *request = &requests[answered++];

    cr_assert_leq(answered, sent);
    request->reply(request->arg, &result);
}

/* Starts a traversal and answers its request for the stat of the root. */
static void read_root(struct walk *walk)
{
    static const struct corral_stat stat = {.children_count = 1};

    walk->reads = WALK_STAT;
    walk->window = 1;
    walk->visit = count_visit;
    walk->failed = count_failure;
    walk->done = record_end;
    walk_init(walk, "/a");
    walk_resume(walk);
    answer((struct corral_result){.stat = &stat});
}

Test(tree_walk, walk_fails_if_a_required_root_is_deleted)
{
    struct walk walk = {.root_must_exist = true};

    read_root(&walk);
    answer((struct corral_result){.code = CORRAL_NO_NODE});
    cr_expect(finished && failures == 1);
}

Test(tree_walk, walk_skips_an_optional_root_that_is_deleted)
{
    struct walk walk = {.list_leaves = true};

    read_root(&walk);
    answer((struct corral_result){.code = CORRAL_NO_NODE});
    cr_expect(finished && failures == 0 && visits == 0);
}

Test(tree_walk, walk_fails_without_visiting_the_root_if_listing_it_fails)
{
    struct walk walk = {.list_leaves = true};

    read_root(&walk);
    answer((struct corral_result){.code = CORRAL_CONNECTION_LOSS});
    cr_expect(finished && failures == 1 && visits == 0);
}

Test(tree_walk, stopping_the_walk_requests_no_further_pages)
{
    const char *names[] = {"b"};
    struct walk walk = {.list_leaves = true};

    read_root(&walk);
    answer((struct corral_result){.code = CORRAL_MARSHALLING_ERROR});
    walk_stop(&walk);
    answer(
        (struct corral_result){.names = names, .names_count = 1, .number = 1});
    cr_expect(finished && visits == 1 && sent == answered);
}

static void count_loss(void *arg, int code, const char *path, bool listing)
{
    (void)arg;
    (void)path;
    (void)listing;
    failures += code == CORRAL_CONNECTION_LOSS;
}

Test(tree_walk, walk_does_not_continue_in_a_new_session)
{
    const char *names[] = {"b", "c"};
    struct walk walk = {0};

    read_root(&walk);
    walk.failed = count_loss;
    expirations++;
    answer((struct corral_result){.names = names, .names_count = 2});
    cr_expect(finished && failures == 1 && sent == answered);
}
