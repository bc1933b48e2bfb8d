/* Tests of membership changes while the links between servers are running. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "peer_rig.h"

#define UP REPLICA_PEER_UP
#define DOWN REPLICA_PEER_DOWN

static struct rig rig;

static void set_up(void)
{
    rig_init(&rig);
}

static void tear_down(void)
{
    rig_finish(&rig);
}

TestSuite(peer_table, .init = set_up, .fini = tear_down, .timeout = 60);

/* Starts a server whose configuration lists the first `count` servers. */
static struct loop *serve(uint64_t id, size_t count)
{
    struct loop *loop = rig_server(&rig, id);

    loop->has_cluster = true;
    loop->cluster = 7;
    loop->membership.servers_count = count;
    rig_serve(&rig, id);
    return loop;
}

/* Sets the membership to the servers from `first` to `last`. */
static void name(struct loop *loop, uint64_t first, uint64_t last)
{
    struct net_peer_member members[RIG_SERVERS];
    size_t count = 0;

    for (uint64_t id = first; id <= last; id++) {
        members[count++] = (struct net_peer_member){.id = id,
                                                    .slot = (size_t)id + 3,
                                                    .line = &rig.lines[id - 1],
                                                    .named = true};
    }
    net_peer_set_members(loop->net, members, count);
}

Test(peer_table, added_server_is_connected_and_receives_messages)
{
    struct peer_msg msg = {.type = PEER_VOTE, .vote.state = PEER_LOOKING};
    struct loop *two = serve(2, 2), *three = serve(3, 3);

    name(three, 2, 3);
    name(two, 2, 3);
    RIG_UNTIL(&rig, rig_told(three, UP, PEER_LINK_ELECTION, 2) == 1);
    net_peer_send(three->net, PEER_LINK_ELECTION, UINT64_C(1) << 5, &msg);
    net_peer_flush(three->net);
    RIG_UNTIL(&rig,
              rig_told(two, REPLICA_PEER_MESSAGE, PEER_LINK_ELECTION, 3) == 1);
}

Test(peer_table, removed_server_is_not_reconnected)
{
    struct loop *two = serve(2, 3), *three = serve(3, 3);

    RIG_UNTIL(&rig, rig_told(three, UP, PEER_LINK_ELECTION, 2) == 1);
    name(three, 3, 3);
    (void)two;
    rig_stop(&rig, 2);
    RIG_UNTIL(&rig, rig_told(three, DOWN, PEER_LINK_ELECTION, 2) == 1);
    (void)serve(2, 2);
    rig_run(&rig, 300);
    cr_expect_eq(rig_told(three, UP, PEER_LINK_ELECTION, 2), 1);
}

/* Server 2 would normally open the link, but it has the wrong address for
 * server 1. */
Test(peer_table, either_server_can_open_a_missing_election_link)
{
    struct loop *one = serve(1, 2), *two;
    uint16_t right = rig.lines[0].election_port;

    name(one, 1, 2);
    rig.lines[0].election_port = rig.lines[2].election_port; /* nobody */
    two = serve(2, 2);
    name(two, 1, 2);
    RIG_UNTIL(&rig, rig_told(two, UP, PEER_LINK_ELECTION, 1) == 1);
    RIG_UNTIL(&rig, rig_told(one, UP, PEER_LINK_ELECTION, 2) == 1);
    rig.lines[0].election_port = right;
}

Test(peer_table, server_is_connected_at_its_changed_address)
{
    struct loop *three = serve(3, 3);
    uint16_t right = rig.lines[0].election_port;

    rig.lines[0].election_port = rig.lines[1].election_port; /* nobody */
    name(three, 1, 3);
    rig_run(&rig, 200);
    rig.lines[0].election_port = right;
    (void)serve(1, 3);
    name(three, 1, 3);
    RIG_UNTIL(&rig, rig_told(three, UP, PEER_LINK_ELECTION, 1) == 1);
}

/* Returns a connected socket, or -1 if nothing listens on the port yet. */
static int try_connect(uint16_t port)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons(port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    if (connect(fd, (struct sockaddr *)&at, sizeof(at)) != 0) {
        (void)close(fd);
        return -1;
    }
    cr_assert_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    return fd;
}

Test(peer_table, server_listens_on_its_new_port_after_a_change)
{
    struct loop *one = serve(1, 3);
    struct hello hello = raw_hello(HELLO_ELECTION, 3, 1);
    char why[129];
    int fd;

    rig.lines[0].election_port = rig.lines[1].election_port;
    name(one, 1, 3);
    RIG_UNTIL(&rig, (fd = try_connect(rig.lines[0].election_port)) >= 0);
    raw_say(&rig, fd, &hello);
    cr_expect(raw_hear(&rig, fd, &hello, why));
    RIG_UNTIL(&rig, rig_told(one, UP, PEER_LINK_ELECTION, 3) == 1);
}

/* A non-member may know a later configuration. In this test, the replica
 * assigns it no slot, as if all slots were in use. */
Test(peer_table, non_member_is_accepted_only_with_a_matching_cluster_id)
{
    struct loop *one = serve(1, 2);
    struct hello hello = raw_hello(HELLO_QUORUM, 77, 1);
    char why[129];
    int fd = raw_connect(&rig, rig.quorum_ports[0]);

    hello.has_cluster = false;
    raw_say(&rig, fd, &hello);
    cr_assert(raw_hear(&rig, fd, &hello, why));
    cr_expect_str_eq(why,
                     "the connecting server is not a member of the ensemble");
    hello = raw_hello(HELLO_QUORUM, 77, 1);
    hello.has_cluster = true;
    memset(hello.cluster_id, 7, sizeof(hello.cluster_id));
    fd = raw_connect(&rig, rig.quorum_ports[0]);
    raw_say(&rig, fd, &hello);
    cr_assert(raw_hear(&rig, fd, &hello, why));
    cr_expect_str_eq(why, "");
    RIG_UNTIL(&rig, rig_told(one, UP, PEER_LINK_LEARNER, 77) == 1);
    RIG_UNTIL(&rig, rig_told(one, DOWN, PEER_LINK_LEARNER, 77) == 1);
}
