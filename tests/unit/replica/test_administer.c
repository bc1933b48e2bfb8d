/* Tests who is an administrator, based on HTTP or session credentials. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "replica/inspect.h"
#include "replica/replica_internal.h"
#include "tests/unit/replica/peers.h"

#define HASH "fyVmFCwVbTJYrznoSu1koqYEYF0="

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig.config.operator_password = slice_from_text("super:secret");
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_administer, .init = begin, .fini = end);

static void serve(void)
{
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static struct zk_acl entry(int32_t perms, const char *scheme, const char *id)
{
    return (struct zk_acl){perms,
                           {slice_from_text(scheme), slice_from_text(id)}};
}

static void set_root(const struct zk_acl *acl, size_t count)
{
    struct client_request request = {.op = ZK_OP_SET_ACL};

    request.set_acl.path = SLICE_LITERAL("/");
    request.set_acl.acl = acl;
    request.set_acl.acl_count = count;
    request.set_acl.version = -1;
    rig_ask(&rig, client, request);
}

static enum zk_code ask(const char *scheme, const char *auth)
{
    struct inspect_credentials who = {.scheme = slice_from_text(scheme),
                                      .auth = slice_from_text(auth),
                                      .address = SLICE_LITERAL("10.0.0.9"),
                                      .certificate = SLICE_LITERAL("CN=a,O=b")};

    return inspect_may_administer(rig.replica, &who);
}

Test(replica_administer, an_open_root_acl_does_not_grant_admin_rights)
{
    serve();
    cr_expect_eq(ask("digest", "any:thing"), ZK_NO_AUTH);
    cr_expect_eq(ask("ip", ""), ZK_NO_AUTH);
    cr_expect_eq(ask("x509", ""), ZK_NO_AUTH);
    cr_expect_eq(ask("what", ""), ZK_AUTH_FAILED);
    cr_expect_eq(ask("digest", "super:wrong"), ZK_NO_AUTH);
    cr_expect_eq(ask("digest", "super:secret"), ZK_OK);
}

Test(replica_administer, skip_acl_does_not_grant_admin_rights)
{
    rig.config.skip_acl = true;
    serve();
    cr_expect_eq(ask("digest", "any:thing"), ZK_NO_AUTH);
    cr_expect_eq(ask("digest", "super:secret"), ZK_OK);
}

Test(replica_administer, configured_administrators_have_admin_rights)
{
    rig.config.administrators =
        SLICE_LITERAL("digest:bob:" HASH "\nip:10.0.0.0/24\nx509:CN=x,O=y\n");
    serve();
    cr_expect_eq(ask("ip", ""), ZK_OK);
    cr_expect_eq(ask("x509", ""), ZK_NO_AUTH);
    cr_expect_eq(ask("digest", "bob:wrong"), ZK_NO_AUTH);
    cr_expect_eq(ask("digest", "bob:secret"), ZK_OK);
}

Test(replica_administer, owners_of_a_restricted_root_have_no_admin_rights)
{
    const struct zk_acl closed[] = {entry(ZK_PERM_READ, "world", "anyone"),
                                    entry(ZK_PERM_ALL, "ip", "10.0.0.9"),
                                    entry(ZK_PERM_READ, "digest", "bob:" HASH)};

    serve();
    set_root(closed, 3);
    cr_expect_eq(ask("ip", ""), ZK_NO_AUTH);
    cr_expect_eq(ask("digest", "bob:secret"), ZK_NO_AUTH);
}

Test(replica_administer, root_acl_that_anyone_can_change_grants_no_rights)
{
    const struct zk_acl open[][2] = {
        {entry(ZK_PERM_ADMIN, "world", "anyone"),
         entry(ZK_PERM_ALL, "ip", "10.0.0.9")},
        {entry(ZK_PERM_READ, "world", "anyone"),
         entry(ZK_PERM_ALL, "ip", "0.0.0.0/0")},
    };

    serve();
    for (size_t i = 0; i < 2; i++) {
        set_root(open[i], 2);
        cr_expect_eq(ask("ip", ""), ZK_NO_AUTH, "%zu", i);
    }
}

Test(replica_administer,
     operator_credentials_of_another_member_grant_admin_rights)
{
    struct inspect_credentials who = {.scheme = SLICE_LITERAL("digest"),
                                      .auth = SLICE_LITERAL("super:test")};
    struct replica_input input = {
        .type = REPLICA_PEER_UP,
        .link = PEER_LINK_ELECTION,
        .operator_digest = SLICE_LITERAL("super:D/InIHSb7yEEbrWz8b9l71RjZJU=")};
    struct peers peers;

    peers_init(&peers, 1, 3, 0);
    peers_follow(&peers, 3);
    input.peer_id = 9; /* not a member of the ensemble */
    rig_step(&peers.rig, &input);
    cr_expect_eq(inspect_may_administer(peers.rig.replica, &who), ZK_NO_AUTH);
    input.peer_id = 2;
    rig_step(&peers.rig, &input);
    cr_expect_eq(inspect_may_administer(peers.rig.replica, &who), ZK_OK);
    input.operator_digest = (struct slice){0}; /* older releases send none */
    rig_step(&peers.rig, &input);
    cr_expect_eq(inspect_may_administer(peers.rig.replica, &who), ZK_NO_AUTH);
    peers_finish(&peers);
}

