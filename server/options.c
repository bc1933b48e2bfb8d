/* Parses corrald's command line. */
#include "server/options.h"

#include <config.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/parse.h"
#include "proto/recovery.h"
#include "server/config/config.h"

enum { EXIT_USAGE = 2 };

/* Converts the name of an option's value, or NULL for a flag, for getopt. */
#define HAS_ARGUMENT(value) \
    _Generic((value), void * : no_argument, default : required_argument)

static const char usage[] =
    "usage: corrald [options] [zoo.cfg]\n"
    "\n"
    "Run a ZooKeeper-compatible coordination server. Without a configuration "
    "file,\n"
    "corrald listens on 127.0.0.1:2181 and stores its data in ./corral-data.\n"
    "\n"
    "Server options:\n"
    "  -d, --data-dir DIR       store data in DIR (overrides dataDir)\n"
    "  -p, --port N             listen for clients on port N; 0 selects a free "
    "port\n"
    "  -l, --log-level LEVEL    error, warn, info (default) or debug\n"
    "      --log-file FILE      log to FILE instead of standard error; the "
    "file is\n"
    "                           reopened on SIGHUP\n"
    "      --ephemeral          run a temporary server for tests, with data "
    "in\n"
    "                           memory and a free port; prints HOST:PORT "
    "first\n"
    "      --login-link         print a web console URL that contains the "
    "operator's\n"
    "                           password and logs the browser in\n"
    "      --bootstrap          allow a server without data to form a new "
    "ensemble;\n"
    "                           refused at later starts\n"
    "      --import-first       import any ZooKeeper data in dataDir, unless "
    "this\n"
    "                           server has already served with Corral\n"
    "\n"
    "Adding this server to a running ensemble:\n"
    "      --join HOST[:PORT]   fetch the settings from this member, and "
    "become a\n"
    "                           voter; ignored once the server is a member\n"
    "      --advertise ADDRESS  this server's HOST[:2888:3888][;2181] "
    "(default:\n"
    "                           the name in its certificate, or the host "
    "name)\n"
    "      --tls-dir DIR        an administrator's certificate directory\n"
    "      --auth-file FILE     an administrator's credentials; --auth and "
    "the\n"
    "                           TLS and SASL options of corral(1) also work\n"
    "\n"
    "Maintenance options (these perform one task and exit):\n"
    "      --check-config FILE  validate FILE and print the effective "
    "settings\n"
    "      --import DIR         import the ZooKeeper data directory DIR\n"
    "      --import-log DIR     with --import: ZooKeeper's dataLogDir, if "
    "separate\n"
    "      --check              with --import: verify the data but write "
    "nothing\n"
    "      --export DIR         export a stopped server's data in ZooKeeper's "
    "format\n"
    "      --without-subtree-acls\n"
    "                           with --export: accept that ZooKeeper does not\n"
    "                           enforce subtree ACLs\n"
    "      --quarantine         quarantine a stopped server's data, so that "
    "the\n"
    "                           server resynchronizes from the ensemble on "
    "startup\n"
    "      --new-ensemble       form a new ensemble from this server's data, "
    "after\n"
    "                           quorum loss or after restoring older data\n"
    "      --yes                with --new-ensemble or --quarantine: do not "
    "ask for\n"
    "                           confirmation\n"
    "      --min-zxid ZXID      with --new-ensemble: make all new zxids and\n"
    "                           fencing tokens greater than ZXID\n"
    "      --keep-sessions      with --new-ensemble: do not close the "
    "sessions;\n"
    "                           safe only if no write was lost\n"
    "      --no-lock-wait       with --new-ensemble: grant locks at once; "
    "safe\n"
    "                           only if all former lock holders have stopped\n"
    "\n"
    "Other options:\n"
    "  -h, --help               print this help and exit\n"
    "  -V, --version            print the version and exit\n"
    "\n"
    "When the server is ready, it prints its client address and the URL of its "
    "web\n"
    "console. SIGTERM and SIGINT shut it down cleanly.\n";

static int parse_log_level(const char *name)
{
    static const char *const names[] = {[LOG_ERROR] = "error",
                                        [LOG_WARN] = "warn",
                                        [LOG_INFO] = "info",
                                        [LOG_DEBUG] = "debug"};

    for (int i = 0; i < (int)(ARRAY_SIZE(names)); i++) {
        if (strcmp(name, names[i]) == 0) {
            return i;
        }
    }
    return -1;
}

static int usage_error(const char *what, const char *value)
{
    (void)fprintf(stderr, "corrald: %s: %s (see corrald --help)\n", what,
                  value);
    return EXIT_USAGE;
}

/* Checks a path argument for obvious typos. Prints an error and returns false
 * if it finds one. */
