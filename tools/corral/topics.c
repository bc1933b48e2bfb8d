/* Defines the groups of the command list and the help topics. The topics also
 * appear in the man page and the manual; see scripts/cli_docs.py. */
#include "tools/corral/help.h"

const struct cli_group cli_groups[] = {
    {"Reading and writing znodes",
     "create,get,set,delete,deleteall,exists,stat,multi,sync"},
    {"Browsing and watching", "ls,tree,count,find,du,ephemerals,watch,recipe"},
    {"History and change feed", "log,diff,undo,revert,subscribe"},
    {"Locks and leader election",
     "lock,semaphore,elect,contenders,revoke,guard,proxy"},
    {"Queues, barriers and groups",
     "queue put,queue take,queue count,queue requeue,"
     "barrier raise,barrier lift,"
     "barrier wait,barrier enter,barrier leave,member join,member list,"
     "member watch,partition,counter"},
    {"Access control and quotas",
     "whoami,addauth,getacl,setacl,subtree-acl dry-run,subtree-acl set,"
     "subtree-acl list,subtree-acl remove,"
     "quota set,quota list,quota delete"},
    {"Certificates",
     "cert init,cert server,cert client,cert renew,cert revoke,cert list"},
    {"Monitoring", "status,top,usage,sessions,session close,4lw,web"},
    {"Ensemble membership",
     "server list,server add,server remove,server promote,server demote,"
     "server replace,leader move,config,reconfig"},
    {"Backup and export",
     "backup,backup verify,backup export,restore,export,import"},
    {"Migration", "migrate status,migrate finish,migrate abort"},
    {"Other commands", "help,version,quit,exit"},
    {0}};

static const char options_text[] =
    "Global options can appear before or after the command. After the command, "
    "a short option of that command takes precedence over a global option with "
    "the same letter. For example, in 'create -s', -s means sequential, so you "
    "must write --servers to select a server.\n";

static const char options_details[] =
    "In the file of --auth-file and in CORRAL_AUTH, a line that starts with # "
    "is a comment, and trailing whitespace is part of a credential. If you "
    "combine --auth, --auth-file and CORRAL_AUTH, corral sends the credentials "
    "from all of them.\n"
    "\n"
    "To catch a misplaced -s, 'create' and 'set' print a warning if the data "
    "argument follows -s and looks like HOST:PORT. If standard input also "
    "supplies data within two seconds, the command fails without writing "
    "anything.\n";

static const char operator_text[] =
    "Each server listens on a Unix socket, the operator socket, which only "
    "root and the user that runs the server can open. A client of the socket "
    "is a superuser and needs no credentials, even if the server requires TLS "
    "or SASL or has reached its connection limit:\n"
    "\n"
    "    sudo corral status\n"
    "    sudo corral backup corral.backup\n"
    "    sudo corral --operator get /private\n"
    "\n"
    "If your options, environment and configuration file specify no servers, "
    "credentials or TLS settings, the following administrative commands use "
    "the socket automatically:\n"
    "\n"
    "    status  top  usage  sessions  session  4lw  quota  subtree-acl\n"
    "    server  leader  reconfig  backup  restore\n"
    "    log  diff  undo  revert\n"
    "\n"
    "All other commands are subject to ACLs, even if root runs them. To run "
    "such a command or corral's interactive shell as the operator, add "
    "--operator or --socket PATH. Neither option can be combined with "
    "--servers or a chroot. The commands 'guard', 'proxy', 'web' and 'migrate' "
    "cannot use the socket.\n"
    "\n"
    "Unlike --servers, a server list in CORRAL_SERVERS or the configuration "
    "file is allowed with --operator. corral then uses the socket of a local "
    "server that listens on one of the listed addresses. To use another "
    "socket, name it with --socket or CORRAL_SOCKET. To wait until the socket "
    "exists, add --timeout, or --wait if the command has that option.\n";

