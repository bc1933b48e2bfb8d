/* Implements ZooKeeper's oraclePath, a file that tells one server of a
 * two-server ensemble whether it may continue without the other. An external
 * failure detector that can see both servers writes the file. */
#ifndef CORRAL_SERVER_PROCESS_ORACLE_H
#define CORRAL_SERVER_PROCESS_ORACLE_H

#include <stdbool.h>
#include <stdint.h>

struct oracle {
    int64_t polled_ms; /* monotonic time of the last read */
    bool yes;
    bool malformed; /* the file is not text, which has been logged */
};

/* Returns true if the oracle file begins with "1". Returns false if it has
 * other contents, if it is missing or if path is NULL. The file is read at most
 * once a second. */
bool oracle_poll(struct oracle *oracle, const char *path, int64_t now_ms);

#endif
