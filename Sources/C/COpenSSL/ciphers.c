#include "ciphers.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <pthread.h>

/* Fetched once, because a fetch searches all providers, and every forged datagram costs a key derivation. */
static pthread_once_t once = PTHREAD_ONCE_INIT;
static EVP_KDF *hkdf;
static EVP_CIPHER *chacha20_poly1305;

static void fetch(void) {
    hkdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    chacha20_poly1305 = EVP_CIPHER_fetch(NULL, "ChaCha20-Poly1305", NULL);
}

bool covey_hkdf_sha256(
    const uint8_t *secret, size_t secret_size, const uint8_t *salt, size_t salt_size, const uint8_t *info,
    size_t info_size, uint8_t *output, size_t output_size) {
    pthread_once(&once, fetch);
    EVP_KDF_CTX *context = hkdf == NULL ? NULL : EVP_KDF_CTX_new(hkdf);
    if (context == NULL) return false;
    OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, "SHA256", 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *)secret, secret_size),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_SALT, (void *)salt, salt_size),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *)info, info_size),
        OSSL_PARAM_construct_end(),
    };
    bool is_done = EVP_KDF_derive(context, output, output_size, parameters) > 0;
    EVP_KDF_CTX_free(context);
    return is_done;
}

bool covey_chacha20_poly1305_seal(
    const uint8_t *key, const uint8_t *nonce, const uint8_t *header, size_t header_size, const uint8_t *plaintext,
    size_t size, uint8_t *output) {
    pthread_once(&once, fetch);
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int count = 0;
    bool is_done = context != NULL && chacha20_poly1305 != NULL &&
        EVP_EncryptInit_ex2(context, chacha20_poly1305, key, nonce, NULL) == 1 &&
        EVP_EncryptUpdate(context, NULL, &count, header, (int)header_size) == 1 &&
        (size == 0 || EVP_EncryptUpdate(context, output, &count, plaintext, (int)size) == 1) &&
        EVP_EncryptFinal_ex(context, output + size, &count) == 1 &&
        EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, COVEY_CHACHA20_POLY1305_TAG_BYTES, output + size) == 1;
    EVP_CIPHER_CTX_free(context);
    return is_done;
}

bool covey_chacha20_poly1305_open(
    const uint8_t *key, const uint8_t *nonce, const uint8_t *header, size_t header_size, const uint8_t *sealed,
    size_t size, uint8_t *output) {
    pthread_once(&once, fetch);
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int count = 0;
    uint8_t end[16];
    bool is_genuine = context != NULL && chacha20_poly1305 != NULL &&
        EVP_DecryptInit_ex2(context, chacha20_poly1305, key, nonce, NULL) == 1 &&
        EVP_CIPHER_CTX_ctrl(
            context, EVP_CTRL_AEAD_SET_TAG, COVEY_CHACHA20_POLY1305_TAG_BYTES, (void *)(sealed + size)) == 1 &&
        EVP_DecryptUpdate(context, NULL, &count, header, (int)header_size) == 1 &&
        (size == 0 || EVP_DecryptUpdate(context, output, &count, sealed, (int)size) == 1) &&
        EVP_DecryptFinal_ex(context, end, &count) == 1;
    EVP_CIPHER_CTX_free(context);
    /* Data that was decrypted before the tag was checked must not be used by mistake. */
    if (!is_genuine) OPENSSL_cleanse(output, size);
    return is_genuine;
}
