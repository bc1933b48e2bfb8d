/* A relay on the loopback between a program and its ensemble. It passes all
 * bytes both ways, learns from handshakes which sessions the program has, and
 * ends those that are still the program's when that is gone.
 *
 * One thread, that of the event base. */
#ifndef CORRAL_TOOLS_GUARD_RELAY_H
#define CORRAL_TOOLS_GUARD_RELAY_H

#include <event2/event.h>
#include <sys/types.h>

#include "client-lib/guard/state_file.h"
#include "client-lib/hosts.h"
#include "tools/guard/login.h"

struct relay;
struct secure;

struct relay_settings {
    struct event_base *base;
    const struct hosts *hosts;      /* the ensemble */
    struct secure *secure;          /* TLS to it; NULL: none */
    struct credentials credentials; /* for each connection */
    struct state *state;            /* has the sessions and the port */
    uint16_t port;                  /* 0: any */
    const uid_t *users;             /* who may connect */
    size_t users_count;
    void (*warn)(void *arg, const char *text);
    void *arg;
};

/* Listens on 127.0.0.1 and, if the machine has it, on ::1. Nobody is answered
 * before relay_open(). settings are copied, what they point to is borrowed.
 * ERR_IO: *why says it. */
int relay_create(const struct relay_settings *settings, struct relay **relay,
                 const char **why);
void relay_destroy(struct relay *relay); /* NULL is fine */
void relay_open(struct relay *relay);
uint16_t relay_port(const struct relay *relay);

/* For when the program is gone: ends the sessions of the file that are still
 * its own, then calls done, after limit_ms at the latest. Those that are left
 * in the file could not be ended, because no server answered. Takes the place
 * of an earlier call that has not called back. */
void relay_end_sessions(struct relay *relay, int limit_ms,
                        void (*done)(void *arg), void *arg);

#endif
