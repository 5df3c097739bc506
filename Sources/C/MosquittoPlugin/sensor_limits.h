// Keeps the sensors' login from commanding relays, and from taking the client id of a gateway. An access list cannot do either: its
// `deny` would also keep a relay from reading its commands.
//
// The limits are comments in the access list, so that a reload of mosquitto applies them. `SensorAccess.swift` writes them:
//
//     # no command PATTERN
//     # no client PATTERN
#pragma once

#include "patterns.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct sensor_limits {
    struct pattern *commands;
    struct pattern *clients;
    uint64_t next_log_line;
};

enum { LOG_INTERVAL = 1000 };

static void free_sensor_limits(struct sensor_limits *limits) {
    free_patterns(&limits->commands);
    free_patterns(&limits->clients);
}

// The limits stay as they are if the file cannot be read.
static void read_sensor_limits(struct sensor_limits *limits, const char *path) {
    FILE *file = fopen(path, "re");
    if (!file) return;
    free_sensor_limits(limits);
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, file) >= 0) {
        add_pattern(&limits->commands, line, "# no command ");
        add_pattern(&limits->clients, line, "# no client ");
    }
    free(line);
    fclose(file);
}

static bool matches_any(const struct pattern *list, const char *text) {
    while (list && fnmatch(list->text, text, 0) != 0) list = list->next;
    return list != NULL;
}

// A renewed login is `sensor2`, and so on.
static bool is_sensor(const char *user) {
    const size_t length = strlen("sensor");
    return user && strncmp(user, "sensor", length) == 0 && user[length + strspn(user + length, "0123456789")] == '\0';
}

// A Tasmota sends an empty `cmnd/NAME/POWER` when it connects, which only asks for the state. Other commands act without a payload.
static bool is_tasmota_greeting(const struct mosquitto_evt_acl_check *check) {
    const char *command = strrchr(check->topic, '/');
    return check->payloadlen == 0 && !check->retain && command && strcmp(command, "/POWER") == 0;
}

// `BrokerLog.swift` reads the line.
static bool refuses_message(struct sensor_limits *limits, const struct mosquitto_evt_acl_check *check) {
    if (!is_sensor(mosquitto_client_username(check->client)) || is_tasmota_greeting(check)) return false;
    if (!matches_any(limits->commands, check->topic)) return false;
    if (uptime_milliseconds() >= limits->next_log_line) {
        limits->next_log_line = uptime_milliseconds() + LOG_INTERVAL;
        mosquitto_log_printf(MOSQ_LOG_NOTICE, "covey: refused a command of %.64s to %.128s", mosquitto_client_id(check->client), check->topic);
    }
    return true;
}

static bool refuses_login(const struct sensor_limits *limits, const struct mosquitto_evt_basic_auth *login) {
    const char *id = mosquitto_client_id(login->client);
    return id && is_sensor(login->username) && matches_any(limits->clients, id);
}
