/* Maintains the file that records on which transaction the server crashed.
 * crash_record.h describes the design. */
#include "server/process/crash_record.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "proto/store_op.h"
#include "store/owner.h"

#define FILE_NAME "crash.record"
#define VERSION 1
#define BOOT_ID_SIZE 36
#define VMSTAT_SIZE_MAX 65536
#define SIGNAL_STACK_SIZE 65536

/* The offsets of the fields. The CRC covers only the header, because the marker
 * and the crash are written separately from the header. */
enum {
    AT_VERSION = 8,
    AT_PHASE = 12,
    AT_DATA_ID = 16,
    AT_OOM_KILLS = 24,
    AT_SERIES_ZXID = 32,
    AT_SERIES_COUNT = 40,
    AT_SERIES_CAUSE = 44,
    AT_SERIES_IS_BOUND = 45,
    AT_BOOT_ID = 48,
    AT_CRC = 84,
    HEADER_SIZE = 88,
    AT_MARKER = HEADER_SIZE,
    AT_CRASH = 96, /* a zxid, followed by a cause */
    CRASH_SIZE = 9,
    AT_COUNTERS = 108, /* indexed by enum crash_counter */
    COUNTER_SIZE = 4,
    RECORD_SIZE = 128,
};

static const uint8_t magic[] = {'C', 'O', 'R', 'R', 'A', 'L', 'C', 'R'};

enum phase {
    PHASE_STOPPED,
    PHASE_MAPPED,   /* running, and the file contains the current marker */
    PHASE_UNMAPPED, /* running, and the marker is only in memory */
};

/* A number of consecutive crashes on one transaction. */
struct crash_series {
    zxid_t zxid;
    /* True if the transaction is unknown, and zxid is only an upper bound. */
    bool is_bound;
    uint32_t count;
    enum crash_cause cause; /* of the latest crash */
};

struct header {
    enum phase phase;
    uint64_t data_id;
    /* The kernel's boot ID and its count of OOM kills when the run began. */
    uint8_t boot_id[BOOT_ID_SIZE];
    uint64_t oom_kills;
    struct crash_series series; /* the crashes of earlier runs */
};

static const int fatal_signals[] = {SIGABRT, SIGSEGV, SIGILL, SIGFPE};

/* The state is global, because the signal handlers need it. */
static struct {
    atomic_int fd; /* -1 unless the record is open */
    uint8_t *page; /* contains the marker, and is never unmapped */
    _Atomic pid_t loop_tid;
    struct header header;
    bool caught_up;
    atomic_bool crash_written; /* only the first cause is recorded */
    _Atomic uint32_t counters[CRASH_COUNTERS];
    atomic_bool fatal_error_counted;
    struct sigaction previous[ARRAY_SIZE(fatal_signals)];
} record = {.fd = -1};

/* ---- the marker and the signal handlers ---- */

static uint64_t *marker(void)
{
    return (uint64_t *)(void *)(record.page + AT_MARKER);
}

/* Maps the file, or ordinary memory if fd is -1, at the marker's page. */
static bool map_page(int fd)
{
    int flags = fd >= 0 ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS;
    void *page = mmap(record.page, RECORD_SIZE, PROT_READ | PROT_WRITE,
                      flags | (record.page != NULL ? MAP_FIXED : 0), fd, 0);

    if (page != MAP_FAILED && record.page == NULL) {
        record.page = page;
    }
    return page != MAP_FAILED;
}

bool crash_record_recover_from_sigbus(const void *address)
{
    return record.page != NULL &&
           (uintptr_t)address - (uintptr_t)record.page < RECORD_SIZE &&
           map_page(-1);
}

/* Ignores errors, because the process may be about to terminate. */
static void write_crash(zxid_t zxid, enum crash_cause cause)
{
    uint8_t bytes[CRASH_SIZE];

    bytes_store64(bytes, zxid);
    bytes[sizeof(zxid)] = (uint8_t)cause;
    (void)!pwrite(record.fd, bytes, sizeof(bytes), AT_CRASH);
}

static size_t counter_offset(size_t counter)
{
    return AT_COUNTERS + counter * COUNTER_SIZE;
}

void crash_record_count(enum crash_counter counter)
{
    uint8_t bytes[COUNTER_SIZE];
    int fd = record.fd;

    if (counter == COUNTER_FATAL_ERRORS &&
        atomic_exchange(&record.fatal_error_counted, true)) {
        return;
    }
    bytes_store32(bytes, atomic_fetch_add(&record.counters[counter], 1) + 1);
    if (fd >= 0) {
        /* Ignore errors, because the failure may be that of the disk. */
        (void)!pwrite(fd, bytes, sizeof(bytes), (off_t)counter_offset(counter));
    }
}