static bool check_path_argument(const char *path)
{
    const char *typo = config_path_typo(path);

    if (typo != NULL) {
        (void)usage_error(typo, path);
    }
    return typo == NULL;
}

static int add_credential(int option, struct join_options *join)
{
    if (join->credentials_count == JOIN_CREDENTIALS_MAX) {
        return usage_error("too many options", "--auth, --tls or --sasl");
    }
    join->credentials[join->credentials_count++] =
        (struct join_credential){.option = option, .value = optarg};
    return -1;
}

/* Stores one command-line option in options. Returns -1 to continue, or the
 * status with which the process must exit. */
static int handle_option(int option, struct options *options)
{
    int64_t port;

    if (option >= JOIN_AUTH) {
        return add_credential(option, &options->join);
    }
    switch (option) {
        case 'd':
            options->data_dir = optarg;
            return check_path_argument(optarg) ? -1 : EXIT_USAGE;
        case 'p':
            if (!parse_int(slice_from_text(optarg), PARSE_SPACE | PARSE_PLUS, 0,
                           UINT16_MAX, &port)) {
                return usage_error("invalid port number (expected 0 to 65535)",
                                   optarg);
            }
            options->port = (int)port;
            return -1;
        case 'l':
            options->log_level = parse_log_level(optarg);
            return options->log_level >= 0
                       ? -1
                       : usage_error("invalid log level (expected error, warn, "
                                     "info or debug)",
                                     optarg);
        case 'f':
            options->log_file = optarg;
            return check_path_argument(optarg) ? -1 : EXIT_USAGE;
        case 'E':
            options->ephemeral = true;
            return -1;
        case 'U':
            options->login_link = true;
            return -1;
        case 'b':
            options->bootstrap = true;
            return -1;
        case 'N':
            options->new_ensemble = true;
            return -1;
        case 'S':
            options->set_aside = true;
            return -1;
        case 'y':
            options->recovery.assume_yes = true;
            return -1;
        case 'K':
            options->recovery.keep_sessions = true;
            return -1;
        case 'W':
            options->recovery.no_lock_wait = true;
            return -1;
        case 'Z':
            return recovery_parse_zxid(optarg, &options->recovery.min_zxid)
                       ? -1
                       : usage_error("--min-zxid expects a decimal or "
                                     "0x-prefixed number below 2^62",
                                     optarg);
        case 'c':
            options->check_file = optarg;
            return -1;
        case 'i':
            options->import_from = optarg;
            return -1;
        case 'L':
            options->import_log = optarg;
            return -1;
        case 'n':
            options->check = true;
            return -1;
        case 'F':
            options->import_first = true;
            return -1;
        case 'e':
            options->export_to = optarg;
            return -1;
        case 'w':
            options->without_subtree_acls = true;
            return -1;
        case 'J':
            options->join.host = optarg;
            return -1;
        case 'A':
            options->join.advertise = optarg;
            return -1;
        case 'h':
            (void)fputs(usage, stdout);
            return EXIT_SUCCESS;
        case 'V':
            (void)puts("corrald " PACKAGE_VERSION);
            return EXIT_SUCCESS;
        default:
            (void)fputs("corrald: see corrald --help\n", stderr);
            return EXIT_USAGE;
    }
}

/* Returns the name of an option on the command line that requires
 * --new-ensemble, or NULL if there is no such option. */
static const char *
find_recovery_option(const struct new_ensemble_options *options)
{
    return options->keep_sessions   ? "--keep-sessions"
           : options->no_lock_wait  ? "--no-lock-wait"
           : options->min_zxid != 0 ? "--min-zxid"
                                    : NULL;
}

/* Validates the options that concern --join. Returns -1 or EXIT_USAGE. */
static int check_join_options(struct options *options)
{
    struct join_options *join = &options->join;

    join->file = options->file;
    join->data_dir = options->data_dir;
    join->port = options->port;
    if (join->host == NULL) {
        return join->advertise == NULL && join->credentials_count == 0
                   ? -1
                   : usage_error("option requires --join",
                                 join->advertise != NULL
                                     ? "--advertise"
                                     : "--auth, --tls or --sasl (the server's "
                                       "own settings belong in zoo.cfg)");
    }
    if (*join->host == '\0' || strchr(join->host, '/') != NULL) {
        return usage_error("--join expects HOST[:PORT]", join->host);
    }
    if (options->bootstrap || options->ephemeral || options->import_first ||
        options->new_ensemble || options->set_aside ||
        options->check_file != NULL || options->import_from != NULL ||
        options->export_to != NULL || options->port == 0) {
        return usage_error("options cannot be used with --join",
                           "--bootstrap, --ephemeral, --import-first, --port 0 "
                           "and the maintenance options");
    }
    return -1;
}

