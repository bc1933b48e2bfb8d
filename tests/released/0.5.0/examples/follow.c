/* Prints the changes to a subtree since the previous run, and exits. The
 * program saves its cursor in a file. It prints all znodes on the first run,
 * and whenever the cursor is too old for the server's history.
 *
 *     cc -o follow follow.c $(pkg-config --cflags --libs libcorral)
 *     ./follow 127.0.0.1:2181 /app cursor.txt */
#include <corral/follow.h>

#include <stdio.h>

/* Prints the changes after the cursor id, or all znodes if id is "", until the
 * feed has caught up. Stores the new cursor in id. */
static int catch_up(struct corral *client, const char *path, char *id)
{
    struct corral_follow_options options = {.id = *id ? id : NULL,
                                            .with_state = !*id};
    struct corral_follower *follower;
    const struct corral_feed_event *event;
    int code = corral_follow(client, path, &options, &follower);
    while (code == CORRAL_OK) {
        code = corral_follow_next(follower, 30000, &event);
        if (code != CORRAL_OK)
            break;
        if (event->entry)
            printf("%s %s %.*s\n", corral_entry_text(event->entry->kind),
                   event->entry->path, (int)event->entry->data_len,
                   event->entry->data ? (const char *)event->entry->data : "");
        if (event->id)
            snprintf(id, CORRAL_FEED_ID_SIZE, "%s", event->id);
        if (event->type == CORRAL_FEED_CURRENT)
            break;
        code = event->code; /* nonzero only for CORRAL_FEED_END */
    }
    corral_follow_stop(follower);
    return code;
}

int main(int argc, char **argv)
{
    struct corral *client;
    char id[CORRAL_FEED_ID_SIZE] = "";
    if (argc != 4) {
        fprintf(stderr, "usage: follow HOSTS PATH FILE\n");
        return 2;
    }
    FILE *file = fopen(argv[3], "r");
    if (file) {
        if (fscanf(file, "%95s", id) != 1)
            id[0] = '\0';
        fclose(file);
    }
    int code = corral_connect(argv[1], 10000, &client);
    if (code == CORRAL_OK)
        code = catch_up(client, argv[2], id);
    if (code == CORRAL_HISTORY_UNKNOWN) {
        puts("the cursor is too old: reloading all znodes");
        id[0] = '\0';
        code = catch_up(client, argv[2], id);
    }
    corral_close(client);
    if (code != CORRAL_OK) {
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
        return 1;
    }
    /* Flush the output before saving the cursor, so that a crash causes changes
     * to be repeated rather than lost. */
    file = fflush(stdout) == 0 ? fopen(argv[3], "w") : NULL;
    if (!file || fprintf(file, "%s\n", id) < 0 || fclose(file) != 0) {
        perror(argv[3]);
        return 1;
    }
    return 0;
}
