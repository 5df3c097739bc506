#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    COVEY_CHACHA20_POLY1305_KEY_BYTES = 32,
    COVEY_CHACHA20_POLY1305_NONCE_BYTES = 12,
    COVEY_CHACHA20_POLY1305_TAG_BYTES = 16,
};

/// HKDF-SHA256 (RFC 5869): extract and expand. Returns `false` if OpenSSL fails.
bool covey_hkdf_sha256(
    const uint8_t *secret, size_t secret_size, const uint8_t *salt, size_t salt_size, const uint8_t *info,
    size_t info_size, uint8_t *output, size_t output_size);

/// ChaCha20-Poly1305 (RFC 8439). `output` must have room for `size` bytes of ciphertext and the tag after them. Returns
/// `false` if OpenSSL fails.
bool covey_chacha20_poly1305_seal(
    const uint8_t *key, const uint8_t *nonce, const uint8_t *header, size_t header_size, const uint8_t *plaintext,
    size_t size, uint8_t *output);

/// `sealed` is `size` bytes of ciphertext and the tag after them. `output` must have room for `size` bytes. Returns
/// `false` if the tag does not match, and then sets `output` to zeros.
bool covey_chacha20_poly1305_open(
    const uint8_t *key, const uint8_t *nonce, const uint8_t *header, size_t header_size, const uint8_t *sealed,
    size_t size, uint8_t *output);
