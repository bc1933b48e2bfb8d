/* Tests of deriving IDs from certificates. */
#include <criterion/criterion.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
#include "io/tls/tls_internal.h"
#include "tests/support/certificates.h"

/* Each entry has a name's DER encoding in hexadecimal, and the result of
 * X500Principal.getName() in Java 25. `before` is the result in Java 17, if
 * that differs and cannot be confused with another name. */
static const struct {
    const char *der, *text, *before;
} names[] = {
    {"3000", "", NULL},
    {"3077310b3009060355040613024445310f300d06035504080c0642617965"
     "726e3112301006035504070c094ec3bc726e626572673110300e06035504"
     "090c07506c61747a203131133011060355040a0c0a41636d652c20496e63"
     "2e310c300a060355040b0c03522644310e300c06035504030c05616c6963"
     "65",
     "CN=alice,OU=R&D,O=Acme\\, Inc.,STREET=Platz 1,L=Nürnberg,ST="
     "Bayern,C=DE",
     NULL},
    {"305631133011060a0992268993f22c64011916036f726731173015060a09"
     "92268993f22c64011916076578616d706c6531263008060355040b0c0162"
     "300806035504030c01613010060a0992268993f22c6401010c027531",
     "OU=b+CN=a+UID=u1,DC=example,DC=org", NULL},
    {"30353114301206092a864886f70d01090116056140622e63310b30090603"
     "550405130231373110300e06092b06010401868d1f010c0178",
     "1.3.6.1.4.1.99999.1=#0c0178,2.5.4.5=#13023137,1.2.840.113549"
     ".1.9.1=#16056140622e63",
     NULL},
    {"3028310f300d06035504030c06202061206220310a3008060355040a0c01"
     "2031093007060355040b0c00",
     "OU=,O=\\ ,CN=\\ \\ a b\\ ", NULL},
    {"301b3119301706035504030c1023613d622b633c643e653b6622675c68",
     "CN=\\#a\\=b\\+c\\<d\\>e\\;f\\\"g\\\\h", NULL},
    {"301d310d300b06035504030c046100620d310c300a060355040a0c03780a"
     "79",
     "O=x\ny,CN=a\\00b\\\r", NULL},
    {"302f310d300b06035504031e046f225b57310f300d060355040a14064dfc"
     "6c6c6572310d300b060355040b0c04f09f9880",
     "OU=😀,O=Müller,CN=漢字", "OU=😀,O=M�ller,CN=漢字"},
    {"301d310d300b06035504031c0400000061310c300a060355040a12033132"
     "33",
     "O=#1203313233,CN=#1c0400000061", NULL},
    {"3011310f300d06035504031e06004b0069006d", "CN=Kim", "CN=\\00K\\00i\\00m"},
    {"3026310f300d06035504031e06004d00fc006c311330110603550407140ae061eda08062f"
     "09061f4",
     "L=àaí \302\200bð\302\220aô,CN=Mül", "L=�a�b�a�,CN=\\00M\\00�\\00l"},
};

static X509_NAME *decode(const char *hex)
{
    uint8_t bytes[512];
    const uint8_t *at = bytes;
    size_t len = strlen(hex) / 2;
    X509_NAME *name;

    for (size_t i = 0; i < len; i++) {
        cr_assert_eq(sscanf(hex + 2 * i, "%2hhx", &bytes[i]), 1);
    }
    name = d2i_X509_NAME(NULL, &at, (long)len);
    cr_assert_not_null(name);
    return name;
}

Test(tls_names, distinguished_names_are_formatted_as_in_java)
{
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        X509_NAME *name = decode(names[i].der);
        struct buf text = {0};

        name_print(name, NAME_EXACT, &text);
        buf_append(&text, slice_make("", 1));
        cr_expect_str_eq((const char *)text.data, names[i].text);
        buf_clear(&text);
        name_print(name, NAME_BEFORE_JAVA_25, &text);
        buf_append(&text, slice_make("", 1));
        cr_expect_str_eq((const char *)text.data, names[i].before != NULL
                                                      ? names[i].before
                                                      : names[i].text);
        buf_deinit(&text);
        X509_NAME_free(name);
    }
}

/* Checks the ID that a rule extracts from a certificate with these subject
 * alternative names. */
static void expect_id(const char *san, enum tls_id_type type, const char *match,
                      const char *extract, size_t group, const char *expected)
{
    struct certificate made;
    struct tls_id_rule *rule;
    struct buf id = {0};
    X509 *certificate;
    FILE *in;

    certificate_make_as(
        &made, &(struct certificate_options){.name = "alice", .san = san});
    in = fopen(made.file, "r");
    certificate = PEM_read_X509(in, NULL, NULL, NULL);
    (void)fclose(in);
    (void)unlink(made.file);
    cr_assert_eq(tls_id_rule_create(type, match, extract, group, &rule, &id),
                 0);
    id_from_certificate(certificate, rule, &id);
    buf_append(&id, slice_make("", 1));
    cr_expect_str_eq((const char *)id.data, expected);
    buf_deinit(&id);
    tls_id_rule_destroy(rule);
    X509_free(certificate);
}

Test(tls_names, id_is_the_subject_unless_exactly_one_san_matches)
{
    static const char san[] =
        "DNS:a.example,DNS:b.example,URI:spiffe://corp/web,email:a@b.c";

    expect_id(san, TLS_SUBJECT, NULL, NULL, 0, "CN=alice");
    expect_id(san, TLS_URI, NULL, NULL, 0, "spiffe://corp/web");
    expect_id(san, TLS_URI, "^spiffe://corp/", "[^/]*$", 0, "web");
    expect_id(san, TLS_URI, NULL, "//([^/]*)/(.*)", 2, "web");
    expect_id(san, TLS_EMAIL, NULL, NULL, 0, "a@b.c");
    expect_id(san, TLS_DNS, "^b", NULL, 0, "b.example");
    /* If no name or several names match, the ID is the subject. */
    expect_id(san, TLS_DNS, NULL, NULL, 0, "CN=alice");
    expect_id(san, TLS_DNS, "^c", NULL, 0, "CN=alice");
    expect_id(san, TLS_URI, NULL, "x*", 0, "CN=alice");
    expect_id(NULL, TLS_URI, NULL, NULL, 0, "CN=alice");
}

Test(tls_names, invalid_or_java_specific_regular_expressions_are_rejected)
{
    static const char *const wrong[] = {"(?i)a", "\\d+", "a.*?b",  "a++",
                                        "(a|b",  "a\\",  "\\Qa\\E"};
    struct tls_id_rule *rule;
    struct buf why = {0};

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        cr_expect_eq(
            tls_id_rule_create(TLS_URI, wrong[i], NULL, 0, &rule, &why),
            ERR_INVALID, "%s", wrong[i]);
        cr_expect_null(rule);
    }
    cr_expect_eq(tls_id_rule_create(TLS_URI, NULL, "(a)", 2, &rule, &why),
                 ERR_INVALID);
    buf_deinit(&why);
}
