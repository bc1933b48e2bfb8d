/* A client of corral.h with state_file or helper, which holds an ephemeral
 * node. It prints "held PID SESSION", or "exists" if somebody has the node.
 *
 * Usage: guarded-client HOSTS PATH [OPTION=VALUE]...
 * OPTION: a text of struct corral_options, or auth (USER:PASSWORD). Lines of
 * stdin, of which each is answered by one:
 *     open PATH   another client, with this node
 *     close       corral_close() of the last one
 *     leave       corral_leave(); prints the session's id and password
 *     hosts HOSTS corral_set_hosts()
 *     child       starts a process that sleeps; prints its pid
 *     wait        "no children" if wait() says so
 *     exec        goes on with the session in a new program */
#include <corral/corral.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define SESSION "GUARDED_SESSION"
enum { CLIENTS_MAX = 4, SESSION_TEXT_SIZE = 64 };

static struct corral_options options = {.timeout_ms = 40000};
static const char *auth;
static struct corral *clients[CLIENTS_MAX];
static int count;

static void take_option(char *word)
{
    const struct {
        const char *name, **value;
    } known[] = {
        {"state_file", &options.state_file},
        {"helper", &options.helper},
        {"tls_ca", &options.tls_ca},
        {"tls_cert", &options.tls_cert},
        {"sasl", &options.sasl},
        {"sasl_user", &options.sasl_user},
        {"sasl_password", &options.sasl_password},
        {"auth", &auth},
    };
    size_t len = strcspn(word, "=");

    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (strlen(known[i].name) == len &&
            strncmp(word, known[i].name, len) == 0) {
            *known[i].value = word + len + 1;
            return;
        }
    }
    exit(2);
}

static void session_text(const struct corral *client, char *text)
{
    struct corral_session session = corral_session(client);

    text += sprintf(text, "%" PRId64 " ", session.id);
    for (size_t i = 0; i < sizeof(session.password); i++) {
        text += sprintf(text, "%02x", session.password[i]);
    }
}

static void parse_session(const char *text, struct corral_session *session)
{
    char *at;

    session->id = strtoll(text, &at, 10);
    for (size_t i = 0; i < sizeof(session->password); i++) {
        char digits[] = {at[1 + 2 * i], at[2 + 2 * i], '\0'};

        session->password[i] = (uint8_t)strtol(digits, NULL, 16);
    }
}

static void hold(const char *path)
{
    const struct corral_create_options ephemeral = {.kind = CORRAL_EPHEMERAL};
    struct corral **client = &clients[count++];
    int code = corral_open(&options, client);

    if (code != CORRAL_OK) {
        printf("%s: %s\n", corral_code_name(code), corral_reason());
        exit(1);
    }
    if (auth != NULL) {
        corral_add_auth(*client, "digest", auth, strlen(auth), NULL, NULL);
    }
    code = options.resume != NULL
               ? corral_exists_wait(*client, path, NULL, NULL)
               : corral_create_wait(*client, path, "", 0, &ephemeral, NULL);
    options.resume = NULL;
    if (code == CORRAL_OK) {
        printf("held %d %" PRId64 "\n", getpid(), corral_session(*client).id);
    } else {
        puts(code == CORRAL_NODE_EXISTS ? "exists" : corral_code_name(code));
    }
}

static void start_child(void)
{
    pid_t pid = fork();

    if (pid == 0) {
        execlp("sleep", "sleep", "1000", NULL);
        _exit(1);
    }
    printf("%d\n", pid);
}

static void obey(const char *line, char **argv)
{
    char text[SESSION_TEXT_SIZE];

    if (strncmp(line, "open ", 5) == 0 && count < CLIENTS_MAX) {
        hold(line + 5);
    } else if (strcmp(line, "child") == 0) {
        start_child();
    } else if (strcmp(line, "wait") == 0) {
        puts(waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD ? "no children"
                                                               : "children");
    } else if (count == 0) {
        exit(2);
    } else if (strcmp(line, "close") == 0) {
        corral_close(clients[--count]);
        puts("closed");
    } else if (strcmp(line, "leave") == 0) {
        session_text(clients[--count], text);
        corral_leave(clients[count]);
        puts(text);
    } else if (strncmp(line, "hosts ", 6) == 0) {
        puts(corral_code_text(corral_set_hosts(clients[count - 1], line + 6)));
    } else if (strcmp(line, "exec") == 0) {
        session_text(clients[count - 1], text);
        setenv(SESSION, text, 1);
        execv("/proc/self/exe", argv);
    }
}

int main(int argc, char **argv)
{
    const char *before = getenv(SESSION);
    struct corral_session session;
    char line[256];

    if (argc < 3) {
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    options.hosts = argv[1];
    for (int i = 3; i < argc; i++) {
        take_option(argv[i]);
    }
    options.tls = options.tls_ca == NULL ? CORRAL_TLS_OFF : CORRAL_TLS_ON;
    if (before != NULL) {
        parse_session(before, &session);
        options.resume = &session;
    }
    hold(argv[2]);
    while (fgets(line, sizeof(line), stdin) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        obey(line, argv);
    }
    _exit(0); /* without closing */
}
