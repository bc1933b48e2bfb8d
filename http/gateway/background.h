/* Runs the blocking part of an API call on its own thread. The thread may
 * outlive the gateway, so that shutdown does not have to wait for unreachable
 * servers. */
#ifndef CORRAL_HTTP_GATEWAY_BACKGROUND_H
#define CORRAL_HTTP_GATEWAY_BACKGROUND_H

struct background;
struct gateway;

struct background_work {
    void (*run)(void *arg); /* Performs the work on the background thread. */
    /* Runs on the listener thread after run has returned. */
    void (*done)(void *arg);
    /* Frees arg. Always called last, on either thread. */
    void (*free)(void *arg);
    void *arg;
};

/* Starts the work, and stores a handle in *slot until done is called. If no
 * thread can be started or the gateway is stopping, skips run and calls done
 * immediately. */
void background_start(struct background **slot, const struct gateway *gateway,
                      const struct background_work *work);
/* Abandons the work, so that done will not be called. arg may already have been
 * freed when this function returns. Does nothing if *slot is NULL. */
void background_abandon(struct background **slot);

#endif
