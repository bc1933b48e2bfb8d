/* Parses and formats session files. */
#include "proto/session_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/parse.h"

static const char first_line[] = "corral sessions 1";

void session_file_deinit(struct session_file *file)
{
    if (file->sessions != NULL) {
        explicit_bzero(file->sessions,
                       file->capacity * sizeof(*file->sessions));
    }
    mem_free(file->sessions);
    *file = (struct session_file){0};
}

struct saved_session *session_file_find(const struct session_file *file,
                                        uint64_t id)
{
    for (size_t i = 0; i < file->count; i++) {
        if (file->sessions[i].id == id) {
            return &file->sessions[i];
        }
    }
    return NULL;
}

void session_file_add(struct session_file *file,
                      const struct saved_session *session)
{
    struct saved_session *same = session_file_find(file, session->id);

    if (same == NULL) {
        file->sessions = mem_grow(file->sessions, &file->capacity,
                                  file->count + 1, sizeof(*file->sessions));
        same = &file->sessions[file->count++];
    }
    *same = *session;
}

bool session_file_remove(struct session_file *file, uint64_t id)
{
    struct saved_session *session = session_file_find(file, id);

    if (session == NULL) {
        return false;
    }
    *session = file->sessions[--file->count];
    explicit_bzero(&file->sessions[file->count], sizeof(*session));
    return true;
}

void session_file_set_command(struct session_file *file, char *const *words)
{
    size_t len = 0;

    for (; *words != NULL; words++) {
        for (const char *at = *words; *at != '\0'; at++) {
            if (len < SESSION_FILE_COMMAND_MAX) {
                bool printable = *at >= ' ' && *at < 0x7f;

                file->command[len++] = (char)(printable ? *at : '?');
            }
        }
        if (words[1] != NULL && len < SESSION_FILE_COMMAND_MAX) {
            file->command[len++] = ' ';
        }
    }
    file->command[len] = '\0';
}

/* ---- The text format. */

static bool parse_password(const char *text,
                           uint8_t password[SESSION_PASSWORD_SIZE])
{
    if (strlen(text) != 2 * (size_t)SESSION_PASSWORD_SIZE) {
        return false;
    }
    for (size_t i = 0; i < SESSION_PASSWORD_SIZE; i++) {
        uint64_t byte;

        if (!parse_uint(slice_make(text + 2 * i, 2), 16, UINT8_MAX, &byte)) {
            return false;
        }
        password[i] = (uint8_t)byte;
    }
    return true;
}

static bool parse_session(const char *line, struct session_file *file)
{
    struct saved_session session = {0};
    char password[2 * SESSION_PASSWORD_SIZE + 2];

    if (sscanf(line, "session 0x%" SCNx64 " %33s %" SCNd32 " 0x%" SCNx64,
               &session.id, password, &session.timeout_ms,
               &session.connection) < 3 ||
        session.id == 0 || !parse_password(password, session.password)) {
        return false;
    }
    session_file_add(file, &session);
    return true;
}

static void parse_line(const char *line, struct session_file *file)
{
    struct saved_process process;
    size_t at = 0;

    if (strncmp(line, "command ", 8) == 0) {
        (void)snprintf(file->command, sizeof(file->command), "%.*s",
                       SESSION_FILE_COMMAND_MAX, line + 8);
    } else if (sscanf(line, "process %" SCNd64 " %" SCNu64, &process.pid,
                      &process.started) == 2 &&
               process.pid > 0) {
        while (at < SESSION_FILE_PROCESSES && file->processes[at].pid != 0) {
            at++;
        }
        if (at < SESSION_FILE_PROCESSES) {
            file->processes[at] = process;
        }
    } else {
        (void)sscanf(line, "port %" SCNu16, &file->port);
        (void)sscanf(line, "inode %" SCNu64, &file->inode);
        (void)sscanf(line, "boot %36s", file->boot);
    }
}

/* Parses a session file up to its "end" line. Any text after that line is
 * ignored, because it may be left over from a longer previous version of the
 * file. A final line without a newline is not accepted, because it may be only
 * partially written. */
int session_file_parse(struct slice text, struct session_file *file)
{
    const struct slice utf8_bom = SLICE_LITERAL("\xef\xbb\xbf");
    char line[SESSION_FILE_COMMAND_MAX + 16] = "";

    if (slice_starts_with(text, utf8_bom)) {
        text = slice_after(text, utf8_bom.len);
    }
    for (size_t number = 1; text.len > 0; number++) {
        const uint8_t *end = memchr(text.ptr, '\n', text.len);
        size_t len = end == NULL ? text.len : (size_t)(end - text.ptr);

        (void)snprintf(line, sizeof(line), "%.*s",
                       (int)min_size(len, sizeof(line) - 1),
                       (const char *)text.ptr);
        line[strcspn(line, "\r")] = '\0';
        text = slice_after(text, end == NULL ? len : len + 1);
        if (number == 1 && strcmp(line, first_line) != 0) {
            return ERR_MALFORMED;
        }
        if (strcmp(line, "end") == 0) {
            break;
        }
        if (strncmp(line, "session", 7) != 0) {
            parse_line(end == NULL ? "" : line, file);
        } else if ((end == NULL || !parse_session(line, file)) &&
                   file->bad_line == 0) {
            file->bad_line = number;
        }
    }
    explicit_bzero(line, sizeof(line));
    return 0;
}

void session_file_format_line(const struct saved_session *session,
                              struct buf *out)
{
    buf_printf(out,
               "session 0x%" PRIx64 " %016" PRIx64 "%016" PRIx64 " %" PRId32,
               session->id, bytes_load64(session->password),
               bytes_load64(session->password + 8), session->timeout_ms);
    if (session->connection != 0) {
        buf_printf(out, " 0x%" PRIx64, session->connection);
    }
    buf_append_text(out, "\n");
}

void session_file_format(const struct session_file *file, struct buf *out)
{
    buf_printf(out, "%s\n", first_line);
    if (file->inode != 0) {
        buf_printf(out, "inode %" PRIu64 "\n", file->inode);
    }
    if (file->boot[0] != '\0') {
        buf_printf(out, "boot %s\n", file->boot);
    }
    if (file->command[0] != '\0') {
        buf_printf(out, "command %s\n", file->command);
    }
    for (size_t i = 0; i < SESSION_FILE_PROCESSES; i++) {
        if (file->processes[i].pid != 0) {
            buf_printf(out, "process %" PRId64 " %" PRIu64 "\n",
                       file->processes[i].pid, file->processes[i].started);
        }
    }
    if (file->port != 0) {
        buf_printf(out, "port %u\n", (unsigned)file->port);
    }
    for (size_t i = 0; i < file->count; i++) {
        session_file_format_line(&file->sessions[i], out);
    }
    buf_append_text(out, SESSION_FILE_END);
}