uint32_t crash_record_counter(enum crash_counter counter)
{
    return record.counters[counter];
}

/* Returns the transaction that is being applied, or 0. */
static zxid_t read_marker(void)
{
    return record.fd >= 0 ? __atomic_load_n(marker(), __ATOMIC_ACQUIRE) : 0;
}

/* Records a crash. zxid is 0 if no transaction is responsible for it. */
static void note_crash(zxid_t zxid, enum crash_cause cause)
{
    if (record.fd >= 0 && !atomic_exchange(&record.crash_written, true)) {
        write_crash(zxid, cause);
    }
}

void crash_record_set_hung(bool hung)
{
    zxid_t zxid = read_marker();

    if (hung && zxid != 0) {
        note_crash(zxid, CRASH_HANG);
    } else if (!hung && atomic_exchange(&record.crash_written, false)) {
        write_crash(0, CRASH_NONE);
    }
}

void crash_record_adopt_loop(void)
{
    record.loop_tid = portable_gettid();
}

void crash_record_note_signal(int signal_number)
{
    /* Only the event loop applies transactions. Record the crash of another
     * thread without a zxid, so that it is not mistaken for an OOM kill. */
    bool is_loop = record.fd >= 0 && portable_gettid() == record.loop_tid;

    note_crash(is_loop ? read_marker() : 0,
               signal_number == SIGABRT ? CRASH_ABORT : CRASH_FAULT);
    crash_record_count(COUNTER_FATAL_ERRORS);
}

/* Records the crash and passes the signal on to its previous action, which is
 * either the default action or a sanitizer's handler. */
static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    int error = errno;

    (void)context;
    crash_record_note_signal(number);
    for (size_t i = 0; i < ARRAY_SIZE(fatal_signals); i++) {
        if (fatal_signals[i] == number) {
            (void)sigaction(number, &record.previous[i], NULL);
        }
    }
    /* A fault recurs when the handler returns, so a core dump shows the
     * original address. A signal that was sent must be sent again. */
    if (info->si_code <= 0) {
        (void)raise(number);
    }
    errno = error;
}

/* Installs the handlers on a separate stack, so that they can also run after a
 * stack overflow. A sanitizer may have set up such a stack already. */
static void install_handlers(void)
{
    static uint8_t memory[SIGNAL_STACK_SIZE];
    struct sigaction action = {.sa_sigaction = on_fatal_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK};
    stack_t stack;

    if (sigaltstack(NULL, &stack) == 0 && (stack.ss_flags & SS_DISABLE) != 0) {
        stack = (stack_t){.ss_sp = memory, .ss_size = sizeof(memory)};
        /* On failure, the handlers use the ordinary stack. */
        (void)sigaltstack(&stack, NULL);
    }
    for (size_t i = 0; i < ARRAY_SIZE(fatal_signals); i++) {
        CHECK(sigaction(fatal_signals[i], &action, &record.previous[i]) == 0);
    }
}

/* ---- the file ---- */

static void encode_header(const struct header *header, uint8_t *to)
{
    memset(to, 0, HEADER_SIZE);
    memcpy(to, magic, sizeof(magic));
    bytes_store32(to + AT_VERSION, VERSION);
    to[AT_PHASE] = (uint8_t)header->phase;
    bytes_store64(to + AT_DATA_ID, header->data_id);
    bytes_store64(to + AT_OOM_KILLS, header->oom_kills);
    bytes_store64(to + AT_SERIES_ZXID, header->series.zxid);
    bytes_store32(to + AT_SERIES_COUNT, header->series.count);
    to[AT_SERIES_CAUSE] = (uint8_t)header->series.cause;
    to[AT_SERIES_IS_BOUND] = header->series.is_bound;
    memcpy(to + AT_BOOT_ID, header->boot_id, BOOT_ID_SIZE);
    bytes_store32(to + AT_CRC, crc32c(0, slice_make(to, AT_CRC)));
}

/* Returns false if the header is corrupt or has another version. */
static bool decode_header(const uint8_t *from, struct header *header)
{
    *header = (struct header){
        .phase = from[AT_PHASE],
        .data_id = bytes_load64(from + AT_DATA_ID),
        .oom_kills = bytes_load64(from + AT_OOM_KILLS),
        .series = {.zxid = bytes_load64(from + AT_SERIES_ZXID),
                   .is_bound = from[AT_SERIES_IS_BOUND] != 0,
                   .count = bytes_load32(from + AT_SERIES_COUNT),
                   .cause = from[AT_SERIES_CAUSE]}};
    memcpy(header->boot_id, from + AT_BOOT_ID, BOOT_ID_SIZE);
    return bytes_load32(from + AT_VERSION) == VERSION &&
           bytes_load32(from + AT_CRC) == crc32c(0, slice_make(from, AT_CRC));
}

