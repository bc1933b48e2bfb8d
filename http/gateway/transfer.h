/* A transfer is an import, a copy or a move that runs on a background thread.
 * import.c parses the request, transfer.c runs the importer and streams its
 * progress, and transfer_reply.c writes the last line of the response. */
#ifndef CORRAL_HTTP_GATEWAY_TRANSFER_H
#define CORRAL_HTTP_GATEWAY_TRANSFER_H

#include "admin/import/import.h"
#include "http/gateway/worker_client.h"

enum { TRANSFER_MESSAGES_MAX = 100 };

/* The notices or warnings of a transfer. Later messages are only counted. */
struct transfer_messages {
    char *items[TRANSFER_MESSAGES_MAX];
    size_t count;
};

struct transfer {
    /* The request. The transfer owns everything to which the options point,
     * because the thread can outlive the HTTP request. */
    struct import_options import;
    struct copy_options copy; /* copy.from is NULL for an import */
    char *from, *to;
    char **names;
    struct buf file;
    size_t memory_max; /* set by transfer_start() */

    /* These fields belong to the listener thread. */
    struct call *call;
    struct list link;
    struct background *background;
    struct event *timer;

    /* These fields belong to the background thread until it ends. */
    struct worker_client worker;
    struct import_result result;
    int code;

    atomic_int references; /* one for the reply, and one for the thread */
    atomic_bool cancelled;
    /* The mutex protects the following fields. */
    pthread_mutex_t mutex;
    struct task_progress progress;
    struct transfer_messages notices, warnings;
    struct buf error; /* the message of the first error */
};

/* Runs the transfer and replies to the call. Takes ownership of a transfer from
 * MEM_NEW(), in which the caller has filled in the request. */
void transfer_start(struct call *call, struct transfer *transfer);

/* Records a message of the importer. arg is the transfer. */
void transfer_record_message(void *arg, const struct task_message *message);
/* Completes the response with the result or the error, and frees the call. */
void transfer_reply(struct transfer *transfer);
void transfer_messages_deinit(struct transfer_messages *messages);

#endif
