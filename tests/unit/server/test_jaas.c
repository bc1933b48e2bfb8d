/* A jaas.conf, and what it means for clients' SASL. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/mem.h"
#include "server/config/config_internal.h"
#include "server/config/jaas.h"
#include "tests/unit/server/config_rig.h"

#define DIGEST "org.apache.zookeeper.server.auth.DigestLoginModule required\n"
#define KERBEROS "com.sun.security.auth.module.Krb5LoginModule required\n"

/* "SECTION CLASS name=value ...\n" of each module, or "LINE: error". */
static void expect(const char *text, const char *lines)
{
    struct jaas jaas;
    struct buf got = {0};

    if (jaas_parse(slice_from_text(text), &jaas) != 0) {
        buf_printf(&got, "%zu: %s", jaas.error_line, jaas.error);
    }
    for (size_t i = 0; jaas.error == NULL && i < jaas.count; i++) {
        const struct jaas_module *module = &jaas.modules[i];

        buf_printf(&got, "%s %s", module->section, module->class);
        for (size_t k = 0; k < module->options_count; k++) {
            buf_printf(&got, " %s=%s", module->options[k].name,
                       module->options[k].value);
        }
        buf_append_text(&got, "\n");
    }
    buf_append(&got, slice_make("", 1));
    cr_expect_str_eq((const char *)got.data, lines, "of %s:\n%s", text,
                     (const char *)got.data);
    buf_deinit(&got);
    jaas_deinit(&jaas);
}

Test(server_jaas, is_read_as_java_reads_it)
{
    expect("", "");
    expect("/* a\nb */ Server { // c\n M1 required a=b c=\"d e\"\nf_g=\"\";\n"
           "M2 OPTIONAL;\n};\n\"Other one\"{M3 sufficient x=1.5;};",
           "Server M1 a=b c=d e f_g=\nServer M2\nOther one M3 x=1.5\n");
    expect("S{M required p=\"a\\\"b\\\\c\\td\\101\\x\" q=\"//#';\";};",
           "S M p=a\"b\\c\tdAx q=//#';\n");
    expect("S{M required p=\"\\351\\3777\" u=\"\xc3\xa9\";};",
           "S M p=\xc3\xa9\xc3\xbf"
           "7 u=\xc3\xa9\n");
}

/* No message has any text of the file: it could be a password. */
Test(server_jaas, faults_have_a_line_and_a_cause)
{
    expect("Server {\nM required\nuser_a=\"b\"\n};",
           "4: a module without a ; at its end");
    expect("Server {\nM required user_a=\"b c\" d;\n};",
           "2: an option is name=\"value\"; a module ends with a ;");
    expect("Server {\nM required;\n}\n", "4: behind a section's } stands a ;");
    expect("Server {\nM required;\n", "3: a section without a } at its end");
    expect("Server {\nM user_a=\"b\";\n};",
           "2: behind a module's class stands required, requisite, sufficient "
           "or optional");
    expect("Server {\nM ;\n};", "2: a module without a flag: write required "
                                "behind its class");
    expect("# c\nServer", "1: a comment begins with //, not with #");
    expect("S{M required a='b';};", "1: single quotes: write double ones");
    expect("S{M required\nkeyTab=/etc/k;};",
           "2: a value with such a sign needs double quotes");
    expect("S{M required a=\"b;\n};",
           "1: a quote that does not end in its line");
    expect("S{M required a=\"b\\0c\";};", "1: a zero byte in a value");
    expect("S{M required a=\"${user.home}/k\";};",
           "1: a Java property, ${...}: write its value");
    expect("S{};\n/* c", "2: a comment without its end, */");
    expect("S{M required;};\nS{M required;};",
           "2: a second section of this name");
    expect("S [", "1: a value with such a sign needs double quotes");
    expect("S;", "1: behind a section's name stands {");
}

/* Reports, as config_rig_expect(), of the jaas.conf "z". */
static void take(struct config *config, const char *text, const char *reports)
{
    struct buf said = {0};
    struct config_parser parser = {.config = config,
                                   .name = "z",
                                   .report = config_rig_collect,
                                   .arg = &said};

    config_sasl_parse_jaas(&parser, slice_from_text(text));
    buf_append(&said, slice_make("", 1));
    cr_expect_str_eq((const char *)said.data, reports, "of %s:\n%s", text,
                     (const char *)said.data);
    buf_deinit(&said);
}

