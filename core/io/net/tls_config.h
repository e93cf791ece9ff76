/* tls_config.h - the TLS settings of a listener, as plain data. */
#ifndef NET_TLS_CONFIG_H
#define NET_TLS_CONFIG_H

/* Which part of a client's certificate names its principal. */
enum tls_principal { TLS_PRINCIPAL_CN, TLS_PRINCIPAL_DN, TLS_PRINCIPAL_URI };

struct tls_config {
    const char *cert;      /* a PEM file; NULL: the cluster's CA issues one */
    const char *key;       /* a PEM file, or "env:NAME" with key_text */
    const char *key_text;  /* the PEM text itself; NULL: the file is read */
    const char *client_ca; /* a PEM file; NULL: clients need no certificate */
    enum tls_principal principal;
};

#endif
