/* tls_principal.c - see tls_principal.h.
 *
 * A DN is written as Java's X500Principal writes it (RFC 2253), so that the
 * ACLs of a Kafka cluster fit. */
#include "io/net/tls_principal.h"

#include "base/mem.h"
#include "base/text.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

struct principal_text {
    char bytes[TLS_PRINCIPAL_BYTES_MAX];
    size_t count;
    bool is_bad; /* too long, unreadable, or with a control character */
};

static const struct {
    int nid;
    const char *word;
} principal_keywords[] = {
    {NID_commonName, "CN"},        {NID_countryName, "C"},
    {NID_localityName, "L"},       {NID_stateOrProvinceName, "ST"},
    {NID_organizationName, "O"},   {NID_organizationalUnitName, "OU"},
    {NID_streetAddress, "STREET"}, {NID_domainComponent, "DC"},
    {NID_userId, "UID"},
};

static void principal_add(struct principal_text *text, struct str more)
{
    for (size_t i = 0; i < more.len && !text->is_bad; i++) {
        unsigned char byte = (unsigned char)more.ptr[i];

        text->is_bad =
            text->count == sizeof(text->bytes) || byte < ' ' || byte == 0x7f;
        if (!text->is_bad) {
            text->bytes[text->count++] = more.ptr[i];
        }
    }
}

static void principal_add_value(struct principal_text *text,
                                const ASN1_STRING *value, bool escapes)
{
    unsigned char *utf8 = NULL;
    int count = ASN1_STRING_to_UTF8(&utf8, value);
    int first = 0; /* of the text between the outer spaces */
    int end = count;

    text->is_bad = text->is_bad || count < 0;
    while (first < end && utf8[first] == ' ') {
        first++;
    }
    while (first < end && utf8[end - 1] == ' ') {
        end--;
    }
    for (int i = 0; i < count; i++) {
        if (escapes &&
            (strchr(",=+<>#;\"\\", utf8[i]) != NULL || i < first || i >= end)) {
            principal_add(text, STR_LIT("\\"));
        }
        principal_add(text, str_sub(&utf8[i], 1));
    }
    OPENSSL_free(utf8);
}

/* "1.2.840.113549.1.9.1=#1603614062": the OID, and the value's DER. */
static void principal_add_unknown(struct principal_text *text,
                                  const X509_NAME_ENTRY *entry)
{
    char oid[128];
    unsigned char *der = NULL;
    int count = i2d_ASN1_PRINTABLE(X509_NAME_ENTRY_get_data(entry), &der);
    int oid_bytes =
        OBJ_obj2txt(oid, sizeof(oid), X509_NAME_ENTRY_get_object(entry), 1);

    if (count <= 0 || oid_bytes <= 0 || oid_bytes >= (int)sizeof(oid)) {
        text->is_bad = true;
    } else {
        principal_add(text, str_of(oid));
        principal_add(text, STR_LIT("=#"));
    }
    for (int i = 0; i < count; i++) {
        principal_add(text, str_sub(&"0123456789abcdef"[der[i] >> 4], 1));
        principal_add(text, str_sub(&"0123456789abcdef"[der[i] & 15], 1));
    }
    OPENSSL_free(der);
}

static void principal_add_entry(struct principal_text *text,
                                const X509_NAME_ENTRY *entry)
{
    int nid = OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry));

    for (size_t i = 0; i < ARRAY_COUNT(principal_keywords); i++) {
        if (principal_keywords[i].nid == nid) {
            principal_add(text, str_of(principal_keywords[i].word));
            principal_add(text, STR_LIT("="));
            principal_add_value(text, X509_NAME_ENTRY_get_data(entry), true);
            return;
        }
    }
    principal_add_unknown(text, entry);
}

static int principal_part_of(const X509_NAME *name, int entry)
{
    return X509_NAME_ENTRY_set(X509_NAME_get_entry(name, entry));
}

/* The last part comes first. The entries of one part keep their order. */
static void principal_add_dn(struct principal_text *text, const X509_NAME *name)
{
    for (int end = X509_NAME_entry_count(name); end > 0;) {
        int first = end - 1;

        while (first > 0 && principal_part_of(name, first - 1) ==
                                principal_part_of(name, first)) {
            first--;
        }
        for (int i = first; i < end; i++) {
            if (text->count > 0) {
                principal_add(text, str_of(i == first ? "," : "+"));
            }
            principal_add_entry(text, X509_NAME_get_entry(name, i));
        }
        end = first;
    }
}

static void principal_add_cn(struct principal_text *text, const X509_NAME *name)
{
    int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);

    if (at >= 0 && X509_NAME_get_index_by_NID(name, NID_commonName, at) < 0) {
        principal_add_value(
            text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)),
            false);
    }
}

static void principal_add_uri(struct principal_text *text,
                              const X509 *certificate)
{
    GENERAL_NAMES *names =
        X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    int found = 0;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_URI) {
            principal_add_value(text, name->d.uniformResourceIdentifier, false);
            found++;
        }
    }
    if (found != 1) {
        text->count = 0;
    }
    GENERAL_NAMES_free(names);
}

enum err tls_principal_of(const X509 *certificate, enum tls_principal kind,
                          char **out, struct why *why)
{
    static const char *const needs[] = {
        [TLS_PRINCIPAL_CN] = "exactly one CN",
        [TLS_PRINCIPAL_DN] = "a subject",
        [TLS_PRINCIPAL_URI] = "exactly one URI among its alternative names"};
    struct principal_text text = {.count = 0};

    if (kind == TLS_PRINCIPAL_CN) {
        principal_add_cn(&text, X509_get_subject_name(certificate));
    } else if (kind == TLS_PRINCIPAL_DN) {
        principal_add_dn(&text, X509_get_subject_name(certificate));
    } else {
        principal_add_uri(&text, certificate);
    }
    ERR_clear_error();
    if (text.is_bad || !text_is_utf8(str_sub(text.bytes, text.count))) {
        return why_set(why, ERR_INVALID,
                       "the name in its certificate is not text of at most %d "
                       "bytes without control characters",
                       TLS_PRINCIPAL_BYTES_MAX);
    }
    if (text.count == 0) {
        return why_set(why, ERR_INVALID,
                       "its certificate names no user: it needs %s, or the "
                       "listener needs another tls.principal",
                       needs[kind]);
    }
    *out = mem_dup(text.bytes, text.count);
    return ERR_NONE;
}
