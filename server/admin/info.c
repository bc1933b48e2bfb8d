/* Implements the commands that report the configuration, the environment and
 * disk usage. */
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "proto/server_id.h"
#include "server/admin/admin_internal.h"
#include "server/config/config.h"
#include "server/membership/membership.h"

bool admin_dirs(struct admin_job *job, struct buf *out)
{
    const struct store_stats *stats = &job->view.store;

    if (job->as_json) {
        json_int(&job->json, "datadir_size", (int64_t)stats->data_bytes);
        json_int(&job->json, "logdir_size", (int64_t)stats->log_bytes);
    } else {
        buf_printf(out, "datadir_size: %" PRIu64 "\nlogdir_size: %" PRIu64 "\n",
                   stats->data_bytes, stats->log_bytes);
    }
    return true;
}

static void print_ensemble(const struct config *config,
                           const struct membership *membership, struct buf *out)
{
    const struct server_line *self = membership_own_line(membership);

    if (self == NULL) {
        return;
    }
    buf_printf(out,
               "initLimit=%d\nsyncLimit=%d\nelectionAlg=3\n"
               "electionPort=%u\nquorumPort=%u\npeerType=%d\n"
               "membership: \n",
               config->init_limit, config->sync_limit, self->election_port,
               self->quorum_port, self->observer ? 1 : 0);
    membership_format(membership, out);
}

static uint64_t displayed_server_id(const struct membership *membership)
{
    return membership->ensemble ? server_number(membership->my_id) : 0;
}

static void add_configuration_fields(struct admin_job *job)
{
    const struct config *config = job->view.config;
    struct json *json = &job->json;

    json_int(json, "client_port", job->view.client_port);
    json_text(json, "data_dir", config->data_dir);
    json_text(json, "data_log_dir", config->log_dir);
    json_int(json, "tick_time", config->tick_ms);
    json_int(json, "max_client_cnxns", config->conns_per_address_max);
    json_int(json, "min_session_timeout", config->session_timeout_ms_min);
    json_int(json, "max_session_timeout", config->session_timeout_ms_max);
    json_int(json, "server_id",
             (int64_t)displayed_server_id(job->view.membership));
    json_int(json, "client_port_listen_backlog", config->listen_backlog);
}

bool admin_conf(struct admin_job *job, struct buf *out)
{
    const struct config *config = job->view.config;
    const struct store_stats *stats = &job->view.store;

    if (job->as_json) {
        add_configuration_fields(job);
        return true;
    }
    buf_printf(out,
               "clientPort=%d\nsecureClientPort=%d\n"
               "dataDir=%s\ndataDirSize=%" PRIu64 "\n"
               "dataLogDir=%s\ndataLogSize=%" PRIu64 "\n",
               config->client_port_given ? job->view.client_port : -1,
               config->secure_port != 0 ? config->secure_port : -1,
               config->data_dir, stats->data_bytes, config->log_dir,
               stats->log_bytes);
    buf_printf(out,
               "tickTime=%d\nmaxClientCnxns=%u\nminSessionTimeout=%d\n"
               "maxSessionTimeout=%d\nclientPortListenBacklog=%d\n"
               "serverId=%" PRIu64 "\n",
               config->tick_ms, config->conns_per_address_max,
               config->session_timeout_ms_min, config->session_timeout_ms_max,
               config->listen_backlog,
               displayed_server_id(job->view.membership));
    if (job->view.membership->ensemble) {
        print_ensemble(config, job->view.membership, out);
    }
    return true;
}

/* Returns the effective configuration. For secrets, it shows only whether they
 * are set. */
bool admin_initial_conf(struct admin_job *job, struct buf *out)
{
    const struct membership *membership = job->view.membership;
    struct buf text = {0};

    (void)out;
    config_print_with_members(
        job->view.config, membership->servers, membership->servers_count,
        membership->ensemble ? membership->votes_escaped : NULL, &text);
    json_slice(&job->json, "initial_configuration", buf_bytes(&text));
    buf_deinit(&text);
    return true;
}

