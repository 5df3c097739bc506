#pragma once

/* Macros of OpenSSL that Swift cannot import. */

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>

static inline void covey_ssl_ctx_set_protocols(SSL_CTX *context, int lowest, int highest) {
    SSL_CTX_set_min_proto_version(context, lowest);
    SSL_CTX_set_max_proto_version(context, highest);
}

static inline void covey_ssl_ctx_set_mode(SSL_CTX *context, long mode) { SSL_CTX_set_mode(context, mode); }

/* Disables session resumption and renegotiation. */
static inline void covey_ssl_ctx_disable_sessions(SSL_CTX *context) {
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
}

static inline int covey_ssl_ctx_set_groups(SSL_CTX *context, const char *groups) {
    return SSL_CTX_set1_groups_list(context, groups);
}

static inline int covey_ssl_ctx_add_chain_certificate(SSL_CTX *context, X509 *certificate) {
    return SSL_CTX_add1_chain_cert(context, certificate);
}

static inline int covey_ssl_set_server_name(SSL *ssl, const char *name) { return SSL_set_tlsext_host_name(ssl, name); }

static inline const char *covey_ssl_server_name(const SSL *ssl) {
    return SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
}

/* An empty buffer means "no more for now", not the end. */
static inline BIO *covey_bio_new(void) {
    BIO *bio = BIO_new(BIO_s_mem());
    if (bio != NULL) BIO_set_mem_eof_return(bio, -1);
    return bio;
}

static inline size_t covey_bio_pending(BIO *bio) { return BIO_ctrl_pending(bio); }

static inline EVP_PKEY *covey_p256_generate(void) { return EVP_EC_gen("P-256"); }

static inline int covey_chain_count(const STACK_OF(X509) *chain) { return sk_X509_num(chain); }

static inline X509 *covey_chain_certificate(const STACK_OF(X509) *chain, int index) {
    return sk_X509_value(chain, index);
}

/* Prints a name in UTF-8: `CN=shed,O=Farm`. */
static inline int covey_print_name(BIO *bio, const X509_NAME *name) {
    return X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
}

/* Returns the number of the alert that a peer has sent, or -1 if the reason is not an alert. */
static inline int covey_alert_of_reason(int reason) {
    return reason >= SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256 ? reason - SSL_AD_REASON_OFFSET : -1;
}
