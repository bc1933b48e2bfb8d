/* Tests that only servers with the secret from quorumSecretFile get a link. */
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
static char files[RIG_SERVERS][32]; /* for servers 1 to 3 */
static char said[65536];            /* the log output */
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

/* Replaces the secrets file with a new file, as an editor does. */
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

/* Starts a server. If `secrets` is NULL, the server has no quorumSecretFile. */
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

/* ---- real servers ---- */

Test(peer_secret, servers_with_the_same_secret_open_election_and_quorum_links)
{
    struct loop *one = serve(1, FIRST, true), *two = serve(2, FIRST, true);

    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 1);
    net_peer_connect(one->net, 1 << 1, NULL);
    RIG_UNTIL(&rig, ups(one, PEER_LINK_LEADER, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_LEARNER, 1) == 1);
    RIG_UNTIL(&rig, was_said("link=leader id=2 version=8 secret=yes"));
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

Test(peer_secret, servers_with_different_secrets_cannot_connect)
{
    never_meet(
        FIRST, SECOND,
        "the servers use different shared secrets (check quorumSecretFile)");
}

Test(peer_secret, incoming_peer_without_a_secret_is_refused)
{
    never_meet(FIRST, NULL,
               "only one of the two servers uses a shared secret (check "
               "quorumSecretFile)");
}

Test(peer_secret, outgoing_link_to_a_peer_without_a_secret_fails)
{
    struct loop *two = serve(2, FIRST, true);

    (void)serve(1, NULL, true);
    RIG_UNTIL(&rig, was_said("only one of the two servers uses a shared secret "
                             "(check quorumSecretFile)"));
    rig_run(&rig, 300);
    cr_assert_eq(ups(two, PEER_LINK_ELECTION, 1), 0);
}

/* To enable the secret, first give it to all servers, and then require it. */
Test(peer_secret, peers_without_the_secret_are_accepted_while_it_is_optional)
{
    struct loop *one = serve(1, NULL, true), *two = serve(2, FIRST, false);
    struct loop *three = serve(3, SECOND, false);

    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 3) == 1);
    RIG_UNTIL(&rig, ups(three, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, was_said("id=1 version=8 secret=no"));
    RIG_UNTIL(&rig, was_said("id=3 version=8 secret=no"));
    rig_stop(&rig, 1);
    one = serve(1, FIRST, true);
    RIG_UNTIL(&rig, ups(one, PEER_LINK_ELECTION, 2) == 1);
    RIG_UNTIL(&rig, was_said("id=1 version=8 secret=yes"));
}

Test(peer_secret, secret_is_required_once_all_servers_have_proved_it)
{
    struct loop *two = serve(2, FIRST SECOND, false);

    two->config.quorum_secret_auto_require = true;
    (void)serve(1, FIRST, false);
    (void)serve(3, SECOND, false);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 1) == 1);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 3) == 1);
    cr_assert_not(net_peer_secret_is_shared(two->net));
    rig_stop(&rig, 3);
    (void)serve(3, NULL, false);
    RIG_UNTIL(&rig, ups(two, PEER_LINK_ELECTION, 3) == 2);
    cr_assert_not(was_said("event=quorum_secret_required"));
    rig_stop(&rig, 3);
    (void)serve(3, FIRST, false);
    RIG_UNTIL(&rig, was_said("event=quorum_secret_required"));
    cr_assert(net_peer_secret_is_shared(two->net));
    write_secrets(2, SECOND FIRST);
    RIG_UNTIL(&rig, !net_peer_secret_is_shared(two->net));
    rig_stop(&rig, 3);
    (void)serve(3, NULL, false);
    RIG_UNTIL(&rig, was_said("only one of the two servers uses a shared"));
    cr_assert_eq(ups(two, PEER_LINK_ELECTION, 3), 3);
}

/* Each server's file is changed twice, at different times and without a
 * restart. */
Test(peer_secret, secret_can_be_rotated_without_a_restart)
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

/* ---- unauthorized peers on raw sockets ---- */

/* Computes the proof that docs/internals/peer-protocol.md specifies. */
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

/* Connects to server 2 as server 3. Sends nonces[0] and receives nonces[1]. */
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

/* Completes the handshake that begin() started. Sets `text` to the reason for
 * the refusal, or to "". */
static void finish(int fd, const uint8_t proof[HELLO_PROOF_SIZE],
                   char text[129])
{
    struct hello hello = raw_hello(HELLO_QUORUM, 3, 2);

    hello.proofs = slice_make(proof, HELLO_PROOF_SIZE);
    raw_say(&rig, fd, &hello);
    cr_assert(raw_hear(&rig, fd, &hello, text));
    (void)close(fd);
}

Test(peer_secret, replayed_authentication_proof_is_refused)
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
    /* A proof for the other kind of link or for another server also fails. */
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

Test(peer_secret, peer_that_changes_its_id_during_the_handshake_is_refused)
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

/* An impostor at a member's address sends the server's own proof back to it. */
Test(peer_secret, reflected_authentication_proof_is_refused)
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
