/* The options of each command, and an example. */
#include "tools/corral/help.h"

#include <stddef.h>
#include <string.h>

#define DATA_OPTIONS                                                       \
    "  -f, --file FILE      the data are the file's (-: standard input)\n" \
    "      --hex, --base64  the data are written so\n"
#define VERSION_OPTION \
    "  -v, --version N      only if the node still has this version\n"
#define STAT_OPTION "  -s, --stat           prints the stat, too\n"
#define WATCH_OPTION "  -w, --watch          then waits for a change\n"
#define DELAY_OPTION                                                        \
    "      --release-delay TIME\n"                                          \
    "                       if corral is killed, its session ends so much " \
    "later\n"
#define HOLD_OPTIONS                                                           \
    "      --wait TIME      gives up after this time (status 121); 0: tries "  \
    "once\n"                                                                   \
    "      --layout LAYOUT  kazoo (the default) or curator: whose locks it "   \
    "excludes\n"                                                               \
    "      --data DATA      shown by 'corral line', in place of who runs it\n" \
    "      --revocable      'corral revoke' ends the command\n" DELAY_OPTION
#define MEMBER_OPTIONS \
    "      --wait TIME      gives up after this time; without it, never\n"
#define CONDITIONS                                                         \
    "      --name GLOB      the last part of the path matches: 'job-*'\n"  \
    "      --text TEXT      the data contain it\n"                         \
    "      --kind KIND,...  persistent, ephemeral, container, ttl; "       \
    "sequential\n"                                                         \
    "      --owner SESSION  ephemeral nodes of this session\n"             \
    "      --larger SIZE, --smaller SIZE\n"                                \
    "                       the data have at least, at most: 1000, 100k, " \
    "1M\n"                                                                 \
    "      --children N     it has at least N\n"                           \
    "      --older TIME, --newer TIME\n"                                   \
    "                       created longer ago, or since then\n"           \
    "      --unchanged TIME, --changed-within TIME\n"                      \
    "                       the same of the last change of the data\n"
#define AT_OPTION                                                            \
    "      --at TIME|ZXID   as it was then: 10m, 14:30, 2026-01-31T14:30Z, " \
    "0x...\n"
#define PLAN_OPTIONS                               \
    "  -y, --yes            does not ask\n"        \
    "      --dry-run        only shows the plan\n" \
    "  -p, --patch          shows the differences of the data, too\n"
#define AS_OPERATOR "--auth-file /var/lib/corral/operator.auth "
#define FENCE_ACL                                    \
    "ACL: scheme:id:perms of the letters cdrwa, as " \
    "digest:USER:PASSWORD:cdrwa,\n"                  \
    "sasl:USER:cdrwa, x509:CN=NAME:cdrwa, ip:10.0.1.0/24:r, world:anyone:r\n"
#define WEB_PAGES "alpha:8090,beta:8090,gamma:8090"

