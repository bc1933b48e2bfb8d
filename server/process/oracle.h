/* ZooKeeper's oraclePath: a file that says whether one of two servers may go on
 * without the other. Something that sees both of them writes it. */
#ifndef CORRAL_SERVER_PROCESS_ORACLE_H
#define CORRAL_SERVER_PROCESS_ORACLE_H

#include <stdbool.h>
#include <stdint.h>

struct oracle {
    int64_t asked_ms; /* monotonic */
    bool yes;
};

/* Reads the file once a second; path NULL: there is none. Yes is a file that
 * begins with 1. Any other one, or none, is no. */
bool oracle_ask(struct oracle *oracle, const char *path, int64_t now_ms);

#endif