static void take_once(const char *text, const char *reports)
{
    struct config config = {0};

    take(&config, text, reports);
    config_deinit(&config);
}

Test(server_jaas, is_read_as_it_was_saved)
{
    struct config config = {0};

    take(&config,
         "\xef\xbb\xbfServer { // of Windows\r"
         "org.apache.zookeeper.server.auth.DigestLoginModule required\r"
         "user_a=\"b\"; };\r",
         "");
    cr_assert_eq(config.sasl.users_count, 1);
    cr_expect_str_eq(config.sasl.users[0].name, "a");
    config_deinit(&config);
    take_once("S{M required;};\r\n\rS [",
              "E z:3: a value with such a sign needs double quotes\n");
}

Test(server_jaas, the_section_of_the_server_counts)
{
    struct config config = {0};

    take(&config,
         "Client{" DIGEST "username=\"x\" password=\"y\";};\n"
         "Server{" DIGEST "user_bob=\"1\" user_al=\"2\" user_bob=\"3\";};"
         "QuorumServer{org.example.Other required;};",
         "");
    cr_assert_eq(config.sasl.users_count, 2);
    cr_expect_str_eq(config.sasl.users[0].name, "bob");
    cr_expect_str_eq(config.sasl.users[0].password, "3");
    cr_expect_str_eq(config.sasl.users[1].name, "al");
    cr_expect_null(config.sasl.principal);
    config_deinit(&config);

    config.sasl.section = mem_copy_text("Mine");
    take(&config, "Mine{" DIGEST "user_c=\"4\";};Server{};", "");
    cr_expect_str_eq(config.sasl.users[0].name, "c");
    config_deinit(&config);
}

/* Guides for Kafka have its own module there. */
Test(server_jaas, users_count_whatever_the_module_is_called)
{
    struct config config = {0};

    take(&config,
         "Server{org.apache.kafka.common.security.plain.PlainLoginModule "
         "required username=\"admin\" password=\"1\" user_kafka=\"2\";\n"
         "org.apache.kafka.common.security.scram.ScramLoginModule optional "
         "user_kafka=\"3\" user_b=\"4\";};",
         "");
    cr_assert_eq(config.sasl.users_count, 2);
    cr_expect_str_eq(config.sasl.users[0].name, "kafka");
    cr_expect_str_eq(config.sasl.users[0].password, "3");
    cr_expect_str_eq(config.sasl.users[1].name, "b");
    config_deinit(&config);
}

/* Some 100,000 names: comparing each with all others would take a minute. */
Test(server_jaas, as_many_users_and_sections_as_fit)
{
    struct config config = {0};
    struct buf text = {0};
    size_t sections = 0;

    buf_append_text(&text, "Server{" DIGEST);
    for (int i = 0; i < 40000; i++) {
        buf_printf(&text, " user_%d=\"%d\"", i % 30000, i);
    }
    buf_append_text(&text, ";};");
    while (text.len < 1000000) {
        buf_printf(&text, "S%zu{M required;};", sections++);
    }
    buf_append(&text, slice_make("", 1));
    take(&config, (const char *)text.data, "");
    cr_assert_eq(config.sasl.users_count, 30000);
    cr_expect_str_eq(config.sasl.users[9999].password, "39999");
    cr_expect_str_eq(config.sasl.users[10000].password, "10000");
    config_deinit(&config);
    buf_deinit(&text);
}

Test(server_jaas, kerberos_has_a_principal_and_a_keytab)
{
    struct config config = {0};

    take(&config,
         "Server{" KERBEROS "useKeyTab=true storeKey=true useTicketCache=false "
         "keyTab=\"FILE:/dev/null\" principal=\"zookeeper/h@R\";};",
         "");
    cr_expect_str_eq(config.sasl.principal, "zookeeper/h@R");
    cr_expect_str_eq(config.sasl.keytab, "/dev/null");
    config_deinit(&config);
    take_once("Server{" KERBEROS "principal=\"zookeeper/h@R\";};",
              "E z:1: Krb5LoginModule: a server needs useKeyTab=true and its "
              "keyTab\n");
    take_once("Server{\n" KERBEROS "useKeyTab=True principal=bob;};",
              "E z:2: Krb5LoginModule: principal is \"bob\", not of the form "
              "zookeeper/HOST@REALM\n");
    take_once("Server{" KERBEROS "useKeyTab=true keyTab=\"/none/k\" "
              "principal=\"zookeeper/h@R\";};",
              "E z:1: keyTab /none/k: No such file or directory\n");
    config.sasl.remove_realm = true; /* of krb5.conf's default realm */
    take(&config,
         "Server{" KERBEROS "useKeyTab=true principal=\"zookeeper/h\";};", "");
    config_deinit(&config);
}

