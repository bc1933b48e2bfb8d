/* quorumSecretFile: who proves it gets a link, and nobody else. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/log.h"
#include "peer_rig.h"

#define FIRST "the first of all secrets\n"
#define SECOND "and the one that came after\n"

static struct rig rig;
static char files[RIG_SERVERS][32]; /* of server 1, 2, 3 */
static char said[65536];            /* by the log */
static size_t said_len;

static void keep_line(void *arg, struct slice line)
{
    (void)arg;
    cr_assert_lt(said_len + line.len, sizeof(said));
    memcpy(said + said_len, line.ptr, line.len);
    said_len += line.len;
    said[said_len] = '\0';
}

static bool was_said(const char *text)
{
    return strstr(said, text) != NULL;
}

/* As an editor does: another file takes the old one's place. */
static void write_secrets(unsigned id, const char *text)
{
    char fresh[64];
    FILE *out;

    (void)snprintf(fresh, sizeof(fresh), "%s.new", files[id - 1]);
    out = fopen(fresh, "w");
    cr_assert_not_null(out);
    cr_assert_geq(fputs(text, out), 0);
    cr_assert_eq(fclose(out), 0);
    cr_assert_eq(rename(fresh, files[id - 1]), 0);
}

static void set_up(void)
{
    said_len = 0;
    log_set_sink(keep_line, NULL);
    rig_init(&rig);
    for (int i = 0; i < RIG_SERVERS; i++) {
        (void)strcpy(files[i], "/tmp/corral-secret-XXXXXX");
        (void)close(mkstemp(files[i]));
    }
}

static void tear_down(void)
{
    rig_finish(&rig);
    log_set_sink(NULL, NULL);
    for (int i = 0; i < RIG_SERVERS; i++) {
        (void)unlink(files[i]);
    }
}

TestSuite(peer_secret, .init = set_up, .fini = tear_down, .timeout = 120);

/* secrets NULL: it has no quorumSecretFile. */
static struct loop *serve(unsigned id, const char *secrets, bool required)
{
    struct loop *loop = rig_server(&rig, id);

    if (secrets != NULL) {
        write_secrets(id, secrets);
        loop->config.quorum_secret_file = files[id - 1];
    }
    loop->config.quorum_secret_required = required;
    rig_serve(&rig, id);
    return loop;
}

static size_t ups(const struct loop *loop, enum peer_link link, uint64_t id)
{
    return rig_told(loop, REPLICA_PEER_UP, link, id);
}

/* ---- servers among themselves ---- */

Test(peer_secret, who_has_it_gets_both_links)
{
    struct loop *one = serve(1, FIRST, true), *two = serve(2, FIRST, true);

    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 1);
    net_peer_connect(one->net, 1 << 1, NULL);
    RIG_UNTIL(&rig, ups(one, PEER_LINK_LEADER, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_LEARNER, 1) == 1);
    RIG_UNTIL(&rig, was_said("link=leader id=2 version=7 secret=yes"));
    cr_assert_not(was_said("secret=no"));
    cr_assert_not(was_said("the first of"));
}

static void never_meet(const char *of_one, const char *of_two, const char *why)
{
    struct loop *one = serve(1, of_one, true), *two = serve(2, of_two, true);

    RIG_UNTIL(&rig, was_said(why));
    RIG_UNTIL(&rig, was_said("the peer refused the connection"));
    rig_run(&rig, 300);
    cr_assert_eq(one->told_count, 0);
    cr_assert_eq(two->told_count, 0);
}

Test(peer_secret, who_has_another_gets_none)
{
    never_meet(
        FIRST, SECOND,
        "the servers use different shared secrets (check quorumSecretFile)");
}

Test(peer_secret, who_has_none_gets_none)
{
    never_meet(FIRST, NULL,
               "only one of the two servers uses a shared secret (check "
               "quorumSecretFile)");
}

Test(peer_secret, who_is_asked_and_has_none_gets_none)
{
    struct loop *two = serve(2, FIRST, true);

    (void)serve(1, NULL, true);
    RIG_UNTIL(&rig, was_said("only one of the two servers uses a shared secret "
                             "(check quorumSecretFile)"));
    rig_run(&rig, 300);
    cr_assert_eq(ups(two, PEER_LINK_ELECTION, 1), 0);
}

