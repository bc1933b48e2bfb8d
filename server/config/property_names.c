/* Describes how ZooKeeper treats the name of a Java system property. */
#include <strings.h>

#include "base/array_size.h"
#include "base/text.h"
#include "base/text_file.h"
#include "server/config/config_internal.h"

bool config_key_is_file_only(const char *key)
{
    static const char names[] =
        "dataDir dataLogDir clientPort clientPortAddress secureClientPort "
        "secureClientPortAddress clientPortListenBacklog observerMasterPort "
        "tickTime initLimit syncLimit minSessionTimeout maxSessionTimeout "
        "maxClientCnxns localSessionsEnabled localSessionsUpgradingEnabled "
        "connectToLearnerMasterLimit electionAlg quorumListenOnAllIPs peerType "
        "syncEnabled dynamicConfigFile standaloneEnabled reconfigEnabled "
        "sslQuorum portUnification sslQuorumReloadCertFiles oraclePath";
    static const char *const prefixes[] = {
        "server.", "group.",     "weight.",         "autopurge.",
        "quorum.", "jvm.pause.", "metricsProvider."};

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (text_starts_with(key, prefixes[i])) {
            return true;
        }
    }
    return text_has_word(names, key);
}

bool config_property_is_read(const char *key, bool prefixed)
{
    bool bare = text_starts_with(key, "jute.") ||
                text_starts_with(key, "znode.container.") ||
                text_has_word(CONFIG_JAAS_KEY " readonlymode.enabled "
                                              "leader.nodelay follower.nodelay",
                              key);

    return prefixed != bare && !config_key_is_file_only(key);
}

static bool contains_ignoring_case(const char *text, const char *part)
{
    for (; *text != '\0'; text++) {
        if (strncasecmp(text, part, strlen(part)) == 0) {
            return true;
        }
    }
    return false;
}

bool config_name_suggests_protection(const char *name)
{
    static const char *const parts[] = {
        "acl",       "audit.enable", "auth",          "autocreate", "allowlist",
        "https",     "enableServer", "kerberos",      "maxCnxns",   "quota",
        "sasl",      "secret",       "security",      "ssl",        "tls",
        "whitelist", "x509",         "serverAddress", "super"};

    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        if (contains_ignoring_case(name, parts[i])) {
            return true;
        }
    }
    return false;
}
