/* corral-bench, which generates load on any ZooKeeper-compatible server and
 * measures latencies. */
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "admin/security_options.h"
#include "base/array_size.h"
#include "base/mem.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/auth/secure.h"
#include "config.h"
#include "tools/bench/bench.h"

static const char usage[] =
    "usage: corral-bench [options] WORKLOAD\n"
    "\n"
    "Workloads\n"
    "  get        read random keys (getData)\n"
    "  set        write random keys (setData)\n"
    "  mixed      read and write random keys; see --reads\n"
    "  create     create new keys until there are --keys of them\n"
    "  delete     delete all keys\n"
    "  multi      send multi requests of --ops setData operations each\n"
    "  connect    repeatedly connect, create a session and close it\n"
    "  watch      repeatedly notify --connections - 1 watchers of one change\n"
    "  idle       keep sessions open that send only pings\n"
    "  populate   create all keys\n"
    "  gap        measure failover: write one key per connection, resuming\n"
    "             sessions and retrying on other servers; report the longest\n"
    "             outage and verify that no acknowledged write was lost\n"
    "\n"
    "Options\n"
    "  -s, --server HOST:PORT[,HOST:PORT...]\n"
    "                           servers, used in round-robin order\n"
    "                           (default: 127.0.0.1:2181)\n"
    "      --to ROLE            servers to connect to: all, leader, "
    "followers,\n"
    "                           observers or first (default: all)\n"
    "  -c, --connections N      number of connections (default: 10)\n"
    "  -d, --depth N            outstanding requests per connection (default: "
    "1)\n"
    "  -b, --size BYTES         data size of each key (default: 100 bytes)\n"
    "  -k, --keys N             number of keys (default: 1000)\n"
    "  -t, --seconds S          measurement duration (default: 5 seconds)\n"
    "  -w, --warmup S           warmup before measuring (default: 1 second)\n"
    "  -n, --requests N         stop after N requests instead of after "
    "--seconds\n"
    "  -r, --rate N             send N requests per second on a fixed "
    "schedule,\n"
    "                           and measure latency from the scheduled time\n"
    "                           (default: no limit; 1000 for gap)\n"
    "      --reads PERCENT      percentage of reads for mixed (default: 90)\n"
    "      --ops N              operations per multi request (default: 10)\n"
    "      --path PATH          root znode of the keys (default: "
    "/corral-bench)\n"
    "      --per-parent N       keys per parent znode (default: 10000)\n"
    "      --timeout MS         session timeout (default: 30000 ms)\n"
    "      --digest USER:PASSWORD\n"
    "                           authenticate each connection with these "
    "credentials\n"
    "      --seed N             random seed (default: 1)\n"
    "  -p, --pid PID[,PID...]   report the CPU and memory use of these "
    "processes\n"
    "      --marks              for gap, start a new reporting interval at "
    "each\n"
    "                           line of standard input and stop at end of "
    "input;\n"
    "                           \"running\" is printed when measurement "
    "starts\n"
    "      --filled             use existing keys instead of creating them\n"
    "      --keep               do not delete the keys afterward\n"
    "      --json               print the results as one JSON object\n"
    "      --no-progress        do not print progress to standard "
    "error\n" ACCESS_USAGE "      --help, --version\n";

/* The command-line options. "at" is the offset of the option's field in struct
 * bench_options. */
static const struct parameter {
    const char *name;
    char letter; /* the short option, or 0 if there is none */
    enum {
        NUMBER,
        REAL,
        SWITCH,
        TEXT,
        MS,
        TO,
        PATH,
        PIDS,
        SHOW_HELP,
        SHOW_VERSION
    } kind;
    size_t at;
    /* The valid range of a number. For a switch, min is the value to set. */
    double min, max;
} parameters[] = {
#define AT(member) offsetof(struct bench_options, member)
    {"server", 's', TEXT, AT(hosts), 0, 0},
    {"hosts", 0, TEXT, AT(hosts), 0, 0},
    {"connections", 'c', NUMBER, AT(connections), 1, 1e6},
    {"depth", 'd', NUMBER, AT(depth), 1, 1e5},
    {"size", 'b', NUMBER, AT(size), 0, 1e6},
    {"keys", 'k', NUMBER, AT(keys), 1, 1e7},
    {"seconds", 't', REAL, AT(seconds), 0.01, 1e6},
    {"warmup", 'w', REAL, AT(warmup), 0, 1e6},
    {"requests", 'n', NUMBER, AT(requests), 1, (double)UINT64_MAX},
    {"rate", 'r', REAL, AT(rate), 0.001, 1e8},
    {"pid", 'p', PIDS, AT(pids), 0, 0},
    {"to", 0, TO, AT(to), 0, 0},
    {"reads", 0, NUMBER, AT(reads_percent), 0, 100},
    {"ops", 0, NUMBER, AT(multi_ops), 1, 1e4},
    {"path", 0, PATH, AT(path), 0, 0},
    {"per-parent", 0, NUMBER, AT(per_parent), 1, 1e7},
    {"timeout", 0, MS, AT(timeout_ms), 1, INT32_MAX},
    {"digest", 0, TEXT, AT(digest), 0, 0},
    {"seed", 0, NUMBER, AT(seed), 0, (double)UINT64_MAX},
    {"marks", 0, SWITCH, AT(marks), true, 0},
    {"filled", 0, SWITCH, AT(filled), true, 0},
    {"keep", 0, SWITCH, AT(keep), true, 0},
    {"json", 0, SWITCH, AT(json), true, 0},
    {"no-progress", 0, SWITCH, AT(progress), false, 0},
    {"help", 0, SHOW_HELP, 0, 0, 0},
    {"version", 0, SHOW_VERSION, 0, 0, 0},
#undef AT
};

