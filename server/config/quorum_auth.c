/* Maps ZooKeeper's SASL between servers (quorum.auth.*) to Corral's shared
 * secret, which is derived from the DIGEST-MD5 passwords in jaas.conf. */
#include "base/mem.h"
#include "base/text.h"
#include "server/config/config_internal.h"
#include "server/config/jaas.h"

#define ENABLE_KEY "quorum.auth.enableSasl"
#define ALTERNATIVES                                           \
    "remove the quorum.auth.* keys, and authenticate servers " \
    "with quorumSecretFile or sslQuorum"

bool config_quorum_auth_uses_jaas(const struct config *config)
{
    return config->quorum_sasl && config->quorum_secret_file == NULL;
}

void config_quorum_auth_validate(struct config_parser *parser)
{
    struct config *config = parser->config;
    /* ZooKeeper's procedure sets these keys only after every server has the
     * passwords. */
    bool required = config->quorum_sasl_learner_required ||
                    config->quorum_sasl_server_required;

    if (required && !config->quorum_sasl) {
        const char *key = config->quorum_sasl_server_required
                              ? "quorum.auth.serverRequireSasl"
                              : "quorum.auth.learnerRequireSasl";

        config_error(parser, config_key_line_number(parser, key),
                     "%s requires " ENABLE_KEY "=true", key);
    }
    if (!config_quorum_auth_uses_jaas(config)) {
        return;
    }
    if (config->sasl.file == NULL) {
        config_error(parser, config_key_line_number(parser, ENABLE_KEY),
                     ENABLE_KEY " requires the servers' passwords: "
                                "set " CONFIG_JAAS_KEY
                                " to the path of the JAAS file");
    }
    if (config_key_line_number(parser, "quorumSecretRequired") == 0) {
        config->quorum_secret_required = required;
    }
}

/* Adds the passwords of a login module to the secrets, and returns their
 * number. An empty password is skipped, because anyone could guess it. */
static size_t add_passwords(struct config *config,
                            const struct jaas_module *module, bool learner)
{
    size_t count = 0;

    for (size_t i = 0; i < module->options_count; i++) {
        const struct jaas_option *option = &module->options[i];

        if (option->value[0] != '\0' &&
            (learner ? strcmp(option->name, "password") == 0
                     : text_starts_with(option->name, "user_"))) {
            config_secrets_add_password(&config->quorum_secrets,
                                        slice_from_text(option->value));
            count++;
        }
    }
    return count;
}

static void apply_section(struct config_parser *parser, const struct jaas *jaas,
                          const char *section, bool learner)
{
    char shown[CONFIG_SANITIZED_SIZE];
    size_t count = 0;

    (void)config_sanitize(section, shown);
    for (size_t i = 0; i < jaas->count; i++) {
        const struct jaas_module *module = &jaas->modules[i];

        if (strcmp(module->section, section) != 0) {
            continue;
        }
        if (strstr(module->class, "Krb5LoginModule") != NULL) {
            config_error(parser, module->line,
                         "section %s: Kerberos between servers (" ENABLE_KEY
                         ") is not supported; " ALTERNATIVES,
                         shown);
            return;
        }
        count += add_passwords(parser->config, module, learner);
    }
    if (count == 0) {
        config_error(
            parser, 0, ENABLE_KEY " requires a section %s with the option %s",
            shown,
            learner ? "password=\"PASSWORD\"" : "user_NAME=\"PASSWORD\"");
    }
}

void config_quorum_auth_apply(struct config_parser *parser,
                              const struct jaas *jaas)
{
    const struct config *config = parser->config;

    /* Use both sections, so that the set of passwords is the same on all
     * servers even if each server lists only the other servers' users. */
    if (config_quorum_auth_uses_jaas(config)) {
        apply_section(parser, jaas, config->quorum_sasl_server_section, false);
        apply_section(parser, jaas, config->quorum_sasl_learner_section, true);
    }
}
