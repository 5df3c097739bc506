// mosquitto's interface for plugins, in versions 2.0 and 2.1. One build of the plugin loads into both.
#pragma once

#define _GNU_SOURCE
#include <mosquitto.h>
#if LIBMOSQUITTO_VERSION_NUMBER < 2001000
#include <mosquitto_broker.h>
#include <mosquitto_plugin.h>
#include <mqtt_protocol.h>
// Version 2.1 reports this instead of MOSQ_EVT_DISCONNECT if the session stays. Both have the same data.
enum { MOSQ_EVT_CLIENT_OFFLINE = 28 };
#endif

#include <stdint.h>
#include <time.h>

// The plugin also loads into a mosquitto that lacks one of these.
#pragma weak mosquitto_broker_publish_copy
#pragma weak mosquitto_callback_register
#pragma weak mosquitto_callback_unregister
#pragma weak mosquitto_client_address
#pragma weak mosquitto_client_clean_session
#pragma weak mosquitto_client_id
#pragma weak mosquitto_client_sub_count
#pragma weak mosquitto_client_username
#pragma weak mosquitto_log_printf
#pragma weak mosquitto_property_add_string_pair
#pragma weak mosquitto_topic_matches_sub

static inline uint64_t microseconds(clockid_t clock) {
    struct timespec now = {0, 0};
    clock_gettime(clock, &now);
    return now.tv_sec < 0 ? 0 : (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static inline uint64_t uptime_milliseconds(void) { return microseconds(CLOCK_BOOTTIME) / 1000; }
