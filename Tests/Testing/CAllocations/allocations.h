#pragma once
#include <stdint.h>

/// Returns how often the calling thread has called malloc, through which Swift makes its objects, arrays and strings.
uint64_t covey_allocations_of_thread(void);
