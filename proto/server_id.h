/* Converts between server numbers and server IDs. Users refer to servers by
 * number, from 0 to 255, as in zoo.cfg and myid. IDs are used in memory, on
 * disk and between servers, where 0 means no server. Server 0 therefore has the
 * ID 256, and every other server's ID equals its number. */
#ifndef CORRAL_PROTO_SERVER_ID_H
#define CORRAL_PROTO_SERVER_ID_H

#include <stdint.h>

#define SERVER_NUMBER_MAX 255
#define SERVER_ID_MAX 256

static inline uint64_t server_id_from_number(uint64_t number)
{
    return number == 0 ? SERVER_ID_MAX : number;
}

/* Returns the user-visible number of the server with this ID. Returns 0 if id
 * is 0. */
static inline uint64_t server_number(uint64_t id)
{
    return id == SERVER_ID_MAX ? 0 : id;
}

#endif
