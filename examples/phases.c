/* Runs a computation in three phases. No process starts a phase until every
 * process has finished the previous phase, even if a process crashes.
 *
 *     cc -o phases phases.c $(pkg-config --cflags --libs libcorral)
 *     ./phases 127.0.0.1:2181 /run-1 2 alpha
 *     ./phases 127.0.0.1:2181 /run-1 2 beta      # in another shell
 *
 * Leaving a double barrier does not prove that the other members have finished,
 * because a crashed member leaves too. Each member therefore records its work
 * in the persistent znode PATH/done/PHASE/NAME. If you kill a member, restart
 * it with the same name, and it repeats only the phase that it left unfinished.
 * Use a new PATH for each computation. */
#include <corral/recipes.h>

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PHASES = 3, PATH_SIZE = 1024, WAIT_MS = 5000 };

static struct corral *client;
static const char *root, *name;
static int count;

/* Returns the first phase that some member has not finished, PHASES + 1 if the
 * computation is complete, or a negative error code. */
static int first_unfinished_phase(void)
{
    for (int phase = 1; phase <= PHASES; phase++) {
        struct corral_result *result;
        char path[PATH_SIZE];
        snprintf(path, sizeof(path), "%s/done/%d", root, phase);
        int code = corral_exists_wait(client, path, NULL, &result);
        int finished = code == CORRAL_OK ? result->stat->children_count : 0;
        corral_result_free(result);
        if (code != CORRAL_OK && code != CORRAL_NO_NODE)
            return code;
        if (finished < count)
            return phase;
    }
    return PHASES + 1;
}

/* Does this member's part of a phase, unless that part is already finished. */
static int work_on(int phase)
{
    char marker[PATH_SIZE];
    snprintf(marker, sizeof(marker), "%s/done/%d/%s", root, phase, name);
    int code = corral_exists_wait(client, marker, NULL, NULL);
    if (code != CORRAL_NO_NODE)
        return code;
    printf("working on phase %d\n", phase);
    sleep(1); /* Do the work here. It must be safe to repeat. */
    return corral_make_path_wait(client, marker);
}

static int run_round(const char *path)
{
    struct corral_double_barrier *barrier;
    int code = corral_double_barrier_create(client, path, count, &barrier);
    if (code)
        return code;
    code = corral_double_barrier_enter_wait(barrier, WAIT_MS);
    if (code == CORRAL_OK) {
        /* Choose the phase after entering, because the other members may have
         * completed a phase while this member was waiting. */
        int phase = first_unfinished_phase();
        if (phase <= PHASES)
            code = phase < 0 ? phase : work_on(phase);
    }
    if (code == CORRAL_OK)
        code = corral_double_barrier_leave_wait(barrier, CORRAL_WAIT_FOREVER);
    corral_double_barrier_destroy(barrier);
    return code;
}

static int run_phases(void)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof(path), "%s/barrier", root);
    for (;;) {
        int phase = first_unfinished_phase();
        if (phase > PHASES)
            return CORRAL_OK;
        int code = phase < 0 ? phase : run_round(path);
        /* After these errors, the markers show where to continue. */
        if (code == CORRAL_LOST || code == CORRAL_CONNECTION_LOSS)
            code = corral_connect_wait(client, CORRAL_WAIT_FOREVER);
        if (code != CORRAL_OK && code != CORRAL_OPERATION_TIMEOUT)
            return code;
    }
}

int main(int argc, char **argv)
{
    count = argc == 5 ? atoi(argv[3]) : 0;
    if (count < 1) {
        fprintf(stderr, "usage: phases HOSTS PATH COUNT NAME\n");
        return 2;
    }
    root = argv[2];
    name = argv[4];
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options options = {.hosts = argv[1], .renew_session = true};
    int code = corral_open(&options, &client);
    if (code == CORRAL_OK)
        code = corral_connect_wait(client, 10000);
    if (code == CORRAL_OK)
        code = run_phases();
    corral_close(client);
    if (code)
        fprintf(stderr, "%s: %s\n", root, corral_code_text(code));
    else
        printf("every member has finished every phase\n");
    return code ? 1 : 0;
}