/* Returns the text of a page, starting at its first entry. Stores the cursor of
 * the next page in `next`, which is empty for the last page. */
static const char *ask_page(const char *after, char next[256])
{
    struct client_request request = {.op = ZK_OP_SESSIONS};
    const char *text;
    size_t len, from;

    request.report.after = slice_from_text(after);
    buf_clear(&client->text);
    rig_ask(&rig, client, request);
    rig_pass(&rig, 20); /* the request may be deferred */
    text = buf_text(&client->text);
    len = from = client->text.len - 1; /* exclude the final newline */
    while (text[from - 1] != '\n') {
        from--;
    }
    (void)snprintf(next, 256, "%.*s", (int)(len - from), text + from);
    return strchr(text, '\n') + 1;
}

Test(replica_administer, session_list_is_paginated)
{
    struct test_client *others[6];
    char after[256], next[256] = "";
    size_t pages = 0;

    rig.config.administrators = SLICE_LITERAL("ip:127.0.0.1\n");
    rig.config.slice_units = 4; /* one session per page */
    serve();
    for (size_t i = 0; i < 6; i++) {
        others[i] = rig_connect(&rig);
    }
    do {
        char id[32];

        (void)snprintf(
            id, sizeof(id), "{\"session\":\"0x%llx\",",
            (unsigned long long)(pages == 0 ? client->session_id
                                            : others[pages - 1]->session_id));
        memcpy(after, next, sizeof(after));
        cr_assert_eq(strncmp(ask_page(after, next), id, strlen(id)), 0);
        pages++;
    } while (next[0] != '\0');
    cr_expect_eq(pages, 7);
}

Test(replica_administer, paging_from_a_session_that_no_longer_exists_fails)
{
    rig.config.administrators = SLICE_LITERAL("ip:127.0.0.1\n");
    serve();
    rig_ask(&rig, client,
            (struct client_request){.op = ZK_OP_SESSIONS,
                                    .report.after = SLICE_LITERAL("g,0x77")});
    rig_expect(client, "1 sessions z1 -7\n");
}

Test(replica_administer, only_administrators_can_close_another_session)
{
    struct client_request end = {.op = ZK_OP_END_SESSION};
    struct test_client *other;

    serve();
    other = rig_connect(&rig);
    rig_ask(&rig, other, request_create("/held", "", ZK_EPHEMERAL));
    buf_clear(&other->text);
    end.session.session_id = other->session_id;
    rig_ask(&rig, client, end);
    rig_expect(client, "1 endSession z3 -102\n");
    rig_ask(&rig, client, request_auth("digest", "super:secret"));
    rig_ask(&rig, client, end);
    rig_expect(client, "-4 auth z0\n2 endSession z4\n");
    cr_expect(other->closed);
    rig_ask(&rig, client, request_watch(ZK_OP_EXISTS, "/held", false));
    rig_ask(&rig, client, end);
    rig_expect(client, "3 exists z4 -101\n4 endSession z4 -101\n");
}

static void propose_sessions(struct peers *peers)
{
    for (uint64_t request = 101; request < 150; request++) {
        struct peer_msg msg = {.type = PEER_OPEN_SESSION};

        msg.open_session.origin_request = request;
        msg.open_session.timeout_ms = 10000;
        peers_say(peers, 1, &msg);
        rig_settle(&peers->rig);
    }
}

/* Commits several sessions of a learner's clients. Returns the ID of the last
 * session, whose creation the leader has not applied yet. */
static uint64_t commit_unapplied_session(struct peers *peers)
{
    const struct replica *r = peers->rig.replica;
    struct arena *arena = arena_create(1024);
    struct txn txn;

    propose_sessions(peers);
    cr_assert_eq(
        txn_decode(blob_bytes(peers->payloads[PEER_PROPOSE]), arena, &txn), 0);
    arena_destroy(arena);
    peers_say(peers, 1,
              &(struct peer_msg){.type = PEER_ACK,
                                 .zxid = zab_last_logged_zxid(r->zab)});
    cr_assert_eq(r->route.zxid, zab_last_logged_zxid(r->zab));
    cr_assert_null(session_find(r->sessions, txn.session_id));
    return txn.session_id;
}

