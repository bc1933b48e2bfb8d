/* Detects which ZooKeeper image a container's environment variables were
 * written for, and translates the variables accordingly. */
#include "tools/container/images.h"

#include <string.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "tools/container/java_options.h"
#include "tools/container/settings.h"

static bool has_any_variable(const struct settings *settings,
                             const char *const *names)
{
    for (; *names != NULL; names++) {
        if (settings_has_variable(settings, *names)) {
            return true;
        }
    }
    return false;
}

/* Reports an error if the server ID variables of different images disagree. A
 * variable may be left over from an image that was used earlier. */
static void check_server_ids_agree(struct settings *settings)
{
    static const char *const names[] = {"ZOO_MY_ID", "ZOO_SERVER_ID",
                                        "ZOOKEEPER_SERVER_ID"};

    for (size_t i = 0; settings->my_id != NULL && i < 3; i++) {
        const char *id =
            settings_get_variable(settings, names[i], settings->my_id);

        if (strcmp(id, settings->my_id) != 0) {
            settings_report_error(
                settings, text_printf("conflicting server IDs: %s and %s (from "
                                      "%s); remove one of the variables",
                                      settings->my_id, id, names[i]));
        }
    }
}

enum image image_if_unique(unsigned images)
{
    return (images & (images - 1)) == 0 ? (enum image)images : IMAGE_NONE;
}

static bool has_only_official_server_id(const struct settings *settings)
{
    return settings_has_variable(settings, "ZOO_MY_ID") &&
           !settings_has_variable(settings, "ZOO_SERVER_ID") &&
           !settings_has_variable(settings, "ZOOKEEPER_SERVER_ID");
}

/* Returns true if a volume or a setting suggests that the container was set up
 * for Bitnami's image, which requires no variables of its own. Returns false if
 * Corral already has data in the official image's directory: release 0.3.0
 * treated such containers as the official image, and that data must remain in
 * use. */
static bool suggests_bitnami(const struct settings *settings)
{
    static const char *const names[] = {"ZOO_TLS_CLIENT_ENABLE",
                                        "ZOO_TLS_QUORUM_ENABLE",
                                        "ZOO_ENABLE_QUORUM_AUTH", NULL};
    const struct settings_input *input = settings->input;
    const char *servers = settings_peek_variable(settings, "ZOO_SERVERS", "");

    if (input->official_in_use || has_only_official_server_id(settings)) {
        return false;
    }
    return input->mounted_for == IMAGE_BITNAMI ||
           input->filled_by == IMAGE_BITNAMI ||
           has_any_variable(settings, names) ||
           (strpbrk(servers, ",; ") != NULL && strchr(servers, '=') == NULL);
}

/* Returns the set of images that could start with these variables. */
static unsigned find_possible_images(const struct settings *settings)
{
    static const char *const confluent[] = {"ZOOKEEPER_CLIENT_PORT",
                                            "ZOOKEEPER_SECURE_CLIENT_PORT",
                                            "ZOOKEEPER_SERVER_ID", NULL};
    static const char *const bitnami[] = {"ALLOW_ANONYMOUS_LOGIN",
                                          "ZOO_ENABLE_AUTH", "ZOO_SERVER_ID",
                                          "ZOO_PORT_NUMBER", NULL};
    unsigned images = IMAGE_OFFICIAL;

    if (has_any_variable(settings, confluent)) {
        images |= IMAGE_CONFLUENT;
    } else if (suggests_bitnami(settings)) {
        images |= IMAGE_BITNAMI;
    }
    return images | (has_any_variable(settings, bitnami) ? IMAGE_BITNAMI : 0U);
}

static bool differs_from_default(const struct settings *settings,
                                 const char *name, const char *default_value)
{
    return strcasecmp(settings_peek_variable(settings, name, default_value),
                      default_value) != 0;
}

/* Returns the set of images whose variables are used to change the server's
 * peers, ports or users. Such a change strongly indicates the intended image,
 * whereas a variable that is left over from another image usually just repeats
 * a default. */
static unsigned find_required_images(const struct settings *settings)
{
    const char *servers = settings_peek_variable(settings, "ZOO_SERVERS", "");
    bool has_keys = strchr(servers, '=') != NULL;
    bool official =
        has_only_official_server_id(settings) &&
        (has_keys || settings_has_variable(settings, "ZOO_DATA_DIR"));
    bool bitnami = (*servers != '\0' && !has_keys) ||
                   differs_from_default(settings, "ZOO_ENABLE_AUTH", "no") ||
                   differs_from_default(settings, "ZOO_PORT_NUMBER", "2181");
    bool confluent =
        settings_has_variable(settings, "ZOOKEEPER_SERVERS") ||
        settings_has_variable(settings, "ZOOKEEPER_SECURE_CLIENT_PORT") ||
        (!has_only_official_server_id(settings) &&
         differs_from_default(settings, "ZOOKEEPER_CLIENT_PORT", "2181"));

    return (official ? IMAGE_OFFICIAL : 0U) | (bitnami ? IMAGE_BITNAMI : 0U) |
           (confluent ? IMAGE_CONFLUENT : 0U);
}

/* Chooses the image to emulate. Deployments often contain variables for several
 * images, because each image ignores the variables of the others. */
static enum image choose_image(const struct settings *settings)
{
    unsigned possible = find_possible_images(settings);
    const enum image signs[] = {
        /* The candidate images, ordered from the most to the least reliable
         * evidence. */
        settings->input->filled_by,
        image_if_unique(find_required_images(settings) & possible),
        settings->input->mounted_for,
        has_only_official_server_id(settings) ? IMAGE_OFFICIAL : IMAGE_NONE,
        IMAGE_CONFLUENT,
        IMAGE_BITNAMI,
    };

    for (size_t i = 0; i < ARRAY_SIZE(signs); i++) {
        if ((signs[i] & possible) != 0) {
            return signs[i];
        }
    }
    return IMAGE_OFFICIAL;
}

void settings_read(struct settings *settings,
                   const struct settings_input *input)
{
    settings_init(settings, input);
    java_options_add_to_config(settings);
    settings->image = choose_image(settings);
    if (settings->image == IMAGE_CONFLUENT) {
        confluent_apply_variables(settings);
    } else if (settings->image == IMAGE_BITNAMI) {
        bitnami_apply_variables(settings);
    } else {
        official_apply_variables(settings);
    }
    /* Listen on all addresses by default, as ZooKeeper's AdminServer does. */
    if (settings_find(settings, "admin.serverAddress") == NULL) {
        char *address = java_options_find(settings, "admin.serverAddress");

        settings_set_text(settings, "admin.serverAddress",
                          address != NULL ? address : "0.0.0.0");
        mem_free(address);
    }
    check_server_ids_agree(settings);
    settings_warn_unused(settings);
    settings->input = NULL;
}
