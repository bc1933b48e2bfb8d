/* Extracts Java system properties from the variables that hold the options of
 * ZooKeeper's JVM, such as JVMFLAGS. */
#ifndef CORRAL_TOOLS_CONTAINER_JAVA_OPTIONS_H
#define CORRAL_TOOLS_CONTAINER_JAVA_OPTIONS_H

struct buf;
struct settings;

/* Adds the properties in the container's own JVMFLAGS, SERVER_JVMFLAGS and
 * KAFKA_OPTS to the generated zoo.cfg. Unlike other properties, these apply
 * even if they remove a protection or if ZooKeeper ignores them. */
void java_options_add_to_config(struct settings *settings);
/* Returns the value that ZooKeeper would see for a key, or NULL. The caller
 * must free the result. */
char *java_options_find(const struct settings *settings, const char *key);
/* Appends the properties for CONFIG_PROPERTIES_VARIABLE to out, and reports all
 * other options. corrald decides which of the properties apply. */
void java_options_format(struct settings *settings, struct buf *out);

#define JAVA_OPTIONS_KRB5_CONF "java.security.krb5.conf"

#endif