int options_parse(int argc, char **argv, struct options *options)
{
    static const struct option names[] = {
        {"data-dir", required_argument, NULL, 'd'},
        {"port", required_argument, NULL, 'p'},
        {"log-level", required_argument, NULL, 'l'},
        {"log-file", required_argument, NULL, 'f'},
        {"ephemeral", no_argument, NULL, 'E'},
        {"login-link", no_argument, NULL, 'U'},
        {"bootstrap", no_argument, NULL, 'b'},
        {"new-ensemble", no_argument, NULL, 'N'},
        {"yes", no_argument, NULL, 'y'},
        {"min-zxid", required_argument, NULL, 'Z'},
        {"keep-sessions", no_argument, NULL, 'K'},
        {"no-lock-wait", no_argument, NULL, 'W'},
        {"quarantine", no_argument, NULL, 'S'},
        {"check-config", required_argument, NULL, 'c'},
        {"import", required_argument, NULL, 'i'},
        {"import-log", required_argument, NULL, 'L'},
        {"check", no_argument, NULL, 'n'},
        {"import-first", no_argument, NULL, 'F'},
        {"export", required_argument, NULL, 'e'},
        {"without-subtree-acls", no_argument, NULL, 'w'},
        {"join", required_argument, NULL, 'J'},
        {"advertise", required_argument, NULL, 'A'},
        {"auth", required_argument, NULL, JOIN_AUTH},
        {"auth-file", required_argument, NULL, JOIN_AUTH_FILE},
#define X(id, name, value, help) \
    {name, HAS_ARGUMENT(value), NULL, JOIN_SECURITY + (id)},
        ACCESS_MAP(X)
#undef X
            {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'V'},
        {NULL, 0, NULL, 0}};
    int option;

    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
    while ((option = getopt_long(argc, argv, "d:p:l:hV", names, NULL)) != -1) {
        int status = handle_option(option, options);

        if (status >= 0) {
            return status;
        }
    }
    if (argc - optind > 1) {
        return usage_error("unexpected argument", argv[optind + 1]);
    }
    if (options->check_file != NULL && argc > optind) {
        return usage_error("unexpected argument after --check-config FILE",
                           argv[optind]);
    }
    if (options->import_from == NULL &&
        (options->check || options->import_log != NULL)) {
        return usage_error("option requires --import",
                           options->check ? "--check" : "--import-log");
    }
    if (options->without_subtree_acls && options->export_to == NULL) {
        return usage_error("option requires --export",
                           "--without-subtree-acls");
    }
    if ((options->import_from != NULL) + (options->export_to != NULL) +
            options->new_ensemble + options->set_aside + options->ephemeral >
        1) {
        return usage_error("these options are mutually exclusive",
                           "--import, --export, --new-ensemble, "
                           "--quarantine, --ephemeral");
    }
    if (options->ephemeral && options->data_dir != NULL) {
        return usage_error("option cannot be used with --ephemeral",
                           "--data-dir");
    }
    if (options->recovery.assume_yes && !options->new_ensemble &&
        !options->set_aside) {
        return usage_error("option requires --new-ensemble or --quarantine",
                           "--yes");
    }
    if (!options->new_ensemble &&
        find_recovery_option(&options->recovery) != NULL) {
        return usage_error("option requires --new-ensemble",
                           find_recovery_option(&options->recovery));
    }
    options->file = argv[optind];
    if (options->ephemeral && options->file != NULL) {
        return usage_error("--ephemeral does not accept a configuration file",
                           options->file);
    }
    if (options->file != NULL && *options->file == '\0') {
        return usage_error("the configuration file path is empty",
                           "check for an unset shell variable");
    }
    return check_join_options(options);
}

static void replace_text(char **text, const char *with)
{
    mem_free(*text);
    *text = mem_copy_text(with);
}

void options_apply(const struct options *options, struct config *config)
{
    if (options->data_dir != NULL) {
        bool same = config->log_dir == NULL || config->data_dir == NULL ||
                    strcmp(config->log_dir, config->data_dir) == 0;

        replace_text(&config->data_dir, options->data_dir);
        if (same) {
            replace_text(&config->log_dir, options->data_dir);
        }
    }
    if (options->port >= 0) {
        config->client_port = (uint16_t)options->port;
        config->client_port_given = true;
    }
    if (options->log_file != NULL) {
        replace_text(&config->log_file, options->log_file);
    }
    if (options->log_level >= 0) {
        config->log_level = options->log_level;
        config->log_level_fixed = true;
    }
    config->bootstrap |= options->bootstrap;
}