static const struct cli_details details[] = {
    {"create",
     "  -e, --ephemeral      deleted when the session ends: here at once, in "
     "the shell\n"
     "                       with the shell\n"
     "  -s, --sequential     adds a number to the name\n"
     "  -c, --container      deleted when its last child is gone\n"
     "  -t, --ttl TIME       deleted after this time without a change\n"
     "  -p, --parents        makes missing parents\n" DATA_OPTIONS
     "ACL: scheme:id:perms,... of the letters cdrwa, or open, read, creator\n",
     "create -p /app/color blue"},
    {"get",
     STAT_OPTION WATCH_OPTION
     "      --hex, --base64  prints the data so\n" AT_OPTION,
     "get -s /app/color"},
    {"set", VERSION_OPTION STAT_OPTION DATA_OPTIONS,
     "set -v 3 /app/color green"},
    {"delete", VERSION_OPTION, "delete /app/color"},
    {"exists", WATCH_OPTION, "exists /app/color"},
    {"stat", WATCH_OPTION AT_OPTION, "stat /app/color"},
    {"getacl", STAT_OPTION, "getacl /app"},
    {"setacl",
     "  -v, --version N      only if the ACL still has this version\n"
     "  -R, --recursive      of all nodes below, too\n" STAT_OPTION
     "ACL: scheme:id:perms,... of the letters cdrwa, or open, read, creator\n",
     "--auth digest:bob:secret setacl -R /app creator"},
    {"deleteall", "", "deleteall /app"},
    {"ls",
     "  -R, --recursive      the paths of all nodes below\n" STAT_OPTION
         WATCH_OPTION AT_OPTION,
     "ls /app"},
    {"tree", AT_OPTION, "tree /app"},
    {"count", "", "count /app"},
    {"ephemerals", "", "ephemerals /workers"},
    {"sync", "", "sync"},
    {"find",
     CONDITIONS
     "  -l, --long           with size, children, kind, last change, "
     "owner\n"
     "  -0, --null           each path ends with a NUL: for xargs "
     "-0\n"
     "  -n, --lines N        at most N\n",
     "find /app --name 'job-*' --larger 100k"},
    {"du",
     CONDITIONS "  -d, --depth N        N levels of subtrees\n"
                "  -n, --lines N        the N that take most\n"
                "      --nodes          single nodes, not subtrees\n",
     "du /app"},
    {"watch",
     "  -R, --recursive      also of all nodes below\n"
     "  -n, --count EVENTS   ends after as many changes\n",
     "watch -R /app"},
    {"follow",
     "      --from PLACE     the id that an earlier run ended with, a zxid, a "
     "time,\n"
     "                       start, or now (the default)\n"
     "      --state          first prints all nodes as they were there\n"
     "      --once           ends when it has caught up\n"
     "  -n, --count CHANGES  ends after as many, with their last transaction\n",
     "follow --from 10m /app"},
    {"multi", "", "multi changes.txt"},
    {"export", "      --no-acl         leaves ACLs out\n" AT_OPTION,
     "export /app app.jsonl"},
    {"import",
     "      --to PATH        there, not where the nodes were\n"
     "      --skip-existing  leaves nodes that exist as they are\n"
     "      --overwrite      sets their data and ACLs\n"
     "      --no-acl         new nodes are open to all\n"
     "      --keep-numbers   continues the numbers of sequential nodes, "
     "however long it\n"
     "                       takes\n"
     "      --renumber       gives sequential nodes new numbers, from 0\n",
     "import --to /copy app.jsonl"},
    {"backup",
     "      --rate MB        reads so much a second (20); 0: no limit\n",
     AS_OPERATOR "backup corral.backup"},
    {"backup verify", "", "backup verify corral.backup"},
    {"backup export", "      --no-acl         leaves ACLs out\n",
     "backup export corral.backup /app | corral import --skip-existing"},
    {"restore",
     "  -y, --yes            does not ask\n"
     "      --at TIME|ZXID   as it was then: 2026-01-31T12:00:00Z, or 0x...\n"
     "      --archive DIR    the servers' archiveDir, for --at\n"
     "      --min-zxid ZXID  makes new zxids and fencing tokens exceed ZXID\n",
     AS_OPERATOR "restore corral.backup"},
    {"log",
     "  -R, --recursive      also of all nodes below; without a PATH of all "
     "nodes\n"
     "  -p, --patch          with the differences of data and ACLs\n"
     "  -n, --lines N        at most N changes (50 at a terminal); 0: all\n"
     "      --since TIME|ZXID\n"
     "                       only later ones: 2h, 14:30, 2026-01-31T14:30Z, "
     "0x...\n"
     "      --at TIME|ZXID   only those up to then\n"
     "      --user NAME      only those of this user (for administrators)\n"
     "      --deleted        only deletions of nodes that are missing\n"
     "      --forget         erases the old values of PATH on all servers, for "
     "good\n"
     "Only administrators see who made a change.\n",
     AS_OPERATOR "log -R --deleted /app"},
    {"diff",
     "      --at TIME|ZXID   the earlier moment: 10m, 14:30, "
     "2026-01-31T14:30Z, 0x...\n"
     "      --to TIME|ZXID   the later one (now)\n",
     "diff --at 1h /app"},
    {"undo",
     PLAN_OPTIONS
     "With a PATH: only what the transaction did at and below it.\n",
     "undo 0x100000017"},
    {"revert",
     AT_OPTION
     "  -R, --recursive      all nodes below, too: newer ones are deleted\n"
     "      --deleted        only creates missing nodes, at and below PATH; "
     "without\n"
     "                       --at those of its last deletion\n" PLAN_OPTIONS,
     "revert --deleted /app"},
    {"lock",
     "  -r, --read           shares it with other readers\n"
     "  -w, --write          excludes readers and writers\n" HOLD_OPTIONS,
     "lock /locks/deploy -- ./deploy.sh"},
    {"semaphore",
     "  -n, --leases LEASES  how many may hold it at a time\n" HOLD_OPTIONS,
     "semaphore -n 3 /locks/build -- make"},
    {"elect", HOLD_OPTIONS, "elect /leader -- ./serve"},
    {"guard",
     "      --listen 127.0.0.1:PORT\n"
     "                       where the command reaches the servers; without "
     "it at a free\n"
     "                       port, which is in its CORRAL_SERVERS\n"
     "      --state FILE     remembers its sessions: the next start ends what "
     "is left\n"
     "      --user NAMES     others who may connect: kafka,www\n"
     "      --release-delay TIME\n"
     "                       waits before the sessions end\n"
     "With --tls..., --sasl... or --auth the command's connections get TLS and "
     "these\n"
     "logins on their way to the servers: it needs neither itself.\n",
     "guard -s alpha:2181,beta:2181 -- ./worker"},
    {"line", "", "line /locks/deploy"},
    {"revoke", "", "revoke /locks/deploy"},
    {"queue put",
     "      --priority N     0 to 999, smaller ones first (100)\n" DATA_OPTIONS,
     "queue put /jobs 'resize 17.png'"},
    {"queue take",
     "      --wait TIME      gives up after this time (status 121)\n"
     "      --repeat         goes on with the next item\n" DELAY_OPTION,
     "queue take --repeat /jobs -- ./worker"},
    {"queue count", "", "queue count /jobs"},
    {"barrier raise", "", "barrier raise /maintenance"},
    {"barrier lift", "", "barrier lift /maintenance"},
    {"barrier wait", "      --wait TIME      gives up after this time\n",
     "barrier wait /maintenance"},
    {"barrier enter", "      --wait TIME      gives up after this time\n",
     "barrier enter /start 3 -- ./step"},
    {"barrier leave", "      --wait TIME      gives up after this time\n",
     "barrier leave /start"},
    {"member join",
     "      --data DATA      shown by 'corral member list'\n" DELAY_OPTION,
     "member join --data 'port 8080' /workers alpha -- ./worker"},
    {"member list", "", "member list /workers"},
    {"member watch", "", "member watch /workers"},
    {"partition",
     "      --data DATA      shown by 'corral member list'\n" DELAY_OPTION,
     "partition /jobs/mail 8 -- ./worker"},
    {"counter", "      --layout LAYOUT  kazoo (the default) or curator\n",
     "counter /visits 1"},
    {"fence set",
     FENCE_ACL "Without an ACL the path's trial becomes its fence.\n",
     AS_OPERATOR "fence set /shop digest:shop:secret:cdrwa"},
    {"fence try", FENCE_ACL,
     AS_OPERATOR "fence try /shop ip:10.0.1.0/24:cdrwa"},
    {"fence list", "With a path: those above, at and below it.\n",
     AS_OPERATOR "fence list"},
    {"fence remove", "      --trial          only the trial\n",
     AS_OPERATOR "fence remove /shop"},
    {"quota set",
     "  -n, --count COUNT       more nodes cause a warning in the log\n"
     "  -b, --bytes BYTES       more bytes of data do the same\n"
     "  -N, --hard-count COUNT  more nodes are refused\n"
     "  -B, --hard-bytes BYTES  more bytes are refused\n"
     "BYTES: 1000, 100k, 50M. -1 takes a limit away.\n",
     "quota set /app -N 10000"},
    {"quota list", "", "quota list /app"},
    {"quota delete",
     "  -n, --count, -b, --bytes, -N, --hard-count, -B, --hard-bytes\n"
     "                       only these limits; without any, all\n",
     "quota delete /app"},
    {"status", "", "status -s alpha:2181"},
    {"sessions",
     "  -n, --lines COUNT    at most as many (20); 0: all\n"
     "      --address ADDRESS\n"
     "                       those from there\n"
     "      --who NAME       of this user\n"
     "      --ephemerals COUNT\n"
     "                       with at least as many\n"
     "      --sort COLUMN    by ephemerals (as it is), watches, age or idle\n"
     "      --by WHAT        counts them by address, who or server\n",
     "sessions --address 10.0.0.7"},
    {"session end", "", "session end 0x100000000000001"},
    {"top",
     "      --once           prints it once: a terminal shows it until "
     "Ctrl-C\n",
     AS_OPERATOR "top"},
    {"usage",
     "  -n, --lines COUNT    at most as many subtrees and identities (20); "
     "0: all\n"
     "      --sort COLUMN    by nodes (as it is), data, reads, writes, "
     "connections or\n"
     "                       watches\n",
     AS_OPERATOR "usage --sort writes /teams"},
    {"whoami", "", "--auth digest:bob:secret whoami"},
    {"config",
     "  -c                   only where clients connect\n" STAT_OPTION
         WATCH_OPTION,
     "config"},
    {"version", "", "version"},
    {"help", "", "help lock"},
    {"reconfig",
     "      --add SERVERS    adds them, or changes their addresses\n"
     "      --remove IDS     takes these out\n"
     "      --members SERVERS\n"
     "                       the whole new list\n"
     "  -f, --file FILE      has the whole new list\n"
     "  -v, --version N      only if the members still have this version\n",
     "reconfig --remove 3"},
    {"word", "", "word mntr"},
    {"web",
     "  -l, --listen ADDRESS:PORT\n"
     "                       where (127.0.0.1:8080)\n"
     "  -N, --names NAMES    browsers may reach it by these names, too: "
     "a.example,b.example\n",
     "web test=alpha:2181 live=beta:2181,gamma:2181"},
    {"member add", MEMBER_OPTIONS,
     AS_OPERATOR "member add '4=delta:2888:3888;2181'"},
    {"member remove", MEMBER_OPTIONS, AS_OPERATOR "member remove 4"},
    {"member promote", MEMBER_OPTIONS, AS_OPERATOR "member promote 4"},
    {"member demote", MEMBER_OPTIONS, AS_OPERATOR "member demote 4"},
    {"member replace", MEMBER_OPTIONS, AS_OPERATOR "member replace 3"},
    {"leader move", MEMBER_OPTIONS, AS_OPERATOR "leader move 2"},
    {"upgrade status", "", AS_OPERATOR "upgrade status"},
    {"upgrade finish", MEMBER_OPTIONS, AS_OPERATOR "upgrade finish"},
    {"migrate status", "", "migrate status " WEB_PAGES},
    {"migrate finish",
     "      --run COMMAND    opens a shell on the machine of one of "
     "ZooKeeper's servers:\n"
     "                       {host} and {id} are replaced\n"
     "      --stop COMMAND   stops ZooKeeper there (systemctl stop "
     "zookeeper)\n"
     "      --start COMMAND  starts it again, if this fails\n"
     "      --zoo-cfg FILE   ZooKeeper's (/etc/zookeeper/conf/zoo.cfg)\n"
     "      --copies DIR     without --run: where you copied its data to\n",
     "migrate finish " WEB_PAGES " --run 'ssh root@{host} sh'"},
    {"migrate abort",
     "      --run COMMAND    opens a shell on the machine of one of "
     "ZooKeeper's servers\n"
     "      --start COMMAND  starts ZooKeeper there (systemctl start "
     "zookeeper)\n"
     "      --zoo-cfg FILE   ZooKeeper's (/etc/zookeeper/conf/zoo.cfg)\n"
     "      --stop, --copies as for migrate finish, without effect here\n",
     "migrate abort " WEB_PAGES " --run 'ssh root@{host} sh'"},
};

const struct cli_details *cli_details_find(const char *name)
{
    for (size_t i = 0; i < sizeof(details) / sizeof(details[0]); i++) {
        if (strcmp(details[i].name, name) == 0) {
            return &details[i];
        }
    }
    return NULL;
}
