#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// A scan for Bluetooth advertisements, which BlueZ runs as long as this connection to the system bus exists.
typedef struct covey_scan covey_scan;

/// Gets the data of a service (`uuid`) or else of a manufacturer. `path` ends in `dev_AA_BB_CC_DD_EE_FF`.
typedef void covey_scan_handler(
    void *context, const char *path, const char *uuid, uint16_t manufacturer, const uint8_t *bytes, size_t count);

/// Starts a scan with an adapter such as `hci0`. On failure it returns NULL and writes the reason.
covey_scan *covey_scan_start(const char *adapter, covey_scan_handler *handler, void *context, char *error, size_t size);

/// Handles one message, or waits up to 250 ms for one. Returns `false` if the scan has ended.
bool covey_scan_step(covey_scan *scan);

void covey_scan_stop(covey_scan *scan);
