/* Asks each server of an ensemble for a report of its own, such as the sessions
 * that are connected to it (client-lib/report.h). Each is asked in an ordinary
 * session, all at once. Used by corral, too. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_REPORTS_H
#define CORRAL_CLIENT_LIB_ADMIN_REPORTS_H

#include "base/json.h"
#include "client-lib/admin/server_client.h"
#include "client-lib/report.h"

struct report {
    char server[300]; /* "host:port" */
    int code;         /* CORRAL_OK: all lines are there */
    char why[400];    /* otherwise, for people: why not */
    int64_t session;  /* the one that asked; 0: none */
    int notes;        /* of a report_fn */
    struct buf lines; /* objects of JSON; buf_text() ends them */
};

struct reports {
    struct report *items;
    size_t count;
    size_t missing; /* other members, whose ports for clients are not known */
};

/* Finds the servers as servers_ask() does, and has its errors. query: see the
 * operation; NULL: none. */
int reports_ask(const struct server_access *access, enum zk_op op,
                const char *query, struct reports *reports, const char **why);
/* The same with a function that asks, on a thread for each server. It returns
 * the report's code. */
typedef int report_fn(struct corral *client, const void *arg,
                      struct report *report);
int reports_ask_each(const struct server_access *access, report_fn *ask,
                     const void *arg, struct reports *reports,
                     const char **why);
void reports_finish(struct reports *reports);
/* CORRAL_OK if any server has answered; otherwise the most telling code. */
int reports_code(const struct reports *reports);
bool reports_are_whole(const struct reports *reports); /* all have answered */
/* Adds "whole", "missing" and "servers" to an object: who has answered. */
void reports_json(const struct reports *reports, struct json *json);

#endif