static void print_property(struct admin_job *job, struct buf *out,
                           const char *name, const char *value)
{
    if (value == NULL) {
        value = "<NA>";
    }
    if (job->as_json) {
        json_text(&job->json, name, value);
    } else {
        buf_printf(out, "%s=%s\n", name, value);
    }
}

static void print_system_properties(struct admin_job *job, struct buf *out)
{
    struct utsname system;

    print_property(job, out, "java.io.tmpdir", "/tmp");
    print_property(job, out, "java.compiler", NULL);
    if (uname(&system) == 0) {
        /* Java reports this architecture as amd64. */
        bool amd = strcmp(system.machine, "x86_64") == 0;

        print_property(job, out, "os.name", system.sysname);
        print_property(job, out, "os.arch", amd ? "amd64" : system.machine);
        print_property(job, out, "os.version", system.release);
    }
}

static void print_user_properties(struct admin_job *job, struct buf *out)
{
    struct passwd entry, *user = NULL;
    char text[1024];
    char *directory = realpath(".", NULL); /* allocated with malloc() */

    /* A passwd entry that does not fit in text is treated as missing. */
    (void)getpwuid_r(geteuid(), &entry, text, sizeof(text), &user);
    print_property(job, out, "user.name", user != NULL ? user->pw_name : NULL);
    print_property(job, out, "user.home", user != NULL ? user->pw_dir : NULL);
    print_property(job, out, "user.dir", directory);
    free(directory);
}

/* Returns the resident memory of this process in bytes, or 0 if it is
 * unknown. */
static uint64_t resident_bytes(void)
{
    FILE *file = fopen("/proc/self/statm", "re");
    uint64_t all, resident = 0;

    if (file != NULL) {
        if (fscanf(file, "%" SCNu64 " %" SCNu64, &all, &resident) != 2) {
            resident = 0;
        }
        (void)fclose(file); /* The file was only read. */
    }
    return resident * (uint64_t)sysconf(_SC_PAGESIZE);
}

static void print_memory_property(struct admin_job *job, struct buf *out,
                                  const char *name, uint64_t bytes)
{
    char text[32];

    (void)snprintf(text, sizeof(text), "%" PRIu64 "MB", bytes >> 20);
    print_property(job, out, name, text);
}

/* Prints the same properties in the same order as ZooKeeper, because scripts
 * depend on them. Java-specific properties are shown as <NA>. */
bool admin_envi(struct admin_job *job, struct buf *out)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    struct buf version = {0};
    char host[256] = "";

    if (!job->as_json) {
        buf_append_text(out, "Environment:\n");
    }
    admin_version(&version);
    print_property(job, out, "zookeeper.version", buf_text(&version));
    buf_deinit(&version);
    /* On failure, host stays empty. */
    (void)gethostname(host, sizeof(host) - 1);
    print_property(job, out, "host.name", host);
    print_property(job, out, "java.version", NULL);
    print_property(job, out, "java.vendor", NULL);
    print_property(job, out, "java.home", NULL);
    print_property(job, out, "java.class.path", NULL);
    print_property(job, out, "java.library.path", NULL);
    print_system_properties(job, out);
    print_user_properties(job, out);
    print_memory_property(job, out, "jvm.memory.free",
                          (uint64_t)sysconf(_SC_AVPHYS_PAGES) * page);
    print_memory_property(job, out, "jvm.memory.max",
                          (uint64_t)sysconf(_SC_PHYS_PAGES) * page);
    print_memory_property(job, out, "jvm.memory.total", resident_bytes());
    return true;
}

/* Reports the Java system properties that also apply to a native process. */
bool admin_properties(struct admin_job *job, struct buf *out)
{
    print_system_properties(job, out);
    print_user_properties(job, out);
    return true;
}