enum {
    PARAMETERS = ARRAY_SIZE(parameters),
    /* Base values for the codes of long options. getopt_long() returns the base
     * plus either an index into parameters or an enum security_option. */
    CODE_PARAMETER = 256,
    CODE_ACCESS = 1024
};

static _Noreturn void exit_with_usage_error(const char *what, const char *value)
{
    (void)fprintf(stderr, "corral-bench: %s: %s\n", what, value);
    exit(2);
}

static _Noreturn void exit_with_invalid_number(const char *option,
                                               const char *text,
                                               const char *kind, double min,
                                               double max)
{
    if (max >= (double)UINT64_MAX) {
        (void)fprintf(stderr,
                      "corral-bench: invalid --%s value (expected %s of at "
                      "least %.15g): %s\n",
                      option, kind, min, text);
    } else {
        (void)fprintf(stderr,
                      "corral-bench: invalid --%s value (expected %s from "
                      "%.15g to %.15g): %s\n",
                      option, kind, min, max, text);
    }
    exit(2);
}

static uint64_t parse_integer(const char *option, const char *text, double min,
                              double max)
{
    char *end;
    unsigned long long value;

    errno = 0;
    value = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || (double)value < min ||
        (double)value > max) {
        exit_with_invalid_number(option, text, "an integer", min, max);
    }
    return value;
}

static double parse_double(const char *option, const char *text, double min,
                           double max)
{
    char *end;
    double value = strtod(text, &end);

    if (end == text || *end != '\0' || !(value >= min && value <= max)) {
        exit_with_invalid_number(option, text, "a number", min, max);
    }
    return value;
}

static enum bench_to parse_target_role(const char *text)
{
    static const char *const names[] = {"all", "leader", "followers",
                                        "observers", "first"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (strcmp(text, names[i]) == 0) {
            return (enum bench_to)i;
        }
    }
    exit_with_usage_error("invalid --to value (expected all, leader, "
                          "followers, observers or first)",
                          text);
}

static void parse_pids(struct bench_pids *pids, const char *text)
{
    char *list = mem_copy_text(text);
    char *rest = NULL;

    pids->count = 0;
    for (char *pid = strtok_r(list, ",", &rest); pid != NULL;
         pid = strtok_r(NULL, ",", &rest)) {
        if (pids->count == BENCH_PIDS_MAX) {
            exit_with_usage_error(
                "too many process IDs for --pid (the maximum is 64)", text);
        }
        pids->items[pids->count++] =
            (long)parse_integer("pid", pid, 1, INT32_MAX);
    }
    mem_free(list);
}

static void apply_option(struct bench_options *options,
                         const struct parameter *parameter)
{
    void *to = (char *)options + parameter->at;

    switch (parameter->kind) {
        case NUMBER:
            *(uint64_t *)to = parse_integer(parameter->name, optarg,
                                            parameter->min, parameter->max);
            break;
        case REAL:
            *(double *)to = parse_double(parameter->name, optarg,
                                         parameter->min, parameter->max);
            break;
        case SWITCH:
            *(bool *)to = parameter->min != 0;
            break;
        case MS:
            *(int32_t *)to = (int32_t)parse_integer(
                parameter->name, optarg, parameter->min, parameter->max);
            break;
        case TO:
            options->to = parse_target_role(optarg);
            break;
        case PIDS:
            parse_pids(&options->pids, optarg);
            break;
        case PATH:
            if (optarg[0] != '/' || strlen(optarg) > BENCH_PATH_MAX - 64 ||
                optarg[1] == '\0') {
                exit_with_usage_error(
                    "invalid --path value (expected an absolute path other "
                    "than /, of at most 448 bytes)",
                    optarg);
            }
            options->path = optarg;
            break;
        case TEXT:
            *(const char **)to = optarg;
            break;
        case SHOW_HELP:
            (void)fputs(usage, stdout);
            exit(0);
        case SHOW_VERSION:
            (void)puts("corral-bench " PACKAGE_VERSION);
            exit(0);
    }
}

