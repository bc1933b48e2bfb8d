/* Handles SIGBUS from an unreadable memory-mapped file. The process logs the
 * file name and exits, unless the file belongs to the history or is the crash
 * record, because the server can continue without those. */
#include "server/process/bus_error.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "server/history/history.h"
#include "server/log/log_writer.h"
#include "server/process/crash_record.h"

/* This code runs in a signal handler, so it must not allocate memory or use
 * stdio. */

#define PATH_SIZE 1024

/* The state of parsing one line of /proc/self/maps, byte by byte. A line has
 * the form "begin-end rwxp offset dev inode path". */
struct mapping {
    uint64_t begin, end;
    int field; /* current field: 0 begin, 1 end, 2 skipped fields, 3 path */
    char path[PATH_SIZE];
    size_t len;
};

static void add_hex_digit(uint64_t *number, char c)
{
    *number = *number * 16 + (uint64_t)(c <= '9' ? c - '0' : c - 'a' + 10);
}

static void parse_maps_char(struct mapping *at, char c)
{
    if (at->field == 0 && c != '-') {
        add_hex_digit(&at->begin, c);
    } else if (at->field == 1 && c != ' ') {
        add_hex_digit(&at->end, c);
    } else if (at->field < 2 || (at->field == 2 && c == '/')) {
        at->field++;
    }
    /* Replace quotes and unprintable characters, because the log line contains
     * the path in quotes. */
    if (at->field == 3 && at->len < PATH_SIZE - 1) {
        at->path[at->len++] = '?';
        if (c >= ' ' && c < 0x7f && c != '"' && c != '\\') {
            at->path[at->len - 1] = c;
        }
    }
}

static bool search_maps(int fd, uint64_t address, struct mapping *found)
{
    char text[1024];
    ssize_t len;

    memset(found, 0, sizeof(*found));
    while ((len = read(fd, text, sizeof(text))) > 0) {
        for (ssize_t i = 0; i < len; i++) {
            if (text[i] != '\n') {
                parse_maps_char(found, text[i]);
            } else if (found->begin <= address && address < found->end) {
                return found->len > 0;
            } else {
                memset(found, 0, sizeof(*found));
            }
        }
    }
    return false;
}

/* Finds the file that is mapped at address. Returns false if there is none. */
static bool find_mapped_file(uint64_t address, struct mapping *found)
{
    int fd = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    bool is_file = fd >= 0 && search_maps(fd, address, found);

    if (fd >= 0) {
        (void)close(fd); /* the file was only read */
    }
    return is_file;
}

/* Maps a page of zeros over the unreadable page, so that the faulting read can
 * complete. */
static bool map_zero_page(char *address)
{
    size_t page = (size_t)getpagesize();

    return mmap(address - (uintptr_t)address % page, page, PROT_READ,
                MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) != MAP_FAILED;
}

static void append_text(char *text, size_t *len, const char *more)
{
    for (size_t i = 0; more[i] != '\0'; i++) {
        text[(*len)++] = more[i];
    }
}

static void on_bus_error(int number, siginfo_t *info, void *context)
{
    static char text[PATH_SIZE + 256];
    struct mapping mapping;
    int error = errno;
    size_t len = 0;

    (void)context;
    if (info->si_code > 0 && crash_record_recover_from_sigbus(info->si_addr)) {
        errno = error;
        return;
    }
    if (info->si_code <= 0 ||
        !find_mapped_file((uint64_t)(uintptr_t)info->si_addr, &mapping)) {
        /* The signal was sent by another process or caused by a bug, so take
         * the default action. */
        crash_record_note_signal(number);
        (void)signal(number, SIG_DFL);
        (void)raise(number);
        return;
    }
    if (history_recover_from_sigbus(mapping.path) &&
        map_zero_page(info->si_addr)) {
        errno = error;
        return;
    }
    append_text(text, &len,
                "level=error event=disk_failed reason=\"cannot read ");
    append_text(text, &len, mapping.path);
    append_text(text, &len, ": I/O error, or the file was truncated\"\n");
    log_writer_flush(text, len);
    crash_record_count(COUNTER_FATAL_ERRORS);
    _exit(EXIT_FAILURE);
}

void bus_error_install(void)
{
    struct sigaction action = {.sa_sigaction = on_bus_error,
                               .sa_flags = SA_SIGINFO};

    CHECK(sigaction(SIGBUS, &action, NULL) == 0);
}