/* Writes the header. If size is RECORD_SIZE, also clears the marker and the
 * crash, and writes the counters. Returns false and sets errno on failure. */
static bool write_header(int fd, enum phase phase, size_t size)
{
    uint8_t bytes[RECORD_SIZE] = {0};

    record.header.phase = phase;
    encode_header(&record.header, bytes);
    for (size_t i = 0; i < CRASH_COUNTERS; i++) {
        bytes_store32(bytes + counter_offset(i), record.counters[i]);
    }
    errno = ENOSPC; /* the cause of a short write */
    return pwrite(fd, bytes, size, 0) == (ssize_t)size;
}

/* Returns true if the server may overwrite a file that begins with these bytes.
 * A power failure can leave the record empty or filled with zeros. */
static bool is_own_file(const uint8_t *bytes, ssize_t len)
{
    static const uint8_t zeros[RECORD_SIZE];

    return memcmp(bytes, magic, sizeof(magic)) == 0 ||
           (len <= RECORD_SIZE && memcmp(bytes, zeros, RECORD_SIZE) == 0);
}

/* ---- the diagnosis ---- */

/* Reads the boot ID and the number of OOM kills on the whole machine. A
 * cgroup's counter would be more specific, but systemd and Kubernetes create a
 * new cgroup for each start. Values that are unavailable remain zero. */
static void read_kernel_state(struct header *header)
{
    static const char key[] = "\noom_kill ";
    struct buf text = {0};

    if (text_file_read_raw("/proc/sys/kernel/random/boot_id", BOOT_ID_SIZE,
                           &text) == 0 &&
        text.len >= BOOT_ID_SIZE) {
        memcpy(header->boot_id, text.data, BOOT_ID_SIZE);
    }
    buf_clear(&text);
    if (text_file_read_raw("/proc/vmstat", VMSTAT_SIZE_MAX, &text) == 0) {
        const char *line = strstr(buf_text(&text), key);

        if (line != NULL) {
            header->oom_kills = strtoull(line + sizeof(key) - 1, NULL, 10);
        }
    }
    buf_deinit(&text);
}

/* Returns true if the OOM killer may have ended the previous run. An ordinary
 * SIGKILL leaves the counter unchanged, and a power failure changes the boot
 * ID. */
static bool oom_kill_is_likely(const struct header *previous,
                               const struct header *current)
{
    return previous->phase != PHASE_STOPPED && current->boot_id[0] != 0 &&
           memcmp(previous->boot_id, current->boot_id, BOOT_ID_SIZE) == 0 &&
           current->oom_kills > previous->oom_kills;
}

/* Adds a crash to the series, or begins a new series if the crash occurred on
 * another transaction. */
static void add_crash(struct crash_series *series, zxid_t zxid,
                      enum crash_cause cause)
{
    bool same = series->is_bound
                    ? zxid <= series->zxid && cause == series->cause
                    : zxid == series->zxid;

    *series = (struct crash_series){
        .zxid = zxid, .count = same ? series->count + 1 : 1, .cause = cause};
}

/* Returns the unresolved crashes, including the end of the previous run. */
static struct crash_series evaluate_record(const uint8_t *bytes,
                                           const struct durable_state *durable)
{
    zxid_t crashed = bytes_load64(bytes + AT_CRASH), applying;
    enum crash_cause cause = bytes[AT_CRASH + sizeof(crashed)];
    struct header previous;

    if (!decode_header(bytes, &previous) ||
        previous.data_id != durable->data_id) {
        return (struct crash_series){0};
    }
    memcpy(&applying, bytes + AT_MARKER, sizeof(applying));
    if (crashed != 0) {
        add_crash(&previous.series, crashed, cause);
    } else if (cause == CRASH_NONE &&
               oom_kill_is_likely(&previous, &record.header)) {
        if (previous.phase != PHASE_MAPPED) {
            /* If a transaction caused the kill, the replay will reach that
             * transaction and reveal its zxid. */
            previous.series =
                (struct crash_series){.zxid = durable->zxid_last,
                                      .is_bound = true,
                                      .count = 1,
                                      .cause = CRASH_OUT_OF_MEMORY};
        } else if (applying != 0) {
            add_crash(&previous.series, applying, CRASH_OUT_OF_MEMORY);
        }
    }
    /* Another release may have applied the transaction in the meantime. */
    return previous.series.zxid > durable->zxid_checkpoint
               ? previous.series
               : (struct crash_series){0};
}

static const char *cause_name(enum crash_cause cause)
{
    switch (cause) {
        case CRASH_ABORT:
            return "abort";
        case CRASH_FAULT:
            return "fault";
        case CRASH_HANG:
            return "hang";
        case CRASH_OUT_OF_MEMORY:
            return "out_of_memory";
        case CRASH_NONE:
            break;
    }
    return "unknown";
}

