#pragma once
#include <stdbool.h>

/// `true` if the kernel reports a synchronized wall clock (`adjtimex`). Sets `is_refused` if this process may not ask.
bool covey_kernel_clock_is_synchronised(bool *is_refused);

/// Evaluates a result of `adjtimex`: its return value `state`, and the fields `status`, `maxerror` and `esterror`
/// (microseconds).
bool covey_is_synchronised(int state, int status, long maximum_error, long estimated_error);
