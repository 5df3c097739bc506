#pragma once

/// Makes the child process close every descriptor from `first` on. `actions` is a `posix_spawn_file_actions_t *`.
/// Returns 0 or an error number. A wrapper, because glibc declares `posix_spawn_file_actions_addclosefrom_np` only with
/// `_GNU_SOURCE`.
int covey_spawn_close_from(void *actions, int first);