static const char operator_details[] =
    "To run an administrative command on another machine, authenticate as a "
    "user who is listed under 'administrators' in zoo.cfg, or pass a server's "
    "DATADIR/operator.auth to --auth-file.\n"
    "\n"
    "By default, administrative commands use the socket of the server "
    "at " CLI_DEFAULT_HOSTS
    ". If nothing listens at that address, a command that changes nothing uses "
    "the only socket in /run/corral and prints a notice, unless you specify "
    "--timeout or --wait. Without such a socket, they connect over TCP like "
    "other commands.\n"
    "\n"
    "If CORRAL_SOCKET is set, administrative commands use that socket or fail. "
    "They do so even if the environment or the configuration file contains "
    "credentials, but not if you specify servers, or credentials in an "
    "option.\n"
    "\n"
    "Through the socket, corral ignores the credentials and TLS settings in "
    "the environment and the configuration file, unless you specify a TLS "
    "option, in which case the CORRAL_TLS variables apply too. A command that "
    "contacts every "
    "server authenticates to the other servers with the local server's "
    "operator credentials. corral sends them over TLS, with the local server's "
    "certificate, to every server that offers TLS. If the local server has a "
    "plaintext port and no tlsDir, corral sends them unencrypted to the "
    "remaining servers, or to all servers if you set CORRAL_TLS=off. To use "
    "another certificate or to require TLS, specify --operator and TLS options "
    "(see 'corral help tls').\n";

static const char configuration_text[] =
    "To avoid repeating connection options, put them in the file "
    "~/.config/corral/config:\n"
    "\n"
    "    servers = alpha:2181,beta:2181,gamma:2181\n"
    "    auth-file = ~/.config/corral/credentials\n"
    "    tls-ca = /etc/corral/ca.pem\n"
    "\n"
    "Each line has the form KEY = VALUE, without quotes, and a line that "
    "starts with # is a comment. An unknown or repeated key is an error. A "
    "relative file name is relative to the directory of the configuration "
    "file. The following keys correspond to the options of the same names:\n"
    "\n"
    "    servers  timeout  auth-file\n"
    "    tls  tls-dir  tls-ca  tls-cert  tls-key  tls-password-file\n"
    "    sasl  sasl-password-file  sasl-keytab  sasl-service\n"
    "\n"
    "The value of 'tls' is 'on', 'off', 'any-name' or 'insecure'.\n"
    "\n"
    "The command line takes precedence over the environment, and the "
    "environment takes precedence over the file. Credentials on the command "
    "line or in the environment replace the file's credentials of the same "
    "kind. For example, --auth "
    "replaces 'auth-file', and --sasl replaces both the SASL user and the "
    "password file. An empty CORRAL_AUTH also replaces 'auth-file'.\n"
    "\n"
    "The credentials and TLS settings in the file apply only to the servers "
    "that the file names, or to " CLI_DEFAULT_HOSTS
    " if the file names no servers. If --servers or CORRAL_SERVERS includes "
    "any other server, corral ignores these settings for all servers. It then "
    "connects in plaintext unless an option or environment variable enables "
    "TLS. Host names and ports are compared as written, without a DNS "
    "lookup.\n"
    "\n"
    "If the file asks for TLS, corral refuses to send a password over such a "
    "plaintext connection, including a password from a client of 'guard', "
    "'proxy' or 'web'. This also applies to DIGEST-MD5, and to 'corrald "
    "--join'. To allow the password, set CORRAL_TLS=off.\n"
    "\n"
    "If XDG_CONFIG_HOME is set, corral reads $XDG_CONFIG_HOME/corral/config. "
    "To select another file, set CORRAL_CONFIG to its name, or to /dev/null "
    "for no file. The file must belong to you or to root, and must not be "
    "writable by all users.\n";

static const char configuration_details[] =
    "Some commands, such as 'sessions', connect to every server in the "
    "ensemble. Such a command uses the same credentials and TLS settings for "
    "all of these servers, including servers that the file does not name.\n"
    "\n"
    "The 'guard', 'proxy' and 'web' commands connect on behalf of other "
    "programs and "
    "users, so they never take credentials from the file. They use only the "
    "keys 'servers', 'timeout', 'tls' and 'tls-ca', and the CA "
    "certificate in 'tls-dir'. The 'migrate' "
    "commands and 'web NAME=HOSTS' take their servers as arguments and use "
    "none of the file's settings.\n";

