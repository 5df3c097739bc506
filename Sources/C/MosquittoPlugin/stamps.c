// A mosquitto plugin that gives each message an identity and a time, in the user property `covey`.
// Documentation/Internals/Brokers.md has the format.
//
// mosquitto does not start if a plugin fails to load or returns an error. Therefore every function here reports success, and whatever
// is missing only leaves messages without stamps.

#include "broker.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "../CCovey/include/stamp_check.h"
#include "sessions.h"

enum {
    INTERFACE_VERSION = 5,
    // 65,536 counters take at most 2 MiB. A topic can have one of the WAYS places of its set.
    SETS = 8192,
    WAYS = 8,
    // Milliseconds by which the times of a very fast topic may run ahead of the clock.
    LONGEST_LEAD = 5000,
    NOTICE_INTERVAL = 1000,
};

struct counter {
    uint64_t topic_hash;
    // Microseconds since the boot, and different for each counter of a run. 0 in a free place.
    uint64_t birth;
    uint64_t number;
    // That of the last stamp.
    uint64_t time;
};

struct plugin {
    mosquitto_plugin_id_t *identifier;
    struct sessions *sessions;
    struct covey_stamp_key key;
    uint64_t run;
    uint64_t boot;
    uint64_t last_birth;
    uint64_t next_notice;
    struct counter counters[SETS][WAYS];
};

static bool is_interface_known;

// A topic that has no counter replaces the one of its set that was used least recently, and begins a new epoch.
static struct counter *find_counter(struct plugin *plugin, const char *topic, uint64_t uptime) {
    const uint64_t hash = covey_siphash(plugin->key, topic, __builtin_strlen(topic));
    struct counter *set = plugin->counters[hash % SETS], *oldest = set;
    for (struct counter *counter = set; counter < set + WAYS; counter++) {
        if (counter->birth != 0 && counter->topic_hash == hash) return counter;
        if (counter->time < oldest->time) oldest = counter;
    }
    plugin->last_birth = uptime > plugin->last_birth ? uptime : plugin->last_birth + 1;
    *oldest = (struct counter){.topic_hash = hash, .birth = plugin->last_birth};
    return oldest;
}

// Databases merge the values of one series and time, so each message of a topic gets another millisecond.
static uint64_t lead(uint64_t last_time, uint64_t time) {
    const bool was_clock_set_back = last_time > time + LONGEST_LEAD;
    if (last_time < time || was_clock_set_back) return 0;
    return last_time == time + LONGEST_LEAD ? LONGEST_LEAD : last_time + 1 - time;
}

static int stamp_message(int event, void *event_data, void *user_data) {
    (void)event;
    struct mosquitto_evt_message *message = event_data;
    struct plugin *plugin = user_data;
    const uint64_t uptime = microseconds(CLOCK_BOOTTIME), time = microseconds(CLOCK_REALTIME) / 1000;
    struct counter *counter = find_counter(plugin, message->topic, uptime);
    struct covey_stamp stamp = {
        .run = plugin->run,
        .birth = counter->birth,
        .number = counter->number + 1,
        .lead = lead(counter->time, time),
        .uptime = uptime / 1000,
        .boot = plugin->boot,
    };
    stamp.time = time + stamp.lead;
    const uint64_t digest = covey_message_digest(message->topic, message->payload, message->payloadlen);
    char text[192];
    snprintf(
        text, sizeof text, "%" PRIx64 "-%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%" PRIx64 ":%" PRIx64, stamp.run,
        stamp.birth, stamp.number, stamp.time, stamp.lead, stamp.uptime, stamp.boot, covey_stamp_check(plugin->key, stamp, digest));
    if (mosquitto_property_add_string_pair(&message->properties, MQTT_PROP_USER_PROPERTY, "covey", text) == MOSQ_ERR_SUCCESS) {
        counter->number = stamp.number;
        counter->time = stamp.time;
    }
    return MOSQ_ERR_SUCCESS;
}

