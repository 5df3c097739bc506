#ifndef COVEY_CRC32C_H
#define COVEY_CRC32C_H

#include <stddef.h>
#include <stdint.h>

/// Implementation to use. All give the same result.
enum covey_crc32c_path {
    COVEY_CRC32C_TABLE = 0,
    /// SSE4.2 on x86-64, the CRC extension on ARMv8.
    COVEY_CRC32C_HARDWARE = 1,
};

/// CRC-32C (Castagnoli) of `count` bytes, continuing from `crc`; start with 0. Uses the CPU's CRC instruction if there
/// is one.
uint32_t covey_crc32c(uint32_t crc, const void *bytes, size_t count);

/// Like `covey_crc32c`, with a chosen implementation. COVEY_CRC32C_HARDWARE uses the table if the CPU has no CRC
/// instruction.
uint32_t covey_crc32c_by(enum covey_crc32c_path path, uint32_t crc, const void *bytes, size_t count);

/// 1 if this CPU has a CRC-32C instruction, else 0. Detected once, at run time.
int covey_crc32c_has_hardware(void);

#endif