static const char tls_text[] =
    "To encrypt connections, specify any of the following options. Each server "
    "must present a valid certificate for its name or address in --servers. If "
    "either side rejects a certificate, corral fails immediately instead of "
    "retrying.\n"
    "\n"
    "--tls-dir reads the CA certificate, client certificate and key from one "
    "directory. Both 'corral cert' and mounted cert-manager Secrets provide "
    "such directories. The options --tls-ca, --tls-cert and --tls-key take "
    "precedence over the files in that directory. corral refuses a server "
    "whose key is in the directory's revoked.txt.\n";

static const char tls_details[] =
    "You can also set CORRAL_TLS_DIR, CORRAL_TLS_CA, CORRAL_TLS_CERT and "
    "CORRAL_TLS_KEY "
    "instead of the corresponding options. CORRAL_TLS_PASSWORD contains the "
    "password of the private key, not a file name. CORRAL_TLS selects the TLS "
    "mode, which is 'on', 'off', 'any-name' or "
    "'insecure'.\n";

static const char sasl_text[] =
    "corral supports the SASL mechanisms DIGEST-MD5 (a user name and password) "
    "and GSSAPI (Kerberos):\n"
    "\n"
    "    corral --sasl DIGEST-MD5:alice whoami\n"
    "    corral --sasl GSSAPI whoami\n"
    "\n"
    "For DIGEST-MD5, corral reads the password from --sasl-password-file or "
    "CORRAL_SASL_PASSWORD, and otherwise prompts for it on the terminal. For "
    "GSSAPI, corral uses the tickets from 'kinit' unless you specify a keytab. "
    "With a keytab, '--sasl GSSAPI:USER' selects one of the principals in that "
    "keytab.\n";

static const char sasl_details[] =
    "You can also set CORRAL_SASL, CORRAL_SASL_KEYTAB and CORRAL_SASL_SERVICE "
    "instead of the corresponding options.\n";

static const char acl_text[] =
    "An access control list (ACL) is a comma-separated list of SCHEME:ID:PERMS "
    "entries. PERMS consists of the letters 'c' (create), 'd' (delete), 'r' "
    "(read), 'w' (write) and 'a' (admin):\n"
    "\n"
    "    corral setacl /app digest:bob:secret:cdrwa,world:anyone:r\n"
    "\n"
    "Three common ACLs have names:\n"
    "\n"
    "    open     world:anyone:cdrwa\n"
    "    read     world:anyone:r\n"
    "    creator  auth::cdrwa\n"
    "\n"
    "For a client certificate, write the subject exactly as 'corral whoami' "
    "shows it, as in x509:CN=billing:cdrwa.\n"
    "\n"
    "In digest:USER:PASSWORD:PERMS, corral hashes the password before it sends "
    "the ACL to the server. If PASSWORD already looks like a SHA-1 hash (20 "
    "bytes in base64), corral stores it unchanged. If your real password looks "
    "like a hash, also pass it in --auth digest:USER:PASSWORD. corral always "
    "hashes a value that matches your own credentials, because the match shows "
    "that the value is a password.\n";

static const char acl_details[] =
    "A PASSWORD value that looks like a SHA-2 or SHA-3 hash (28, 32, 48 or 64 "
    "bytes in base64) is hashed as a password, because Corral supports only "
    "SHA-1. Apache ZooKeeper can use such hashes, so on a ZooKeeper server "
    "corral rejects the value unless you set CORRAL_AMBIGUOUS_DIGEST. Set the "
    "variable to 'password' to hash the value with SHA-1. Set it to 'hash' to "
    "store the value unchanged for a server that uses 'digestAlg'.\n";

