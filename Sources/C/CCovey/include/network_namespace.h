#pragma once

/// Moves the calling thread into the network namespace that `descriptor` refers to, until the thread ends. Returns 0 or
/// an error number. A wrapper, because glibc declares `setns` only with `_GNU_SOURCE`.
int covey_enter_network_namespace(int descriptor);