/* The way to switch it on: first all prove it, then all demand it. */
Test(peer_secret, those_without_it_are_accepted_until_it_is_required)
{
    struct loop *one = serve(1, NULL, true), *two = serve(2, FIRST, false);
    struct loop *three = serve(3, SECOND, false);

    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 3) == 1);
    RIG_UNTIL(&rig, ups(three, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, was_said("id=1 version=7 secret=no"));
    RIG_UNTIL(&rig, was_said("id=3 version=7 secret=no"));
    rig_stop(&rig, 1);
    one = serve(1, FIRST, true);
    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, was_said("id=1 version=7 secret=yes"));
}

/* Nobody restarts: each server's file is changed twice, at its own time. */
Test(peer_secret, the_next_one_comes_while_links_come_and_go)
{
    struct loop *one = serve(1, FIRST, true), *two = serve(2, FIRST, true);
    size_t links = 1;

    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == links);
    for (int step = 0; step < 4; step++) {
        static const char *const texts[] = {FIRST SECOND, SECOND};
        size_t read_before = said_len;

        write_secrets(step % 2 == 0 ? 1 : 2, texts[step / 2]);
        RIG_UNTIL(&rig, strstr(said + read_before,
                               "event=quorum_secret_read") != NULL);
        net_peer_drop(one->net, PEER_LINK_ELECTION, 1 << 1, "test");
        links++;
        RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == links);
        RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == links);
    }
    cr_assert_not(was_said("peer_refused"));
    write_secrets(1, "short\n");
    RIG_UNTIL(&rig, was_said("a secret must have at least 16 characters"));
    net_peer_drop(one->net, PEER_LINK_ELECTION, 1 << 1, "test");
    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == links + 1);
}

/* ---- strangers, by hand ---- */

/* What docs/internals/peer-protocol.md says is proven. */
static void prove(const char *secret, bool by_dialler, enum hello_link link,
                  uint64_t dialler, uint64_t acceptor,
                  const uint8_t nonces[2][HELLO_NONCE_SIZE],
                  uint8_t proof[HELLO_PROOF_SIZE])
{
    uint8_t text[16 + 4 + 4 + 8 + 8 + 2 * HELLO_NONCE_SIZE + 32] =
        "corral hello 1";

    text[19] = by_dialler ? 1 : 0;
    text[23] = (uint8_t)link;
    bytes_store64(text + 24, dialler);
    bytes_store64(text + 32, acceptor);
    memcpy(text + 40, nonces, (size_t)2 * HELLO_NONCE_SIZE);
    cr_assert_not_null(HMAC(EVP_sha256(), secret, (int)strcspn(secret, "\n"),
                            text, sizeof(text), proof, NULL));
}

/* Dials server 2 as server 3. Gives the first of two nonces, gets the other. */
static int begin(uint8_t nonces[2][HELLO_NONCE_SIZE])
{
    struct hello hello = raw_hello(HELLO_QUORUM, 3, 2);
    int fd = raw_connect(&rig, rig.quorum_ports[1]);
    uint8_t frame[4 + HELLO_SIZE_MAX];
    struct arena *arena = arena_create(1024);
    uint32_t len;

    memset(nonces[0], 5, HELLO_NONCE_SIZE);
    hello.nonce = slice_make(nonces[0], HELLO_NONCE_SIZE);
    raw_say(&rig, fd, &hello);
    cr_assert_eq(raw_read(&rig, fd, frame, 4), 4);
    len = bytes_load32(frame);
    cr_assert_eq(raw_read(&rig, fd, frame + 4, len), len);
    cr_assert_eq(hello_decode(slice_make(frame + 4, len), arena, &hello), 0);
    cr_assert(slice_is_absent(hello.refused));
    cr_assert(slice_is_absent(hello.proofs), "strangers get none to work on");
    cr_assert_eq(hello.nonce.len, HELLO_NONCE_SIZE);
    memcpy(nonces[1], hello.nonce.ptr, HELLO_NONCE_SIZE);
    arena_destroy(arena);
    return fd;
}