// No client can publish below $SYS. So this message proves that the plugin runs, and only its readers can make check values.
static int publish_notice(int event, void *event_data, void *user_data) {
    (void)event;
    (void)event_data;
    struct plugin *plugin = user_data;
    const uint64_t uptime = uptime_milliseconds();
    if (uptime < plugin->next_notice) return MOSQ_ERR_SUCCESS;
    plugin->next_notice = uptime + NOTICE_INTERVAL;
    char text[128];
    const int length = snprintf(
        text, sizeof text, "%" PRIx64 ":%" PRIx64 ":%" PRIu64 ":%" PRIu64 ":%" PRIx64 ":%" PRIu64, plugin->key.low, plugin->key.high,
        microseconds(CLOCK_REALTIME) / 1000, uptime, plugin->boot, covey_sessions_lost_since(plugin->sessions));
    mosquitto_broker_publish_copy(NULL, "$SYS/covey/stamps", length, text, 0, true, NULL);
    return MOSQ_ERR_SUCCESS;
}

// Returns false unless the file has that many bytes.
static bool read_start(const char *path, char *bytes, size_t count) {
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    const bool is_whole = read(file, bytes, count) == (ssize_t)count;
    close(file);
    return is_whole;
}

// The key outlasts a restart, as queued messages do. Without a machine id, as in a container, it is random.
static bool identify(struct plugin *plugin) {
    uint64_t random[3];
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random) return false;
    plugin->run = random[0];
    plugin->key = (struct covey_stamp_key){random[1], random[2]};
    char machine[32];
    if (read_start("/etc/machine-id", machine, sizeof machine)) {
        // The id is confidential, so it is the key of the hashes and not their input.
        struct covey_stamp_key secret = {0, 0};
        secret = (struct covey_stamp_key){covey_siphash(secret, machine, 16), covey_siphash(secret, machine + 16, 16)};
        plugin->key = (struct covey_stamp_key){covey_siphash(secret, "covey low", 9), covey_siphash(secret, "covey high", 10)};
    }
    char boot[9] = {0};
    plugin->boot = read_start("/proc/sys/kernel/random/boot_id", boot, 8) ? strtoul(boot, NULL, 16) : (uint32_t)plugin->run;
    return true;
}

int mosquitto_plugin_version(int supported_count, const int *supported) {
    for (int index = 0; index < supported_count; index++) is_interface_known |= supported[index] == INTERFACE_VERSION;
    return is_interface_known || supported_count < 1 ? INTERFACE_VERSION : supported[0];
}

int mosquitto_plugin_init(mosquitto_plugin_id_t *identifier, void **user_data, struct mosquitto_opt *options, int option_count) {
    const bool has_functions = mosquitto_broker_publish_copy && mosquitto_callback_register && mosquitto_callback_unregister &&
                               mosquitto_property_add_string_pair;
    if (!is_interface_known || !has_functions) return MOSQ_ERR_SUCCESS;
    struct plugin *plugin = calloc(1, sizeof *plugin);
    if (!plugin) return MOSQ_ERR_SUCCESS;
    plugin->identifier = identifier;
    plugin->sessions = covey_sessions_start(identifier, options, option_count, sizeof *plugin);
    *user_data = plugin;
    // The registration fails if the configuration names the plugin twice.
    if (!identify(plugin) || mosquitto_callback_register(identifier, MOSQ_EVT_MESSAGE, stamp_message, NULL, plugin)) return MOSQ_ERR_SUCCESS;
    mosquitto_callback_register(identifier, MOSQ_EVT_TICK, publish_notice, NULL, plugin);
    // Version 2.0.11 has no ticks with per_listener_settings. A gateway that finds an old notice disconnects, and reads it again.
    mosquitto_callback_register(identifier, MOSQ_EVT_DISCONNECT, publish_notice, NULL, plugin);
    return publish_notice(MOSQ_EVT_TICK, NULL, plugin);
}

int mosquitto_plugin_cleanup(void *user_data, struct mosquitto_opt *options, int option_count) {
    (void)options;
    (void)option_count;
    struct plugin *plugin = user_data;
    if (!is_interface_known || !plugin) return MOSQ_ERR_SUCCESS;
    mosquitto_callback_unregister(plugin->identifier, MOSQ_EVT_MESSAGE, stamp_message, NULL);
    mosquitto_callback_unregister(plugin->identifier, MOSQ_EVT_TICK, publish_notice, NULL);
    mosquitto_callback_unregister(plugin->identifier, MOSQ_EVT_DISCONNECT, publish_notice, NULL);
    covey_sessions_stop(plugin->sessions);
    free(plugin);
    return MOSQ_ERR_SUCCESS;
}
