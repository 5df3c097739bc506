#pragma once

#include <openssl/evp.h>
#include <stdint.h>

/// Returns the P-256 private key with this scalar, which is big-endian. `NULL` if the scalar is 0 or not below the
/// order of the curve.
EVP_PKEY *covey_p256_key(const uint8_t scalar[32]);

/* Creates an empty file in memory, for libraries that need a path. Returns its descriptor, or -1. */
int covey_memory_file(const char *name);
