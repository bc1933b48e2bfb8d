/* Generates session IDs. */
#include "session/session.h"

#include "base/check.h"
#include "proto/server_id.h"

#define LOCAL_SESSION_BIT (UINT64_C(1) << 55)

/* Builds a session ID from a server number and a zxid. The zxid alone makes the
 * ID unique, and the server number only helps people who read logs. Server 255
 * is encoded as 0, because an ephemeral owner whose top byte is 0xff denotes a
 * TTL znode. */
uint64_t session_id_make(uint64_t server_id, zxid_t zxid)
{
    CHECK(server_id <= SERVER_ID_MAX);
    return server_number(server_id) % 255 << 56 |
           (uint64_t)(zxid_epoch(zxid) & 0xffffff) << 32 | zxid_counter(zxid);
}

uint64_t session_id_make_local(uint64_t server_id, uint64_t number)
{
    return session_id_make(server_id, 0) | LOCAL_SESSION_BIT |
           (number & (LOCAL_SESSION_BIT - 1));
}

/* Returns true for the ID of a local session. This includes IDs whose epoch
 * bits are zero, which is how earlier releases marked local sessions. */
bool session_id_is_local(uint64_t id)
{
    return (id & LOCAL_SESSION_BIT) != 0 || (id >> 32 & 0xffffff) == 0;
}
