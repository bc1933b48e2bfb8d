/* Compatibility with sessions that Apache ZooKeeper created. */
#ifndef CORRAL_PROTO_APACHE_SESSION_H
#define CORRAL_PROTO_APACHE_SESSION_H

#include <stdint.h>

/* Computes the password of a ZooKeeper session. ZooKeeper derives the password
 * from the session ID and does not store it. */
void apache_session_password(uint64_t session_id, uint8_t password[16]);

#endif
