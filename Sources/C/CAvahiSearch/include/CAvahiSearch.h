#ifndef COVEY_CAVAHI_SEARCH_H
#define COVEY_CAVAHI_SEARCH_H

#include <stddef.h>
#include <stdint.h>

/*
 * Searches once for services on the local network with Avahi's client library, and announces nothing. For a search that
 * lasts as long as the program, see CAvahi.
 */

/* Bytes of a name, an IPv4 address and an error, each with the terminating 0. */
enum { COVEY_SERVICE_NAME_BYTES = 64, COVEY_SERVICE_ADDRESS_BYTES = 16, COVEY_SERVICE_ERROR_BYTES = 256 };

typedef struct {
    /* Index of its type. */
    size_t type;
    char name[COVEY_SERVICE_NAME_BYTES];
    char address[COVEY_SERVICE_ADDRESS_BYTES];
    uint16_t port;
} covey_service;

/*
 * Finds services of these types, such as "_mqtt._tcp", on other machines. Returns when all that are known have answered, at the latest
 * after so many milliseconds; a connection to D-Bus may take longer. A service appears once for each network interface.
 * Services beyond `capacity` are ignored. Returns their number, or -1 with the reason in `error` if there is no library,
 * no D-Bus or no daemon.
 */
ptrdiff_t covey_search_services(
    const char *const types[], size_t type_count, int milliseconds, covey_service found[], size_t capacity,
    char error[COVEY_SERVICE_ERROR_BYTES]);

#endif