static const char time_text[] =
    "A DURATION is a number with one of the units 'ms', 's', 'm', 'h', 'd' and "
    "'w'. The number can have a fraction, and you can combine units. A number "
    "without a unit is in seconds:\n"
    "\n"
    "    500ms  0.5  10s  1.5h  1h30m  30d\n"
    "\n"
    "Options such as --at and --since accept a point in time (TIME|ZXID) in "
    "any of these forms:\n"
    "\n"
    "    0x100000017, 4294967319     just after the transaction with this "
    "zxid\n"
    "    10m, 1h30m, \"2 days ago\"    a time relative to now\n"
    "    14:30, \"yesterday 14:30\"    a local time\n"
    "    \"2026-01-31 14:30\"          a local date and time\n"
    "    2026-01-31T14:30:00Z        a date and time with a time zone\n"
    "    14:30+01:00                 a time with a time zone\n"
    "    @1769869800                 seconds since the Unix epoch\n"
    "    now                         the current state\n"
    "    start                       the start of the gap-free history\n"
    "\n"
    "A relative time requires a unit and cannot have a fraction.\n";

static const char time_details[] =
    "The maximum for --timeout and --release-delay is 24 days. If --wait "
    "exceeds 24 days, corral prints a notice and waits without a limit.\n"
    "\n"
    "A decimal number is accepted as a zxid unless it is ambiguous. A number "
    "is ambiguous if it is below 4294967296, if it looks like a date such as "
    "202601311430, or if it looks like a recent Unix time in milliseconds, "
    "microseconds or nanoseconds. To specify a zxid with an ambiguous value, "
    "write it in hexadecimal.\n";

static const char input_text[] =
    "A DATA argument is stored exactly as given. To pass binary data, encode "
    "it and add --hex or --base64, or read it from a file with --file.\n"
    "\n"
    "A single hyphen (-) as the data or as a file name means standard input. "
    "To store a hyphen, use '--hex 2d'. In the corral shell and in the input "
    "of 'multi', a hyphen given as DATA is stored literally.\n"
    "\n"
    "A word that starts with a hyphen is an option unless a digit follows the "
    "hyphen. Words after '--' are never options.\n";

static const char input_details[] =
    "corral reads text files in UTF-8 (with or without a byte "
    "order mark), and accepts Unix and Windows line endings. This applies to "
    "credential files, the configuration file, server lists, scripts for the "
    "corral shell, and the input of "
    "'multi' and 'import'.\n";

static const char exit_status_text[] =
    "A command that runs another program, such as 'lock', returns the exit "
    "status of that program.\n"
    "\n"
    "corral itself uses the "
    "following exit statuses:\n";

static const char exit_status_details[] =
    "If corral cannot handle SIGHUP, SIGINT, SIGQUIT "
    "or SIGTERM within three seconds, for example because it is blocked "
    "writing output, it terminates without cleaning up.\n";

const struct cli_topic cli_topics[] = {
    {"options", "Global options", options_text, CLI_OPTION_GLOBAL,
     CLI_OPTION_ACCESS - 1, .details = options_details},
    {"configuration", "The per-user configuration file",
     .text = configuration_text, .details = configuration_details},
    {"operator", "The operator socket", .text = operator_text,
     .details = operator_details},
    {"tls", "Encrypted connections", tls_text, CLI_OPTION_ACCESS + ACCESS_TLS,
     CLI_OPTION_ACCESS + ACCESS_TLS_INSECURE, .details = tls_details},
    {"sasl", "SASL and Kerberos authentication", sasl_text,
     CLI_OPTION_ACCESS + ACCESS_SASL, CLI_OPTION_ACCESS + ACCESS_SASL_SERVICE,
     .details = sasl_details},
    {"acl", "Access control lists", .text = acl_text, .details = acl_details},
    {"time", "Durations, points in time and zxids", .text = time_text,
     .details = time_details},
    {"input", "Data arguments and input files", .text = input_text,
     .details = input_details},
    {"exit-status", "Exit statuses", exit_status_text,
     .lists_exit_statuses = true, .details = exit_status_details},
    {0}};
