/* Runs four-letter commands for client connections. The output is produced by
 * admin/ and sent to the client from here. */
#include <config.h>

#include "base/mem.h"
#include "proto/frame.h"
#include "proto/operator_socket.h"
#include "server/admin_job.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

#define WORD_SIZE 4

/* Sends net->text to the client, after copying it into the arena that holds the
 * current wake-up's packets. */
static void send_command_output(struct net_client *net,
                                struct client_conn *conn)
{
    struct slice text =
        arena_copy(loop_output_arena(net->loop), buf_bytes(&net->text));

    if (text.len > 0) {
        client_conn_send(conn,
                         &(struct message){.type = SOCKET_SEND, .bytes = text});
    }
}

void four_letter_end(struct client_conn *conn)
{
    if (conn->word->job != NULL) {
        admin_end(conn->word->job);
    }
    list_remove(&conn->word->link);
    mem_free(conn->word);
    conn->word = NULL;
}

static void finish_command(struct net_client *net, struct client_conn *conn)
{
    four_letter_end(conn);
    client_conn_free_input(net, conn);
    client_conn_close_after_output(conn, "four-letter command completed");
}

static void refuse_command(struct net_client *net, struct client_conn *conn)
{
    buf_clear(&net->text);
    buf_printf(&net->text,
               "%s is not executed because it is not in the whitelist.\n",
               conn->word->text);
    if (slice_starts_with(buf_bytes(&conn->input),
                          SLICE_LITERAL(FRAME_VERSION_QUERY))) {
        buf_append_text(&net->text, "corral-" PACKAGE_VERSION "\n");
    }
    send_command_output(net, conn);
    finish_command(net, conn);
}

static void describe_server(struct net_client *net, struct client_conn *conn)
{
    buf_clear(&net->text);
    loop_describe_to_operator(net->loop, &net->text);
    send_command_output(net, conn);
    finish_command(net, conn);
}

void four_letter_begin(struct net_client *net, struct client_conn *conn)
{
    const char *text = frame_four_letter_word(conn->input.data);

    conn->word = MEM_NEW(struct net_word);
    list_init(&conn->word->link);
    conn->word->conn = conn;
    conn->word->text = text;
    if (conn->is_operator &&
        slice_equal_text(buf_bytes(&conn->input), OPERATOR_SOCKET_QUERY)) {
        describe_server(net, conn);
    } else if (conn->is_operator ||
               config_four_letter_allowed(net->config, text)) {
        list_push_back(admin_is_dump(text) ? &net->dumps : &net->words,
                       &conn->word->link);
    } else {
        refuse_command(net, conn);
    }
}

static bool can_start_dump(const struct net_client *net)
{
    return !list_empty(&net->dumps) &&
           atomic_load(&net->total.unsent) <= net->total.unsent_max &&
           admin_may_dump(net->loop);
}

bool four_letter_has_work(const struct net_client *net)
{
    return can_start_dump(net) || !list_empty(&net->words);
}

/* Runs one slice of one command, in round-robin order. All output is buffered
 * regardless of how slowly the client reads, because a dump delays requests and
 * a client must not be able to prolong it. A dump therefore starts only while
 * there is little unsent output. Other commands always run, because they are
 * short and are needed most when memory is tight. */
void four_letter_work(struct net_client *net)
{
    struct net_word *word;
    bool done;

    if (can_start_dump(net)) {
        word = LIST_ENTRY(net->dumps.next, struct net_word, link);
        list_remove(&word->link);
        list_push_front(&net->words, &word->link);
    }
    if (list_empty(&net->words)) {
        return;
    }
    word = LIST_ENTRY(net->words.next, struct net_word, link);
    list_remove(&word->link);
    list_push_back(&net->words, &word->link);
    if (word->job == NULL) {
        word->job =
            admin_begin(net->loop, word->text,
                        slice_after(buf_bytes(&word->conn->input), WORD_SIZE),
                        word->conn->is_operator);
    }
    buf_clear(&net->text);
    done = admin_step(word->job, &net->text);
    send_command_output(net, word->conn);
    if (done) {
        finish_command(net, word->conn);
    }
}