Test(server_jaas, misspelt_options_are_named)
{
    take_once("Server{\n" DIGEST "user_bob=\"1\" usr_al=\"2\" User_c=\"3\" "
              "username=d;};",
              "W z:2: usr_al has no effect\nW z:2: User_c has no effect\n");
    take_once("Server{" DIGEST "user_bob=\"\";};",
              "W z:1: user_bob has an empty password: anybody can be this "
              "user\n");
    take_once("Server{" KERBEROS "useKeyTab=true keytab=\"/none/k\" "
              "principal=\"zookeeper/h@R\";};",
              "W z:1: keytab has no effect\n");
}

Test(server_jaas, a_file_that_lets_nobody_in_is_explained)
{
    take_once("KafkaServer{a.b required;};",
              "E z: no section Server with a login module; sasl.serverconfig "
              "names another one\n");
    take_once("Server{\norg.apache.kafka.PlainLoginModule required u=v;};",
              "E z:2: org.apache.kafka.PlainLoginModule: of login modules "
              "without users only "
              "org.apache.zookeeper.server.auth.DigestLoginModule and "
              "com.sun.security.auth.module.Krb5LoginModule are known here\n");
    take_once("Server{" DIGEST "username=a password=b;};",
              "E z:1: nobody can authenticate: DigestLoginModule needs "
              "user_NAME=\"PASSWORD\" for each user\n");
    take_once("Server {", "E z:1: a section without a } at its end\n");
}

Test(server_jaas, keys_need_one_another)
{
    struct config config = {0};

    config_rig_expect(CONFIG_BASE "sessionRequireClientSASLAuth=true\n",
                      "E z:3: only clients with SASL may connect, and nobody "
                      "can: set java.security.auth.login.config to the path of "
                      "the jaas.conf\n");
    config_rig_expect(CONFIG_BASE "enforce.auth.enabled=true\n",
                      "E z:3: enforce.auth.enabled needs enforce.auth.schemes, "
                      "such as sasl\n");
    config_rig_expect(CONFIG_BASE "enforce.auth.enabled=true\n"
                                  "enforce.auth.schemes=sasl,kerberos\n",
                      "E z:4: enforce.auth.schemes: the schemes here are "
                      "digest, ip, sasl and x509, with commas between them\n");
    config_rig_expect(
        CONFIG_BASE "authProvider.1=org.apache.zookeeper.server.auth."
                    "SASLAuthenticationProvider\n",
        "W z: SASLAuthenticationProvider: no client can authenticate before "
        "java.security.auth.login.config is the path of the jaas.conf; Java's "
        "options (JVMFLAGS) are not read\n");
    config_rig_expect(
        CONFIG_BASE "authProvider.1=org.example.Provider\n",
        "E z:3: authProvider.1: a Java class; only ZooKeeper's "
        "own providers for sasl, x509, digest and ip are known here\n");
    config_rig_expect(
        CONFIG_BASE "authProvider.1=org.apache.zookeeper.server.auth.znode."
                    "groupacl.X509ZNodeGroupAclProvider\n"
                    "X509ZNodeGroupAclProvider.enforceDedicatedDomain=true\n",
        "E z:3: authProvider.1: X509ZNodeGroupAclProvider is not supported: "
        "ACLs name certificates, by X509AuthenticationProvider\n"
        "E not supported yet: X509ZNodeGroupAclProvider.enforceDedicatedDomain "
        "(z:4)\n");
    config_rig_accept(&config, CONFIG_BASE "enforce.auth.enabled=true\n"
                                           "enforce.auth.schemes=digest\n");
    cr_expect_str_eq(config.schemes_required, "digest");
    config_rig_accept(&config,
                      CONFIG_BASE "enforce.auth.schemes=sasl\n"
                                  "java.security.auth.login.config=/j\n"
                                  "superUser=a\nsuperUser.x=b@C\n");
    cr_expect_null(config.schemes_required);
    cr_expect_str_eq(config.sasl.super_users, "a\nb@C\n");
    config_deinit(&config);
}
