#ifndef COVEY_CAVAHI_H
#define COVEY_CAVAHI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Uses Avahi's client library, which is opened at run time: a machine without it lacks only discovery. A session
 * announces a service and watches for others of its type. All functions except covey_avahi_wake must be called from one
 * thread.
 */

/*
 * Limit for the gateways that are watched at a time, the same as for the seeds of a cluster. Further announcements are
 * ignored and counted.
 */
enum { COVEY_AVAHI_MOST_FOUND = 64 };
/* Bytes of an address as text, of a stored TXT value and of an error, each with the terminating 0. */
enum { COVEY_AVAHI_ADDRESS_BYTES = 40, COVEY_AVAHI_KEY_BYTES = 17, COVEY_AVAHI_ERROR_BYTES = 256 };

typedef struct covey_avahi_session covey_avahi_session;

typedef struct {
    /* Numeric, IPv6 without brackets. */
    char address[COVEY_AVAHI_ADDRESS_BYTES];
    uint16_t port;
    /* The TXT record's `key`; empty if it is missing, too long or not hexadecimal. */
    char key[COVEY_AVAHI_KEY_BYTES];
} covey_avahi_gateway;

/*
 * Connects to the daemon, which may block for as long as D-Bus allows. `name` is cut to the length of a DNS label, and
 * Avahi numbers it if it is in use. Returns NULL, with the reason in `error`, if there is no library, no D-Bus or no
 * daemon.
 */
covey_avahi_session *covey_avahi_start(
    const char *name, uint16_t port, const char *version, const char *key, bool with_ipv6,
    char error[COVEY_AVAHI_ERROR_BYTES]);

/*
 * Waits for events, at most for so many milliseconds or, with a negative number, for ever, and processes them. Returns
 * false, with the reason in `error`, once the session has failed.
 */
bool covey_avahi_work(covey_avahi_session *session, int milliseconds, char error[COVEY_AVAHI_ERROR_BYTES]);

/* Makes covey_avahi_work return. May be called from any thread while the session exists. */
void covey_avahi_wake(covey_avahi_session *session);

/* Copies the gateways that are present and resolved, without this session's own announcement. Returns their number. */
size_t covey_avahi_found(const covey_avahi_session *session, covey_avahi_gateway found[COVEY_AVAHI_MOST_FOUND]);

/* Number of announcements that were ignored because there were too many or their names were invalid. */
uint64_t covey_avahi_passed_over(const covey_avahi_session *session);

/* True if others can see this session's announcement. */
bool covey_avahi_is_announced(const covey_avahi_session *session);

void covey_avahi_stop(covey_avahi_session *session);

#endif
