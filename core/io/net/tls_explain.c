/* tls_explain.c - why a TLS connection ended, with the remedy. */
#include "io/net/tls_private.h"

#include <openssl/err.h>
#include <openssl/x509.h>

static const char *explain_reason(const struct tls *tls)
{
    const char *text = ERR_reason_error_string(tls->error);

    return tls->error == 0 || text == NULL ? "too many messages without data"
                                           : text;
}

/* The alert that the peer sent; -1: none. */
static int explain_alert(const struct tls *tls)
{
    int reason = ERR_GET_REASON(tls->error);

    return ERR_GET_LIB(tls->error) == ERR_LIB_SSL &&
                   reason >= SSL_AD_REASON_OFFSET
               ? reason - SSL_AD_REASON_OFFSET
               : -1;
}

static bool explain_is_about_certificate(int alert)
{
    return (alert >= SSL_AD_BAD_CERTIFICATE &&
            alert <= SSL_AD_CERTIFICATE_UNKNOWN) ||
           alert == SSL_AD_UNKNOWN_CA || alert == SSL_AD_DECRYPT_ERROR;
}

static bool explain_is_not_tls(const struct tls *tls)
{
    return tls->first_byte >= 0 && tls->first_byte != SSL3_RT_HANDSHAKE &&
           tls->first_byte != SSL3_RT_ALERT;
}

static void explain_distrust(const struct tls *tls, const char *what,
                             struct why *why)
{
    why_set(why, ERR_CLOSED,
            "%s. The client must trust %s (ssl.ca.location, ssl_cafile or "
            "ssl.truststore.location), and connect to a name that %s",
            what,
            tls->has_auto_certificate ? "ca.crt of the broker's data folder"
                                      : "the CA of the broker's certificate",
            tls->has_auto_certificate
                ? "is the broker's host name or address, or is in `tls.names`"
                : "the certificate has");
}

static void explain_for_server(const struct tls *tls, struct why *why)
{
    long verdict = SSL_get_verify_result(tls->ssl);
    int reason = ERR_GET_REASON(tls->error);
    int alert = explain_alert(tls);

    if (explain_is_not_tls(tls)) {
        why_set(why, ERR_CLOSED, "it does not speak TLS");
    } else if (verdict != X509_V_OK) {
        why_set(why, ERR_CLOSED,
                "its certificate is refused (%s): it needs a valid client "
                "certificate that a CA of tls.client_ca has signed",
                X509_verify_cert_error_string(verdict));
    } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        why_set(why, ERR_CLOSED,
                "it sent no certificate, and this listener has tls.client_ca: "
                "set ssl.certificate.location and ssl.key.location, "
                "ssl_certfile or ssl.keystore.location in the client");
    } else if (alert == SSL_AD_CERTIFICATE_EXPIRED) {
        why_set(why, ERR_CLOSED,
                "it says that the broker's certificate has expired: run "
                "`tidemark doctor`, and check the client's clock");
    } else if (explain_is_about_certificate(alert)) {
        explain_distrust(tls, "it refused the broker's certificate", why);
    } else if (!tls->is_established &&
               (tls->end != TLS_FAILED ||
                reason == SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC)) {
        explain_distrust(tls,
                         "it left during the TLS handshake, perhaps because "
                         "it refused the broker's certificate",
                         why);
    } else if (reason == SSL_R_UNSUPPORTED_PROTOCOL ||
               reason == SSL_R_NO_SHARED_CIPHER) {
        why_set(why, ERR_CLOSED,
                "TLS failed (%s): the client needs TLS 1.3, or TLS 1.2 with "
                "ECDHE and AES-GCM",
                explain_reason(tls));
    } else {
        why_set(why, ERR_CLOSED, "TLS failed (%s)", explain_reason(tls));
    }
}

void tls_explain_client(const struct tls *tls, const char *prefix,
                        struct why *why)
{
    long verdict = SSL_get_verify_result(tls->ssl);
    int alert = explain_alert(tls);

    if (explain_is_not_tls(tls)) {
        why_set(why, ERR_CLOSED, "it does not speak TLS on this port");
    } else if (verdict == X509_V_ERR_HOSTNAME_MISMATCH ||
               verdict == X509_V_ERR_IP_ADDRESS_MISMATCH) {
        why_set(why, ERR_CLOSED,
                "its certificate is not for \"%s\": connect to a name that "
                "the certificate has, or add this name to it (in Tidemark, to "
                "the listener's "
                "`tls.names`)",
                tls->host);
    } else if (verdict == X509_V_ERR_CERT_HAS_EXPIRED ||
               verdict == X509_V_ERR_CERT_NOT_YET_VALID) {
        why_set(why, ERR_CLOSED,
                "its %s: renew it, or correct this machine's clock; `tidemark "
                "cluster status` on the broker's machine says how",
                X509_verify_cert_error_string(verdict));
    } else if (verdict != X509_V_OK) {
        why_set(why, ERR_CLOSED,
                "its certificate is not trusted (%s): give its CA with %sca; "
                "with tls = \"auto\" that is ca.crt of the broker's data "
                "folder",
                X509_verify_cert_error_string(verdict), prefix);
    } else if (alert == SSL_AD_CERTIFICATE_REQUIRED) {
        why_set(why, ERR_CLOSED,
                "it requires a client certificate: give %scert and %skey",
                prefix, prefix);
    } else if (explain_is_about_certificate(alert)) {
        why_set(why, ERR_CLOSED,
                "it refused the client certificate (%s): check %scert against "
                "the listener's tls.client_ca",
                SSL_alert_desc_string_long(alert), prefix);
    } else if (tls->end == TLS_FAILED) {
        why_set(why, ERR_CLOSED, "TLS failed (%s)", explain_reason(tls));
    } else {
        why_set(why, ERR_CLOSED,
                tls->first_byte < 0 ? "it closed the connection: does this "
                                      "port have TLS?"
                                    : "it closed the connection");
    }
}

void tls_explain(const struct tls *tls, struct why *why)
{
    if (SSL_is_server(tls->ssl)) {
        explain_for_server(tls, why);
    } else {
        tls_explain_client(tls, "--", why);
    }
}
