/* Measures the floor: the least that a durable write to three servers can cost
 * on this machine.
 *
 * Usage: floor RATE SECONDS
 *
 * A client, a leader and two followers communicate over loopback TCP. Each is
 * a process with one thread and no data structures. The leader forwards each
 * write to the followers, every server appends the write to a log and syncs
 * the log, and the leader replies after the first acknowledgement. Writes that
 * arrive together share a sync.
 *
 * The logs are temporary files in the current directory. The program prints
 * the servers' costs per write and the client's latency as a JSON object. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
    SERVERS = 3,
    RECORD_SIZE = 160, /* a value of 100 bytes, a path and a header */
    BLOCK_SIZE = 4096,
    LOG_SIZE = 32 << 20,
    BUFFER_SIZE = 2048 * RECORD_SIZE,
    ACKS_MAX = 512
};

struct log {
    int fd;
    off_t end;
};

/* The two endpoints of a TCP connection. */
struct connection {
    int sender, receiver;
};

/* The latency of each write in microseconds. corral-bench counts from the time
 * at which a write was due, which includes the client's delay in waking up. */
struct latencies {
    double *since_due, *since_sent;
};

static char buffer[BUFFER_SIZE];

static void must(bool success, const char *operation)
{
    if (!success) {
        perror(operation);
        exit(1);
    }
}

static double now_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void disable_nagle(int fd)
{
    int on = 1;

    must(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0,
         "setsockopt");
}

static struct connection connect_loopback(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr *generic = (struct sockaddr *)&address;
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct connection ends = {.sender = socket(AF_INET, SOCK_STREAM, 0)};

    must(bind(listener, generic, size) == 0 && listen(listener, 1) == 0 &&
             getsockname(listener, generic, &size) == 0,
         "listen");
    must(connect(ends.sender, generic, size) == 0, "connect");
    ends.receiver = accept(listener, NULL, NULL);
    must(ends.receiver >= 0, "accept");
    close(listener);
    disable_nagle(ends.sender);
    disable_nagle(ends.receiver);
    return ends;
}

/* Creates a log that is already filled with zeros, so that syncing an append
 * does not have to update the file's metadata. */
static struct log create_log(void)
{
    char name[] = "floor-XXXXXX";
    struct log log = {.fd = mkstemp(name)};

    must(log.fd >= 0 && unlink(name) == 0, "create a log");
    for (off_t offset = 0; offset < LOG_SIZE; offset += BLOCK_SIZE) {
        must(pwrite(log.fd, buffer, BLOCK_SIZE, offset) == BLOCK_SIZE,
             "fill a log");
    }
    must(fsync(log.fd) == 0, "sync a log");
    (void)posix_fadvise(log.fd, 0, 0, POSIX_FADV_DONTNEED);
    return log;
}

static void append(struct log *log, ssize_t size)
{
    if (log->end + size > LOG_SIZE) {
        log->end = 0;
    }
    must(pwrite(log->fd, buffer, (size_t)size, log->end) == size &&
             fdatasync(log->fd) == 0,
         "append to a log");
    log->end += size;
}

static void send_bytes(int fd, size_t size)
{
    must(write(fd, buffer, size) == (ssize_t)size, "send");
}

/* Runs a follower until the leader exits. An acknowledgement is the total
 * number of bytes that the follower has synced. */
static void follow(int leader, struct log *log)
{
    uint64_t synced = 0;
    ssize_t size;

    while ((size = read(leader, buffer, sizeof(buffer))) > 0) {
        append(log, size);
        synced += (uint64_t)size;
        if (write(leader, &synced, sizeof(synced)) < 0) {
            return;
        }
    }
}

/* Reads a follower's acknowledgements, and returns the latest. */
static uint64_t read_acks(int follower)
{
    uint64_t acks[ACKS_MAX];
    ssize_t size = read(follower, acks, sizeof(acks));

    must(size >= (ssize_t)sizeof(acks[0]), "read an acknowledgement");
    return acks[(size_t)size / sizeof(acks[0]) - 1];
}

/* Runs the leader until the client disconnects. */
static void lead(const struct connection connections[SERVERS], struct log *log)
{
    int client = connections[0].receiver;
    struct pollfd fds[SERVERS] = {{client, POLLIN, 0},
                                  {connections[1].sender, POLLIN, 0},
                                  {connections[2].sender, POLLIN, 0}};
    uint64_t answered = 0;

    while (poll(fds, SERVERS, -1) > 0) {
        for (int i = 1; i < SERVERS; i++) {
            uint64_t synced = fds[i].revents != 0 ? read_acks(fds[i].fd) : 0;

            while (answered < synced) {
                size_t size = synced - answered < BUFFER_SIZE
                                  ? (size_t)(synced - answered)
                                  : BUFFER_SIZE;

                send_bytes(client, size);
                answered += size;
            }
        }
        if (fds[0].revents != 0) {
            ssize_t size = read(client, buffer, sizeof(buffer));

            if (size <= 0) {
                return;
            }
            send_bytes(fds[1].fd, (size_t)size);
            send_bytes(fds[2].fd, (size_t)size);
            append(log, size);
        }
    }
}

