/* Finds out whether the ensemble has a quorum without this server's data,
 * before corrald --quarantine quarantines that data. */
#ifndef CORRAL_SERVER_MAINTENANCE_QUORUM_CHECK_H
#define CORRAL_SERVER_MAINTENANCE_QUORUM_CHECK_H

struct buf;
struct config;

enum quorum_verdict {
    /* The other voters form a quorum, or this server's data cannot vote. */
    QUORUM_UNAFFECTED,
    /* Too few voters of this server's ensemble have reported their state. */
    QUORUM_UNKNOWN,
    QUORUM_LOST,
};

/* Reads the data of the stopped server without modifying it, and queries the
 * other voters. Appends one line for each queried voter to report. Blocks for
 * up to a few seconds for each voter. */
enum quorum_verdict quorum_check_without_self(const struct config *config,
                                              struct buf *report);

#endif
