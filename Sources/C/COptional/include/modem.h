#pragma once
#include <stdbool.h>
#include <stddef.h>

/* SMS through ModemManager on the system bus, with its first modem that has the interface Messaging. Both functions block. After a
   failure they return false, and `error` has the reason. */

bool covey_modem_check(char *error, size_t size);

/* Enables the modem if nothing else has. Returns when the network has the SMS, or after three minutes. */
bool covey_modem_send(const char *number, const char *text, char *error, size_t size);