static void log_crash_loop(const struct crash_series *series)
{
    char *zxid = text_printf("0x%llx", (unsigned long long)series->zxid);
    char *recovery = text_printf(
        "%s If other servers are serving clients, stop this server, run "
        "'corrald --quarantine ZOO_CFG' and start it again. If no server can "
        "apply the transaction, install a release that can, or stop all "
        "servers, move their data elsewhere, start them empty and run 'corral "
        "restore --min-zxid %s BACKUP'. See 'A server crashes repeatedly' in "
        "docs/operate/troubleshooting.md",
        series->cause == CRASH_OUT_OF_MEMORY
            ? "Give the server more memory first."
            : "Keep a copy of the data and report this bug.",
        zxid);
    struct log_line line;

    log_begin(&line, LOG_ERROR, "crash_loop");
    log_text(&line, "zxid", zxid);
    log_int(&line, "crashes", series->count);
    log_text(&line, "cause", cause_name(series->cause));
    log_text(
        &line, "reason",
        "the server has crashed repeatedly while applying this transaction");
    log_text(&line, "recovery", recovery);
    log_end(&line);
    mem_free(recovery);
    mem_free(zxid);
    log_flush(); /* the next crash may be only milliseconds away */
}

/* ---- opening and closing ---- */

/* Continues the counters of the previous run, even if its data was replaced. */
static void load_counters(const uint8_t *bytes)
{
    struct header previous;

    if (decode_header(bytes, &previous)) {
        for (size_t i = 0; i < CRASH_COUNTERS; i++) {
            record.counters[i] = bytes_load32(bytes + counter_offset(i));
        }
    }
}

/* Evaluates the record of the previous run and replaces it with a new one.
 * Returns NULL, or the reason why the file cannot be used. */
static const char *replace_record(int fd, const char *path,
                                  const struct durable_state *durable)
{
    uint8_t bytes[RECORD_SIZE + 1] = {0};
    ssize_t len = pread(fd, bytes, sizeof(bytes), 0);

    if (len < 0) {
        return errno_text(errno);
    }
    if (!is_own_file(bytes, len)) {
        return "the file was not written by Corral";
    }
    owner_inherit_from_parent(path);
    load_counters(bytes);
    record.header = (struct header){.data_id = durable->data_id};
    read_kernel_state(&record.header);
    record.header.series = evaluate_record(bytes, durable);
    if (record.header.series.count >= 2) {
        log_crash_loop(&record.header.series);
    }
    if (!write_header(fd, PHASE_MAPPED, RECORD_SIZE)) {
        return errno_text(errno);
    }
    if (!map_page(fd)) {
        /* The signal handlers also work without the mapping. A failed mmap()
         * may have removed the old page. */
        CHECK(map_page(-1));
    }
    return NULL;
}

uint64_t *crash_record_open(const char *data_dir,
                            const struct durable_state *durable)
{
    char *path = text_printf("%s/" FILE_NAME, data_dir);
    int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    const char *failure = fd < 0 ? errno_text(errno) : NULL;

    CHECK(record.fd < 0);
    if (record.page == NULL) {
        CHECK(map_page(-1));
        crash_record_adopt_loop();
        install_handlers();
    }
    if (failure == NULL) {
        failure = replace_record(fd, path, durable);
    }
    if (failure == NULL) {
        record.caught_up = false;
        record.crash_written = false;
        record.fd = fd;
    } else {
        struct log_line line;

        log_begin(&line, LOG_WARN, "crash_record_failed");
        log_text(&line, "path", path);
        log_text(&line, "reason", failure);
        log_end(&line);
        if (fd >= 0) {
            (void)close(fd); /* the failure has been logged */
        }
    }
    mem_free(path);
    return marker();
}

/* Moves the marker from the file to ordinary memory. */
static void unmap_file(void)
{
    zxid_t applying = *marker();

    CHECK(map_page(-1));
    /* Order the new mapping before the watchdog's reads of the marker. */
    __atomic_store_n(marker(), applying, __ATOMIC_RELEASE);
}

void crash_record_caught_up(void)
{
    if (record.fd < 0 || record.caught_up) {
        return;
    }
    record.caught_up = true;
    record.header.series = (struct crash_series){0};
    /* A failed write affects only the diagnosis. */
    (void)write_header(record.fd, PHASE_UNMAPPED, HEADER_SIZE);
    unmap_file();
}

void crash_record_close(void)
{
    int fd = atomic_exchange(&record.fd, -1);

    if (fd >= 0) {
        unmap_file();
        /* A failed write affects only the diagnosis. */
        (void)write_header(fd, PHASE_STOPPED, RECORD_SIZE);
        (void)close(fd);
    }
}
