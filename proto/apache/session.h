/* Sessions of Apache's ZooKeeper. */
#ifndef CORRAL_PROTO_APACHE_SESSION_H
#define CORRAL_PROTO_APACHE_SESSION_H

#include <stdint.h>

/* A session's password follows from its id, and is stored nowhere. */
void apache_session_password(uint64_t session_id, uint8_t password[16]);

#endif