/* Ends what begin() began; text: why it was refused, or "". */
static void finish(int fd, const uint8_t proof[HELLO_PROOF_SIZE],
                   char text[129])
{
    struct hello hello = raw_hello(HELLO_QUORUM, 3, 2);

    hello.proofs = slice_make(proof, HELLO_PROOF_SIZE);
    raw_say(&rig, fd, &hello);
    cr_assert(raw_hear(&rig, fd, &hello, text));
    (void)close(fd);
}

Test(peer_secret, a_recorded_proof_is_worth_nothing)
{
    struct loop *two = serve(2, FIRST, true);
    uint8_t nonces[2][HELLO_NONCE_SIZE], proof[HELLO_PROOF_SIZE];
    char text[129];
    int fd = begin(nonces);

    prove(FIRST, true, HELLO_QUORUM, 3, 2, nonces, proof);
    finish(fd, proof, text);
    cr_assert_str_eq(text, "");
    RIG_UNTIL(&rig, ups(two, PEER_LINK_LEARNER, 3) == 1);
    finish(begin(nonces), proof, text);
    cr_assert_str_eq(
        text,
        "the servers use different shared secrets (check quorumSecretFile)");
    /* Nor one for the other kind of link, or another server. */
    fd = begin(nonces);
    prove(FIRST, true, HELLO_ELECTION, 3, 2, nonces, proof);
    finish(fd, proof, text);
    cr_assert_str_eq(
        text,
        "the servers use different shared secrets (check quorumSecretFile)");
    fd = begin(nonces);
    prove(FIRST, true, HELLO_QUORUM, 3, 1, nonces, proof);
    finish(fd, proof, text);
    cr_assert_str_eq(
        text,
        "the servers use different shared secrets (check quorumSecretFile)");
    cr_assert_eq(ups(two, PEER_LINK_LEARNER, 3), 1);
}

Test(peer_secret, one_who_changes_its_name_is_refused)
{
    uint8_t nonces[2][HELLO_NONCE_SIZE], proof[HELLO_PROOF_SIZE];
    struct hello hello = raw_hello(HELLO_QUORUM, 1, 2);
    char text[129];
    int fd;

    (void)serve(2, FIRST, true);
    fd = begin(nonces);
    prove(FIRST, true, HELLO_QUORUM, 1, 2, nonces, proof);
    hello.proofs = slice_make(proof, sizeof(proof));
    raw_say(&rig, fd, &hello);
    cr_assert(raw_hear(&rig, fd, &hello, text));
    cr_assert_str_eq(
        text,
        "the connecting server changed its server ID during the handshake");
    (void)close(fd);
}

/* Somebody at a member's address sends our own proof back to us. */
Test(peer_secret, our_own_proof_is_nobody_elses)
{
    struct loop *two = serve(2, FIRST, true);
    int listener = raw_listen(rig.quorum_ports[2]), fd;
    uint8_t frame[4 + HELLO_SIZE_MAX], nonce[HELLO_NONCE_SIZE] = {1};
    struct hello hello, ours = raw_hello(HELLO_QUORUM, 3, 2);
    struct arena *arena = arena_create(1024);

    net_peer_connect(two->net, 1 << 2, NULL);
    fd = raw_accept(&rig, listener);
    for (int i = 0; i < 2; i++) {
        uint32_t len;

        cr_assert_eq(raw_read(&rig, fd, frame, 4), 4);
        len = bytes_load32(frame);
        cr_assert_eq(raw_read(&rig, fd, frame + 4, len), len);
        cr_assert_eq(hello_decode(slice_make(frame + 4, len), arena, &hello),
                     0);
        ours.nonce = i == 0 ? slice_make(nonce, sizeof(nonce)) : hello.nonce;
        ours.proofs = hello.proofs;
        raw_say(&rig, fd, &ours);
    }
    cr_assert_eq(ours.proofs.len, HELLO_PROOF_SIZE);
    RIG_UNTIL(&rig, rig_told(two, REPLICA_PEER_DOWN, PEER_LINK_LEADER, 3) == 1);
    cr_assert(was_said(
        "the servers use different shared secrets (check quorumSecretFile)"));
    cr_assert_eq(two->told_count, 1);
    arena_destroy(arena);
    (void)close(fd);
    (void)close(listener);
}
