/* The file that a program's sessions are in, so that whoever finds the program
 * dead can end them (docs/locks.md has the format, for other languages). Pure:
 * the owner of the file reads, writes and locks it. */
#ifndef CORRAL_PROTO_SESSION_FILE_H
#define CORRAL_PROTO_SESSION_FILE_H

#include <stdbool.h>

#include "base/buf.h"

#define SESSION_PASSWORD_SIZE 16
#define SESSION_FILE_PROCESSES 2
#define SESSION_FILE_COMMAND_MAX 200 /* of the command's text */
#define SESSION_FILE_BOOT_SIZE 37
#define SESSION_FILE_END "end\n" /* the last line of a formatted one */
#define SESSION_FILE_SIZE_MAX ((size_t)16 * 1024 * 1024)

struct saved_session {
    uint64_t id;
    uint8_t password[SESSION_PASSWORD_SIZE];
    int32_t timeout_ms;
    uint32_t
        server; /* where a relay has tried it last, from 1; not in the text */
};

/* One that must have ended before the sessions may. A number is used again, its
 * start is not. */
struct saved_process {
    int64_t pid; /* 0: none */
    uint64_t started;
};

/* A zeroed one is empty. */
struct session_file {
    uint64_t inode; /* of the file that it was written to; 0: not said */
    char boot[SESSION_FILE_BOOT_SIZE]; /* that of the processes; "": not said */
    char command[SESSION_FILE_COMMAND_MAX + 1];
    struct saved_process processes[SESSION_FILE_PROCESSES];
    uint16_t port; /* of the relay; 0: none */
    struct saved_session *sessions;
    size_t count, capacity;
    size_t
        bad_line; /* the first of a session that could not be read; 0: none */
};

void session_file_finish(struct session_file *file);
/* Adds what text has to an empty file. Lines that it does not know are skipped.
 * ERR_MALFORMED: it is a file of another kind. */
int session_file_parse(struct slice text, struct session_file *file);
void session_file_format(const struct session_file *file, struct buf *out);
/* One more line, for the place before SESSION_FILE_END. */
void session_file_format_line(const struct saved_session *session,
                              struct buf *out);
/* Keeps what is printable of the words, with blanks between them. */
void session_file_set_command(struct session_file *file, char *const *words);
struct saved_session *session_file_find(const struct session_file *file,
                                        uint64_t id);
/* Replaces the one with the same id. */
void session_file_add(struct session_file *file,
                      const struct saved_session *session);
/* False: it was not there. */
bool session_file_remove(struct session_file *file, uint64_t id);

#endif
