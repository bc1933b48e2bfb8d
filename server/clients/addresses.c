/* Counts the client connections from each IP address. */
#include <string.h>

#include "base/mem.h"
#include "server/clients/clients_internal.h"

struct net_address *net_address_acquire(struct net_client *net,
                                        const uint8_t key[16])
{
    struct map_link *link =
        map_find_bytes(&net->addresses, slice_make(key, 16));
    struct net_address *address;

    if (link != NULL) {
        address = MAP_ENTRY(link, struct net_address, link);
        address->count++;
        return address;
    }
    address = MEM_NEW(struct net_address);
    address->count = 1;
    memcpy(address->key, key, 16);
    map_add_bytes(&net->addresses, &address->link,
                  slice_make(address->key, 16));
    return address;
}

void net_address_release(struct net_client *net, struct net_address *address)
{
    if (--address->count == 0) {
        map_remove(&net->addresses, &address->link);
        mem_free(address);
    }
}
