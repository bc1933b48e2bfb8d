/* Values that an administrator has asked to forget. An order hides them at
 * once. They are erased in the history's files now, and in each file that the
 * store adds later. */
#ifndef CORRAL_HISTORY_FORGET_H
#define CORRAL_HISTORY_FORGET_H

#include "history/shelf.h"

#define FORGET_ORDERS_MAX 1000

struct forget_order {
    struct slice path; /* owned */
    bool subtree;
    zxid_t zxid; /* values that were written up to here */
};

struct forgotten {
    struct forget_order *orders;
    size_t count, capacity;
    bool unsaved;     /* the file lacks an order */
    int64_t retry_ms; /* after a failure */
    bool sync;
    /* Why the orders are not known, or NULL. Any value may be a forgotten one
     * then, so the history answers nothing. */
    const char *trouble;
};

/* Reads the orders from their file; after trouble it may be called again. */
void forgotten_load(struct forgotten *forgotten, const struct shelf *shelf);
void forgotten_finish(struct forgotten *forgotten);
bool forgotten_has(const struct forgotten *forgotten, struct slice path,
                   zxid_t mzxid);
/* Stores the order durably. ERR_TOO_BIG: there are too many. ERR_IO. */
int forgotten_add(struct forgotten *forgotten, struct shelf *shelf,
                  struct forget_order order);
/* Erases the values in one segment or base. 0: none is left; ERR_BUSY: call
 * again; ERR_IO. */
int forgotten_erase(struct forgotten *forgotten, struct shelf *shelf);
/* True if the server's own log or checkpoint has one of the values, or that is
 * unknown. */
bool forgotten_in_store(const struct forgotten *forgotten, struct shelf *shelf);

#endif
