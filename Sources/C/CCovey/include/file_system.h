#pragma once

/// Type of the file system that contains `path`: `f_type` of `statfs`, or 0 on error.
long covey_file_system_kind(const char *path);
