/* The format of the session file, which records a program's sessions so that
 * another process can close them after the program has died.
 * docs/develop/locks.md describes the format for implementers in other
 * languages.
 *
 * These functions perform no I/O. The caller reads, writes and locks the
 * file. */
#ifndef CORRAL_PROTO_SESSION_FILE_H
#define CORRAL_PROTO_SESSION_FILE_H

#include <stdbool.h>

#include "base/buf.h"

#define SESSION_PASSWORD_SIZE 16
#define SESSION_FILE_PROCESSES 2
#define SESSION_FILE_COMMAND_MAX 200 /* the maximum length of the command */
#define SESSION_FILE_BOOT_SIZE 37
#define SESSION_FILE_END "end\n" /* the last line of a complete file */
#define SESSION_FILE_SIZE_MAX ((size_t)16 * 1024 * 1024)
/* Marks a session whose transfer to another process could not be detected. Such
 * a session must not be resumed, and is left to expire. */
#define SESSION_CONNECTION_UNKNOWN UINT64_MAX

struct saved_session {
    uint64_t id;
    uint8_t password[SESSION_PASSWORD_SIZE];
    int32_t timeout_ms;
    /* The ID of the program's latest connection (see last_connection in struct
     * client_connect), or SESSION_CONNECTION_UNKNOWN. The value is 0 if the
     * program itself removes a session that it transfers. */
    uint64_t connection;
    /* The ID of the address at which the proxy of `corral guard` last tried to
     * resume this session, or 0. The ID is not stored in the file. */
    uint32_t server;
};

/* A process that must have exited before the sessions may be closed. The start
 * time identifies the process even if its PID is reused. */
struct saved_process {
    int64_t pid; /* 0 if this slot is unused */
    uint64_t started;
};

/* The contents of a session file. A zero-initialized struct represents an empty
 * file. */
struct session_file {
    /* The inode of the file that the contents were written to, or 0 if it is
     * not recorded. */
    uint64_t inode;
    /* The kernel's boot ID when the processes started, or "" if it is not
     * recorded. */
    char boot[SESSION_FILE_BOOT_SIZE];
    char command[SESSION_FILE_COMMAND_MAX + 1];
    struct saved_process processes[SESSION_FILE_PROCESSES];
    /* The port on which the proxy of `corral guard` listens, or 0. */
    uint16_t port;
    struct saved_session *sessions;
    size_t count, capacity;
    /* The number of the first session line that could not be parsed, or 0 if
     * there is none. */
    size_t bad_line;
};

void session_file_deinit(struct session_file *file);
/* Parses text into file, which must be empty. Unknown lines are skipped.
 * Returns ERR_MALFORMED if the text is not a session file. */
int session_file_parse(struct slice text, struct session_file *file);
void session_file_format(const struct session_file *file, struct buf *out);
/* Formats the line for one session, which the caller can insert before
 * SESSION_FILE_END. */
void session_file_format_line(const struct saved_session *session,
                              struct buf *out);
/* Stores the command line, with its arguments separated by spaces and
 * unprintable characters replaced by "?". */
void session_file_set_command(struct session_file *file, char *const *words);
struct saved_session *session_file_find(const struct session_file *file,
                                        uint64_t id);
/* Adds a session, replacing any session with the same ID. */
void session_file_add(struct session_file *file,
                      const struct saved_session *session);
/* Removes a session. Returns false if the file does not contain it. */
bool session_file_remove(struct session_file *file, uint64_t id);

#endif
