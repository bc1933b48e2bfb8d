/* Polls the quorum oracle file named by oraclePath. */
#include "server/process/oracle.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/log.h"
#include "base/text_file.h"

#define POLL_INTERVAL_MS 1000

bool oracle_poll(struct oracle *oracle, const char *path, int64_t now_ms)
{
    bool before = oracle->yes, was_malformed = oracle->malformed;
    struct buf text = {0};
    uint8_t bytes[16];
    const char *why;
    ssize_t len = 0;
    int fd;

    if (path == NULL || now_ms - oracle->polled_ms < POLL_INTERVAL_MS) {
        return oracle->yes;
    }
    oracle->polled_ms = now_ms;
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0) {
        len = read(fd, bytes, sizeof(bytes));
        (void)close(fd); /* the file was only read */
    }
    /* A missing file counts as a refusal. */
    oracle->malformed =
        text_decode(slice_make(bytes, len > 0 ? (size_t)len : 0), &text,
                    &why) != 0;
    oracle->yes = !oracle->malformed && text.len > 0 && text.data[0] == '1';
    if (oracle->malformed && !was_malformed) {
        log_single_field(LOG_ERROR, "oracle_unreadable", "reason", why);
    }
    buf_deinit(&text);
    if (oracle->yes != before) {
        log_event(LOG_WARN, "oracle", "alone=%s", oracle->yes ? "yes" : "no");
    }
    return oracle->yes;
}
