/* Implements the learner's side of ZooKeeper's quorum SASL exchange, using GNU
 * SASL. */
#include "server/migrate/login.h"

#include <gsasl.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text_file.h"
#include "proto/digest_md5.h"

#define ANSWER_MS 5000
/* ZooKeeper uses these fixed service and host names, regardless of the
 * machine's name. */
#define SERVICE "zookeeper-quorum"
#define HOST "zk-quorum-sasl-md5"

static int set_sasl_error(struct link *link, const char *what, const char *why)
{
    (void)snprintf(link->why, sizeof(link->why), "SASL: %s%s", what, why);
    return ERR_IO;
}

/* Reads "NAME:PASSWORD" from file and splits it in place. Afterwards, line
 * holds the name and *password points to the password. */
static int read_credentials(struct link *link, const char *file,
                            struct buf *line, char **password)
{
    const char *wrong;

    if (text_file_read_first_line(file, line, &wrong) != 0) {
        return set_sasl_error(link, "migrateFrom.passwordFile: ", wrong);
    }
    *password = strchr((char *)line->data, ':');
    if (*password == NULL) {
        return set_sasl_error(link, "migrateFrom.passwordFile: ",
                              "the first line must be NAME:PASSWORD");
    }
    *(*password)++ = '\0';
    return 0;
}

static int send_token(struct link *link, struct slice token)
{
    struct buf packet = {0};
    int err;

    quorum_auth_encode(QUORUM_AUTH_IN_PROGRESS, token, &packet);
    err = link_write(link, buf_bytes(&packet));
    buf_deinit(&packet);
    return err;
}

/* Receives the server's next token, which is valid until the next operation on
 * the link. */
static int receive_token(struct link *link, int32_t *status,
                         struct slice *token)
{
    for (;;) {
        struct slice bytes = link_bytes(link);
        size_t before = bytes.len;
        int err = quorum_auth_decode(&bytes, status, token);

        if (err == 0) {
            link_consume(link, before - bytes.len);
            return *status == QUORUM_AUTH_FAILED
                       ? set_sasl_error(
                             link, "ZooKeeper rejected the credentials", "")
                       : 0;
        }
        if (err != ERR_NOT_FOUND) {
            return set_sasl_error(
                link, "the ZooKeeper server does not use SASL authentication",
                "");
        }
        err = link_fill(link, ANSWER_MS);
        if (err != 0) {
            return err == ERR_BUSY
                       ? set_sasl_error(link, "timed out waiting for a reply",
                                        "")
                       : err;
        }
    }
}

static int run_sasl_exchange(struct link *link, Gsasl_session *session,
                             const char *name)
{
    int32_t status = QUORUM_AUTH_IN_PROGRESS;
    struct slice token = SLICE_LITERAL("");
    int err = 0;

    while (err == 0) {
        struct buf sent = {0};
        char *ours = NULL;
        size_t len = 0;
        int code = gsasl_step(session, (const char *)token.ptr, token.len,
                              &ours, &len);

        if (code != GSASL_OK && code != GSASL_NEEDS_MORE) {
            return set_sasl_error(link, gsasl_strerror(code), "");
        }
        if (status == QUORUM_AUTH_DONE) {
            gsasl_free(ours);
            return code == GSASL_OK
                       ? 0
                       : set_sasl_error(
                             link, "ZooKeeper ended the exchange prematurely",
                             "");
        }
        digest_md5_set_name(slice_make(ours, len), name, &sent);
        gsasl_free(ours);
        err = send_token(link, buf_bytes(&sent));
        buf_deinit(&sent);
        if (err == 0) {
            err = receive_token(link, &status, &token);
        }
        if (err == 0 && !digest_md5_token_is_valid(token)) {
            return set_sasl_error(link, "malformed reply", "");
        }
    }
    return err;
}

int link_login(struct link *link, const char *file)
{
    struct buf line = {0}, name = {0};
    char *password = NULL;
    Gsasl *gsasl = NULL;
    Gsasl_session *session = NULL;
    int err = read_credentials(link, file, &line, &password);
    int code = GSASL_OK;

    if (err == 0) {
        code = gsasl_init(&gsasl);
    }
    if (err == 0 && code == GSASL_OK) {
        code = gsasl_client_start(gsasl, "DIGEST-MD5", &session);
    }
    if (code != GSASL_OK) {
        err = set_sasl_error(link, gsasl_strerror(code), "");
    }
    if (err == 0) {
        digest_md5_encode_for_hash((const char *)line.data, &name);
        (void)gsasl_property_set(session, GSASL_AUTHID,
                                 (const char *)name.data);
        (void)gsasl_property_set(session, GSASL_PASSWORD, password);
        (void)gsasl_property_set(session, GSASL_SERVICE, SERVICE);
        (void)gsasl_property_set(session, GSASL_HOSTNAME, HOST);
        err = run_sasl_exchange(link, session, (const char *)line.data);
    }
    if (session != NULL) {
        gsasl_finish(session);
    }
    if (gsasl != NULL) {
        gsasl_done(gsasl);
    }
    buf_deinit(&name);
    buf_wipe(&line);
    return err;
}