/* Starts the leader (server 0) and the followers, and returns the client's
 * socket. Server i receives writes on connection i. Unused sending sockets are
 * closed, so that the servers exit in turn after the client disconnects. */
static int start_servers(void)
{
    struct connection connections[SERVERS];
    struct log logs[SERVERS];

    for (int i = 0; i < SERVERS; i++) {
        logs[i] = create_log();
        connections[i] = connect_loopback();
    }
    for (int i = 0; i < SERVERS; i++) {
        pid_t pid = fork();

        must(pid >= 0, "fork");
        if (pid == 0) {
            close(connections[0].sender);
            if (i == 0) {
                lead(connections, &logs[i]);
            } else {
                close(connections[i].sender);
                follow(connections[i].receiver, &logs[i]);
            }
            exit(0);
        }
        close(connections[i].receiver);
        if (i > 0) {
            close(connections[i].sender);
        }
    }
    return connections[0].sender;
}

static void run_client(int leader, long rate, long count,
                       struct latencies latencies)
{
    struct pollfd reply = {leader, POLLIN, 0};
    double start = now_us();
    long sent = 0, answered = 0, received_bytes = 0;

    /* Wake up as punctually as corral-bench, which uses a timerfd. */
    (void)prctl(PR_SET_TIMERSLACK, 1UL);
    while (answered < count) {
        double now = now_us();
        double due = start + (double)sent * 1e6 / (double)rate;
        long wait_ns = (long)((due - now) * 1e3);
        struct timespec wait = {wait_ns / 1000000000, wait_ns % 1000000000};

        if (sent < count && wait_ns <= 0) {
            latencies.since_due[sent] = -due;
            latencies.since_sent[sent++] = -now;
            send_bytes(leader, RECORD_SIZE);
        } else if (ppoll(&reply, 1, sent < count ? &wait : NULL, NULL) > 0) {
            ssize_t size = read(leader, buffer, sizeof(buffer));

            must(size > 0, "read a reply");
            received_bytes += size;
            now = now_us();
            for (; answered < received_bytes / RECORD_SIZE; answered++) {
                latencies.since_due[answered] += now;
                latencies.since_sent[answered] += now;
            }
        }
    }
}

static int compare_doubles(const void *left, const void *right)
{
    double a = *(const double *)left, b = *(const double *)right;

    return (a > b) - (a < b);
}

static double microseconds(struct timeval time)
{
    return (double)time.tv_sec * 1e6 + (double)time.tv_usec;
}

static void print_results(long count, struct latencies latencies)
{
    struct rusage usage;

    must(getrusage(RUSAGE_CHILDREN, &usage) == 0, "getrusage");
    qsort(latencies.since_due, (size_t)count, sizeof(double), compare_doubles);
    qsort(latencies.since_sent, (size_t)count, sizeof(double), compare_doubles);
    printf("{\"cpu_us\": %.1f, \"disk_bytes\": %.0f, \"p50_us\": %.1f, "
           "\"p99_us\": %.1f, \"p50_since_sent_us\": %.1f}\n",
           (microseconds(usage.ru_utime) + microseconds(usage.ru_stime)) /
               (double)count,
           (double)usage.ru_oublock * 512 / (double)count,
           latencies.since_due[count / 2],
           latencies.since_due[count * 99 / 100],
           latencies.since_sent[count / 2]);
}

int main(int argc, char **argv)
{
    long rate = argc == 3 ? strtol(argv[1], NULL, 10) : 0;
    long count = rate > 0 ? (long)((double)rate * strtod(argv[2], NULL)) : 0;
    struct latencies latencies;
    int leader, status;

    if (count <= 0) {
        fputs("usage: floor RATE SECONDS\n", stderr);
        return 2;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    leader = start_servers();
    latencies.since_due = calloc((size_t)count, sizeof(double));
    latencies.since_sent = calloc((size_t)count, sizeof(double));
    must(latencies.since_due != NULL && latencies.since_sent != NULL, "calloc");
    run_client(leader, rate, count, latencies);
    close(leader);
    while (wait(&status) > 0) {
        must(status == 0, "run a server");
    }
    print_results(count, latencies);
    free(latencies.since_due);
    free(latencies.since_sent);
    return 0;
}
