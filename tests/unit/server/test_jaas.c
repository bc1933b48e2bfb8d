/* Tests of jaas.conf parsing and of the resulting SASL settings for clients. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/mem.h"
#include "server/config/config_internal.h"
#include "server/config/jaas.h"
#include "tests/unit/server/config_rig.h"

#define DIGEST "org.apache.zookeeper.server.auth.DigestLoginModule required\n"
#define KERBEROS "com.sun.security.auth.module.Krb5LoginModule required\n"

/* Parses text and expects "SECTION CLASS name=value ...\n" for each module, or
 * "LINE: error". */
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

Test(server_jaas, jaas_file_is_parsed_as_in_java)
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

/* A copy for each module would need memory quadratic in the file's size. */
Test(server_jaas, modules_share_the_name_of_their_section)
{
    struct slice text =
        slice_from_text("S { M1 optional; M2 optional; }; Empty { };");
    struct jaas jaas;

    cr_assert_eq(jaas_parse(text, &jaas), 0);
    cr_assert_eq(jaas.count, 2);
    cr_expect_str_eq(jaas.modules[0].section, "S");
    cr_expect_eq(jaas.modules[0].section, jaas.modules[1].section);
    jaas_deinit(&jaas);
}

/* Error messages never quote the file, because the text could be a password. */
Test(server_jaas, syntax_error_is_reported_with_its_line_and_cause)
{
    expect("Server {\nM required\nuser_a=\"b\"\n};",
           "4: missing ; at the end of the login module");
    expect("Server {\nM required user_a=\"b c\" d;\n};",
           "2: expected an option (name=\"value\") or a ; to end the login "
           "module");
    expect("Server {\nM required;\n}\n",
           "4: expected ; after the } that closes the section");
    expect("Server {\nM required;\n", "3: missing } at the end of the section");
    expect("Server {\nM user_a=\"b\";\n};",
           "2: expected required, requisite, sufficient or optional after the "
           "login module class");
    expect(
        "Server {\nM ;\n};",
        "2: missing flag after the login module class (for example, required)");
    expect("# c\nServer", "1: comments must begin with //, not #");
    expect("S{M required a='b';};",
           "1: single quotes are not supported; use double quotes");
    expect(
        "S{M required\nkeyTab=/etc/k;};",
        "2: a value that contains special characters must be in double quotes");
    expect("S{M required a=\"b;\n};", "1: unterminated quoted string");
    expect("S{M required a=\"b\\0c\";};", "1: value contains a NUL byte");
    expect("S{M required a=\"${user.home}/k\";};",
           "1: Java property references (${...}) are not supported; specify "
           "the value directly");
    expect("S{};\n/* c", "2: unterminated comment: missing */");
    expect("S{M required;};\nS{M required;};", "2: duplicate section name");
    expect(
        "S [",
        "1: a value that contains special characters must be in double quotes");
    expect("S;", "1: expected { after the section name");
}

/* Parses text as the jaas.conf "z", and checks the errors and warnings as
 * config_rig_expect() does. */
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

Test(server_jaas, byte_order_mark_and_carriage_returns_are_accepted)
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
              "E z:3: a value that contains special characters must be in "
              "double quotes\n");
}

Test(server_jaas, only_the_server_section_defines_users)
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

/* Kafka guides put Kafka's own login module in this section. */
Test(server_jaas, users_are_read_regardless_of_the_login_module_class)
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

/* With about 100,000 names, a quadratic search would take a minute. */
Test(server_jaas, large_file_with_many_users_and_sections_is_parsed)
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

Test(server_jaas, kerberos_requires_a_valid_principal_and_keytab)
{
    struct config config = {0};

    take(&config,
         "Server{" KERBEROS "useKeyTab=true storeKey=true useTicketCache=false "
         "keyTab=\"FILE:/dev/null\" principal=\"zookeeper/h@R\";};",
         "");
    cr_expect_str_eq(config.sasl.principal, "zookeeper/h@R");
    cr_expect_str_eq(config.sasl.keytab, "/dev/null");
    config_deinit(&config);
    take_once(
        "Server{" KERBEROS "principal=\"zookeeper/h@R\";};",
        "E z:1: Krb5LoginModule: useKeyTab=true and keyTab are required\n");
    take_once("Server{\n" KERBEROS "useKeyTab=True principal=bob;};",
              "E z:2: Krb5LoginModule: invalid principal \"bob\": expected "
              "zookeeper/HOST@REALM\n");
    take_once("Server{" KERBEROS "useKeyTab=true keyTab=\"/none/k\" "
              "principal=\"zookeeper/h@R\";};",
              "E z:1: cannot read keyTab /none/k: No such file or directory\n");
    config.sasl.remove_realm = true; /* krb5.conf's default realm applies */
    take(&config,
         "Server{" KERBEROS "useKeyTab=true principal=\"zookeeper/h\";};", "");
    config_deinit(&config);
}