static void end_unapplied_session(bool forwarded)
{
    static struct peers peers;
    struct client_request request = {.op = ZK_OP_END_SESSION};
    uint64_t remote;

    peers_init(&peers, 3, 3, 0);
    peers.rig.config.slice_units = 4;
    peers.rig.config.operator_password = slice_from_text("super:secret");
    peers.rig.config.administrators = slice_from_text("ip:10.0.0.1\n");
    peers_lead(&peers);
    client = rig_connect(&peers.rig);
    rig_ask(&peers.rig, client, request_auth("digest", "super:secret"));
    remote = peers_session(&peers, 1, 100);
    peers_by_hand(&peers);
    request.session.session_id = commit_unapplied_session(&peers);
    if (forwarded) {
        peers_request(&peers, 1, remote, 100, 200, request);
    } else {
        rig_ask(&peers.rig, client, request);
    }
    peers_settle(&peers);
    rig_expect_log(&peers.rig, "session_ended");
    cr_expect_null(
        session_find(peers.rig.replica->sessions, request.session.session_id));
    peers_finish(&peers);
}

Test(replica_administer,
     committed_but_unapplied_session_can_be_closed_on_the_leader)
{
    end_unapplied_session(false);
}

Test(replica_administer,
     committed_but_unapplied_session_can_be_closed_through_a_learner)
{
    end_unapplied_session(true);
}

/* Forwards endSession for a session that never exists while the leader has a
 * backlog. Returns true if the request waited for the whole backlog. */
static bool unknown_session_waits(const char *administrators, int32_t code)
{
    static struct peers peers;
    const struct client_request request = {.op = ZK_OP_END_SESSION,
                                           .session = {0x78}};
    const struct replica *r;
    uint64_t remote, last;
    bool waited;

    peers_init(&peers, 3, 3, 0);
    peers.rig.config.slice_units = 4;
    peers.rig.config.administrators = slice_from_text(administrators);
    peers_lead(&peers);
    r = peers.rig.replica;
    remote = peers_session(&peers, 1, 100);
    peers_by_hand(&peers);
    last = commit_unapplied_session(&peers);
    peers_request(&peers, 1, remote, 100, 200, request);
    while (r->learners.forwarders[1]->requests.count > 0) {
        cr_assert(replica_has_work(r));
        rig_step(&peers.rig, &(struct replica_input){.type = REPLICA_CONTINUE});
    }
    waited = session_find(r->sessions, last) != NULL;
    peers_settle(&peers);
    cr_expect_eq(peers.last[PEER_REFUSED].refused.code, code);
    peers_finish(&peers);
    return waited;
}

Test(replica_administer,
     closing_an_unknown_session_waits_for_commits_only_for_an_admin)
{
    cr_expect(unknown_session_waits("ip:10.0.0.1\n", ZK_NO_NODE));
    cr_expect_not(unknown_session_waits("ip:10.0.0.2\n", ZK_NO_AUTH));
}

/* Forwards a request for a session that never exists, and then commits further
 * transactions. The request must wait only for the earlier transactions. */
static void check_wait_is_bounded(bool resume)
{
    static struct peers peers;
    const struct replica *r;
    uint64_t remote;
    zxid_t last;

    peers_init(&peers, 3, 3, 0);
    peers.rig.config.slice_units = 4;
    peers.rig.config.administrators = slice_from_text("ip:10.0.0.1\n");
    peers_lead(&peers);
    r = peers.rig.replica;
    remote = peers_session(&peers, 1, 100);
    peers_by_hand(&peers);
    propose_sessions(&peers);
    last = zab_last_logged_zxid(r->zab);
    peers_say(&peers, 1,
              &(struct peer_msg){.type = PEER_ACK, .zxid = last - 20});
    if (resume) {
        peers_say(&peers, 1,
                  &(struct peer_msg){.type = PEER_REVALIDATE,
                                     .revalidate = {.origin_request = 200,
                                                    .session_id = 0x78}});
    } else {
        peers_request(&peers, 1, remote, 100, 200,
                      (struct client_request){.op = ZK_OP_END_SESSION,
                                              .session = {0x78}});
    }
    peers_say(&peers, 1, &(struct peer_msg){.type = PEER_ACK, .zxid = last});
    cr_assert_eq(r->route.zxid, last);
    cr_assert_eq(r->learners.forwarders[1]->requests.count, 1);
    while (r->learners.forwarders[1]->requests.count > 0) {
        cr_assert(replica_has_work(r));
        rig_step(&peers.rig, &(struct replica_input){.type = REPLICA_CONTINUE});
    }
    cr_expect_geq(r->zxid_delivered, last - 20);
    cr_expect_lt(r->zxid_delivered, last);
    peers_settle(&peers);
    if (resume) {
        const struct peer_msg *reply = &peers.last[PEER_REVALIDATE_REPLY];

        cr_expect_eq(reply->revalidate_reply.origin_request, 200);
        cr_expect_not(reply->revalidate_reply.ok);
    } else {
        cr_expect_eq(peers.last[PEER_REFUSED].refused.code, ZK_NO_NODE);
    }
    peers_finish(&peers);
}

Test(replica_administer,
     closing_an_unknown_session_does_not_wait_for_later_commits)
{
    check_wait_is_bounded(false);
}

Test(replica_administer,
     resuming_an_unknown_session_does_not_wait_for_later_commits)
{
    check_wait_is_bounded(true);
}