static void parse_options(struct bench_options *options,
                          struct security_options *access, int argc,
                          char **argv)
{
    char letters[2 * PARAMETERS + 1] = "";
    struct option list[PARAMETERS + ACCESS_OPTIONS + 1] = {
#define X(id, name, value, help)                                              \
    [PARAMETERS + (id)] = {name,                                              \
                           (value) == NULL ? no_argument : required_argument, \
                           NULL, CODE_ACCESS + (id)},
        ACCESS_MAP(X)
#undef X
    };
    size_t letters_len = 0;
    int code;

    for (int i = 0; i < PARAMETERS; i++) {
        const struct parameter *parameter = &parameters[i];
        bool alone = parameter->kind == SWITCH ||
                     parameter->kind == SHOW_HELP ||
                     parameter->kind == SHOW_VERSION;

        list[i] = (struct option){parameter->name,
                                  alone ? no_argument : required_argument, NULL,
                                  CODE_PARAMETER + i};
        if (parameter->letter != 0) {
            letters[letters_len++] = parameter->letter;
            letters[letters_len++] = ':';
        }
    }
    while ((code = getopt_long(argc, argv, letters, list, NULL)) != -1) {
        int index = code - CODE_PARAMETER;

        if (code >= CODE_ACCESS) {
            if (!security_set_option(access,
                                     (enum security_option)(code - CODE_ACCESS),
                                     optarg)) {
                exit_with_usage_error("invalid TLS or SASL option",
                                      access->why);
            }
            continue;
        }
        for (int i = 0; code < CODE_PARAMETER && i < PARAMETERS; i++) {
            index = parameters[i].letter == code ? i : index;
        }
        if (index < 0) { /* getopt_long() has already printed an error. */
            (void)fputs(usage, stderr);
            exit(2);
        }
        apply_option(options, &parameters[index]);
    }
}

static void set_up_tls_and_sasl(struct security_options *given,
                                struct bench_access *access)
{
    struct corral_options options;

    security_prompt_for_password(given);
    options = security_client_options(given);

    if (secure_create(&options, &access->secure) != CORRAL_OK ||
        sasl_user_create(&options, &access->user) != CORRAL_OK) {
        exit_with_usage_error("cannot set up TLS or SASL", corral_reason());
    }
}

int main(int argc, char **argv)
{
    struct bench_options options = {.hosts = "127.0.0.1:2181",
                                    .path = "/corral-bench",
                                    .connections = 10,
                                    .depth = 1,
                                    .size = 100,
                                    .keys = 1000,
                                    .per_parent = 10000,
                                    .seconds = 5,
                                    .warmup = 1,
                                    .reads_percent = 90,
                                    .multi_ops = 10,
                                    .seed = 1,
                                    .timeout_ms = 30000,
                                    .progress = true};
    struct bench_result result = {.cpu_s = -1};
    struct security_options given = {.tls_chosen = false};
    struct bench_access access = {.secure = NULL};
    struct rlimit files;
    int code;

    if (!security_read_environment(&given)) {
        exit_with_usage_error("invalid TLS or SASL option", given.why);
    }
    parse_options(&options, &given, argc, argv);
    if (optind != argc - 1) {
        (void)fputs(usage, stderr);
        return 2;
    }
    options.work = argv[optind];
    if (strcmp(options.work, "gap") == 0) {
        options.keys = options.connections;
        options.rate = options.rate > 0 ? options.rate : 1000;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    set_up_tls_and_sasl(&given, &access);
    access.digest = options.digest;
    if (bench_servers_resolve(&options.servers, options.hosts, options.to,
                              &access) != 0) {
        bench_servers_deinit(&options.servers);
        return 1;
    }
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    result.hist = MEM_NEW(struct bench_hist);
    result.spread = MEM_NEW(struct bench_hist);
    code = bench_run(&options, &result);
    if (code == 0) {
        if (options.progress) {
            (void)fprintf(stderr, "\r%70s\r", "");
        }
        if (options.json) {
            bench_print_json(&options, &result);
        } else {
            bench_print_text(&options, &result);
        }
        /* Exit with an error if any operation failed, because the results are
         * then meaningless. */
        code = result.errors > 0 ? 1 : 0;
    }
    mem_free(result.hist);
    mem_free(result.spread);
    mem_free(result.gap.marks);
    bench_servers_deinit(&options.servers);
    secure_release(access.secure);
    sasl_user_destroy(access.user);
    security_options_deinit(&given);
    return code;
}
