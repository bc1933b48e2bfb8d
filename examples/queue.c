/* Produces and consumes the items of a reliable work queue.
 *
 *     cc -o queue queue.c $(pkg-config --cflags --libs libcorral)
 *     ./queue 127.0.0.1:2181 /jobs put one two three
 *     ./queue 127.0.0.1:2181 /jobs work        # in as many shells as you like
 *
 * An item is deleted only after it has been processed. If you kill a worker
 * with kill -9, another worker receives its item when the session expires.
 * After three attempts, the item moves to the queue /jobs/failed.
 *
 * To simulate an outage of the workers' database, create the file
 * `database-down` in their directory. An empty item counts as malformed. */
#include <corral/recipes.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int put_all(struct corral_queue *queue, char **texts, int count)
{
    for (int i = 0; i < count; i++) {
        int code =
            corral_queue_put_wait(queue, texts[i], strlen(texts[i]), 100);
        if (code)
            return code;
    }
    printf("enqueued %d\n", count);
    return CORRAL_OK;
}

/* Processes items until the queue has been empty for two seconds. */
static int consume_items(struct corral_queue *queue)
{
    for (;;) {
        struct corral_item *item;
        size_t len;
        int code = corral_queue_take_wait(queue, 2000, &item);
        if (code == CORRAL_OPERATION_TIMEOUT)
            return CORRAL_OK;
        if (code == CORRAL_CONNECTION_LOSS)
            continue; /* no server could confirm that the queue is empty */
        if (code)
            return code;
        const char *text = corral_item_data(item, &len);
        printf("working on %.*s\n", (int)len, len ? text : "");
        const char *outcome;
        if (len == 0) {
            outcome = "failed: the item is malformed";
            code = corral_item_fail_wait(item);
        } else if (access("database-down", F_OK) == 0) {
            outcome = "returned: the database is down";
            code = corral_item_return_wait(item); /* waits for the delay */
        } else {
            /* Process the item here. The item is complete only if the next call
             * succeeds. After CORRAL_LOST, another worker may process it again,
             * so the work should be atomic or safe to repeat. */
            outcome = "finished";
            code = corral_item_finish_wait(item);
        }
        if (code == CORRAL_LOST)
            fprintf(stderr,
                    "lost the item: another worker may process it again\n");
        else if (code == CORRAL_CONNECTION_LOSS)
            fprintf(stderr, "no reply: the item may be processed again\n");
        else if (code && len == 0) /* The library retries the move. */
            fprintf(stderr, "cannot move the item yet: %s\n",
                    corral_code_text(code));
        else if (code)
            return code;
        else
            printf("%s\n", outcome);
    }
}

int main(int argc, char **argv)
{
    struct corral *client;
    struct corral_queue *queue;
    if (argc < 4 || (strcmp(argv[3], "put") && strcmp(argv[3], "work"))) {
        fprintf(stderr, "usage: queue HOSTS PATH put TEXT... | work\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct corral_options settings = {.hosts = argv[1], .renew_session = true};
    struct corral_queue_options options = {.max_attempts = 3};
    int code = corral_open(&settings, &client);
    if (code == CORRAL_OK)
        code = corral_connect_wait(client, 10000);
    if (code == CORRAL_OK)
        code = corral_queue_open(client, argv[2], &options, &queue);
    if (code == CORRAL_OK) {
        if (strcmp(argv[3], "put") == 0)
            code = put_all(queue, argv + 4, argc - 4);
        else
            code = consume_items(queue);
        corral_queue_destroy(queue);
    }
    corral_close(client);
    if (code)
        fprintf(stderr, "%s: %s\n", argv[2], corral_code_text(code));
    return code ? 1 : 0;
}