Test(server_jaas, misspelled_options_cause_warnings)
{
    take_once("Server{\n" DIGEST "user_bob=\"1\" usr_al=\"2\" User_c=\"3\" "
              "username=d;};",
              "W z:2: login module option usr_al is not recognized and has no "
              "effect\nW z:2: login module option User_c is not recognized and "
              "has no effect\n");
    take_once("Server{" DIGEST "user_bob=\"\";};",
              "W z:1: user_bob has an empty password, so anyone can "
              "authenticate as this user\n");
    take_once("Server{" KERBEROS "useKeyTab=true keytab=\"/none/k\" "
              "principal=\"zookeeper/h@R\";};",
              "W z:1: login module option keytab is not recognized and has no "
              "effect\n");
}

Test(server_jaas, file_without_usable_credentials_is_rejected_with_the_cause)
{
    take_once("KafkaServer{a.b required;};",
              "E z: section Server is missing or has no login module (set "
              "sasl.serverconfig to use another section)\n");
    take_once("Server{\norg.apache.kafka.PlainLoginModule required u=v;};",
              "E z:2: login module org.apache.kafka.PlainLoginModule is not "
              "supported; replace it with "
              "org.apache.zookeeper.server.auth.DigestLoginModule "
              "or com.sun.security.auth.module.Krb5LoginModule\n");
    take_once("Server{" DIGEST "username=a password=b;};",
              "E z:1: no users are defined: DigestLoginModule requires "
              "user_NAME=\"PASSWORD\" for each user\n");
    take_once("Server {", "E z:1: missing } at the end of the section\n");
}

Test(server_jaas, empty_user_list_is_accepted_if_a_superuser_password_is_set)
{
    struct config config = {.sasl.super_password = mem_copy_text("secret")};

    take(&config, "Server{" DIGEST ";};", "");
    config_deinit(&config);
}

Test(server_jaas, inconsistent_authentication_settings_are_reported)
{
    struct config config = {0};

    config_rig_expect(
        CONFIG_BASE "sessionRequireClientSASLAuth=true\n",
        "E z:3: SASL authentication is required but not configured, so no "
        "client can connect: set java.security.auth.login.config to the path "
        "of the JAAS file\n");
    config_rig_expect(CONFIG_BASE "enforce.auth.enabled=true\n",
                      "E z:3: enforce.auth.enabled requires "
                      "enforce.auth.schemes (for example, sasl)\n");
    config_rig_expect(CONFIG_BASE "enforce.auth.enabled=true\n"
                                  "enforce.auth.schemes=sasl,kerberos\n",
                      "E z:4: enforce.auth.schemes: expected a comma-separated "
                      "list of digest, ip, sasl or x509\n");
    config_rig_expect(
        CONFIG_BASE "authProvider.1=org.apache.zookeeper.server.auth."
                    "SASLAuthenticationProvider\n",
        "W z: SASLAuthenticationProvider: clients cannot authenticate until "
        "java.security.auth.login.config is set to the path of the JAAS file; "
        "corrald itself does not read JVMFLAGS\n");
    config_rig_expect(CONFIG_BASE "authProvider.1=org.example.Provider\n",
                      "E z:3: authProvider.1: custom Java classes are not "
                      "supported; only ZooKeeper's built-in sasl, x509, "
                      "digest, ip and ensemble providers are available\n");
    config_rig_expect(
        CONFIG_BASE "authProvider.1=org.apache.zookeeper.server.auth.znode."
                    "groupacl.X509ZNodeGroupAclProvider\n"
                    "X509ZNodeGroupAclProvider.enforceDedicatedDomain=true\n",
        "E z:3: authProvider.1: X509ZNodeGroupAclProvider is not supported; "
        "use X509AuthenticationProvider and list certificate names in ACLs\n"
        "E not supported yet: X509ZNodeGroupAclProvider.enforceDedicatedDomain "
        "(z:4)\n");
    config_rig_accept(&config, CONFIG_BASE "enforce.auth.enabled=true\n"
                                           "enforce.auth.schemes=x509\n");
    cr_expect_str_eq(config.schemes_required, "x509");
    config_rig_accept(&config,
                      CONFIG_BASE "enforce.auth.schemes=sasl\n"
                                  "java.security.auth.login.config=/j\n"
                                  "superUser=a\nsuperUser.x=b@C\n");
    cr_expect_null(config.schemes_required);
    cr_expect_str_eq(config.sasl.super_users, "a\nb@C\n");
    config_deinit(&config);
}
