// Makes up for four gaps of mosquitto:
// - It saves only by the clock. Here it also saves when a subscription changes, and while it queues messages that no gateway reads.
// - At a reload it checks the password of each session, and queues nothing more for those that fail. A session from its database has none.
// - Its limits for a queue do not count messages with QoS 0.
// - Its acknowledgement does not say whether a subscriber has got the message.
//
// Version 2.0 shows subscriptions and deliveries only to callbacks that check access. Besides the limits of sensors and the receipts, these
// callbacks leave every decision about a connected client to mosquitto's files. `StampPlugin.swift` writes the options.

#include "sessions.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "../CCovey/include/stamp_check.h"
#include "loss_mark.h"
#include "read_rights.h"
#include "receipts.h"
#include "save_schedule.h"
#include "sensor_limits.h"

enum {
    GATEWAY_LIMIT = 64,
    // A subscription that has lost its place costs one needless save.
    SUBSCRIPTION_PLACES = 16384,
    SETTINGS_INTERVAL = 1000,
    // mosquitto saves in the next turn of its loop, which has begun within these milliseconds.
    SAVE_LATENCY = 50,
    // What a queued message takes in the database besides its payload.
    STORED_MESSAGE_BYTES = 256,
};

struct queue_size {
    uint64_t messages;
    // Of the payloads.
    uint64_t bytes;
};

struct options {
    char access_list[PATH_MAX];
    // The file of mosquitto's configuration that names the password file and the access list.
    char settings[PATH_MAX];
    char database[PATH_MAX];
    // Milliseconds.
    uint64_t save_interval;
    // For each absent gateway; 0 is no limit. Beyond it, the plugin drops messages with QoS 0.
    struct queue_size queue_limit;
    // mosquitto drops the others beyond this one.
    struct queue_size broker_limit;
};

// The session in which a gateway reads sensors.
struct gateway {
    uint64_t id_hash;
    // Only compared, as mosquitto may have freed it.
    const struct mosquitto *client;
    enum { UNUSED, CONNECTED, ABSENT } state;
    uint64_t used_at;
    // Since it is absent: all messages, and those with QoS 1 or 2.
    struct queue_size queued;
    struct queue_size queued_with_qos;
};

struct sessions {
    mosquitto_plugin_id_t *identifier;
    struct options options;
    struct save_schedule schedule;
    struct loss_mark loss;
    struct sensor_limits limits;
    struct read_rights rights;
    struct receipts receipts;
    // 0 unless a save is under way.
    uint64_t save_requested_at;
    // The last save that was due found too little free space.
    bool is_save_postponed;
    // The memory of the plugin's own tables.
    size_t plugin_bytes;
    uint64_t next_settings_check;
    // The length of a restored queue is unknown. Without this, each start would add as much again.
    bool was_database_full;
    // What has become of the last message.
    enum { UNWANTED, DROPPED, ONLY_QUEUED, DELIVERED } delivery;
    // Its Unix time in milliseconds, unless it was delivered.
    uint64_t arrival;
    struct gateway gateways[GATEWAY_LIMIT];
    // For a client and a filter, the hash of both plus the kind of its last request.
    uint64_t subscriptions[SUBSCRIPTION_PLACES];
};

static uint64_t hash_text(uint64_t seed, const char *text) { return covey_siphash((struct covey_stamp_key){seed, 0}, text, strlen(text)); }

// MARK: Sessions

// Every client that has connected since the start has an address.
static bool is_restored(const struct mosquitto *client) { return !mosquitto_client_address(client); }

static bool is_gateway(const struct mosquitto *client) {
    const char *user = mosquitto_client_username(client);
    return user && strcmp(user, "gateway") == 0;
}

static bool is_any_reading(const struct sessions *sessions) {
    for (const struct gateway *gateway = sessions->gateways; gateway < sessions->gateways + GATEWAY_LIMIT; gateway++) {
        if (gateway->state == CONNECTED) return true;
    }
    return false;
}

// Returns NULL for other clients. A new session replaces the one that was used least recently.
static struct gateway *find_gateway(struct sessions *sessions, const struct mosquitto_evt_acl_check *check) {
    if (!is_gateway(check->client)) return NULL;
    const uint64_t id_hash = hash_text(0, mosquitto_client_id(check->client));
    struct gateway *found = sessions->gateways;
    for (struct gateway *gateway = found; gateway < sessions->gateways + GATEWAY_LIMIT && found->id_hash != id_hash; gateway++) {
        if (gateway->id_hash == id_hash || gateway->used_at < found->used_at) found = gateway;
    }
    // A new connection may have the memory of an earlier one, but it subscribes.
    if (found->id_hash != id_hash || found->client != check->client || check->access == MOSQ_ACL_SUBSCRIBE) {
        *found = (struct gateway){.id_hash = id_hash, .client = check->client, .state = is_restored(check->client) ? ABSENT : CONNECTED};
    }
    found->used_at = uptime_milliseconds();
    return found;
}

// Clients repeat their subscriptions at each connection, which changes nothing.
static void record_subscription(struct sessions *sessions, const struct mosquitto_evt_acl_check *check) {
    const uint64_t hash = hash_text(hash_text(0, mosquitto_client_id(check->client)), check->topic);
    const uint64_t request = hash + (uint64_t)check->access + check->qos;
    uint64_t *place = &sessions->subscriptions[hash % SUBSCRIPTION_PLACES];
    const bool is_new_session = check->access == MOSQ_ACL_SUBSCRIBE && mosquitto_client_sub_count(check->client) == 0;
    if (*place != request || is_new_session) schedule_subscriptions(&sessions->schedule, uptime_milliseconds());
    *place = request;
}

static bool reaches(uint64_t amount, uint64_t limit) { return limit != 0 && amount >= limit; }

static bool is_full(struct queue_size size, struct queue_size limit) {
    return reaches(size.messages, limit.messages) || reaches(size.bytes, limit.bytes);
}

static void add_message(struct queue_size *size, uint32_t bytes) {
    size->messages += 1;
    size->bytes += bytes;
}

// mosquitto checks the queue against its access list when the gateway has logged in again.
static int queue_message(struct sessions *sessions, struct gateway *gateway, const struct mosquitto_evt_acl_check *check) {
    const bool has_no_room = check->qos == 0 ? is_full(gateway->queued, sessions->options.queue_limit)
                                             : is_full(gateway->queued_with_qos, sessions->options.broker_limit);
    const bool is_dropped = has_no_room || (sessions->was_database_full && is_restored(check->client));
    sessions->arrival = microseconds(CLOCK_REALTIME) / 1000;
    if (sessions->delivery < ONLY_QUEUED) sessions->delivery = is_dropped ? DROPPED : ONLY_QUEUED;
    if (is_dropped && check->qos == 0) return MOSQ_ERR_ACL_DENIED;
    if (has_no_room) return MOSQ_ERR_SUCCESS;
    add_message(&gateway->queued, check->payloadlen);
    if (check->qos > 0) add_message(&gateway->queued_with_qos, check->payloadlen);
    return MOSQ_ERR_SUCCESS;
}

static int check_publication(struct sessions *sessions, const struct mosquitto_evt_acl_check *check) {
    sessions->receipts.open = NULL;
    if (!is_gateway(check->client)) return refuses_message(&sessions->limits, check) ? MOSQ_ERR_ACL_DENIED : MOSQ_ERR_PLUGIN_DEFER;
    if (asked_fate(check->topic) != FATE_UNKNOWN) return answer_question(&sessions->receipts, check) ? MOSQ_ERR_SUCCESS : MOSQ_ERR_ACL_DENIED;
    if (check->qos > 0 && !check->retain) {
        open_receipt(&sessions->receipts, check, is_bridged(&sessions->rights, check->topic) ? FATE_RECEIVED : FATE_UNKNOWN);
    }
    return MOSQ_ERR_PLUGIN_DEFER;
}

// The site's gateways ignore their own uploads, even if they subscribe to a filter that covers them.
static enum fate fate_at(const struct sessions *sessions, const struct mosquitto *client, const char *topic) {
    const bool is_of_site = is_gateway(client) && matches_any(sessions->limits.clients, mosquitto_client_id(client));
    if (is_of_site || !may_read(&sessions->rights, client, topic)) return FATE_DISCARDED;
    return is_restored(client) || is_absent(&sessions->receipts, client) ? FATE_QUEUED : FATE_RECEIVED;
}

// Returns false if the subscriber has this message in its queue already.
static bool record_delivery(struct sessions *sessions, const struct mosquitto_evt_acl_check *check) {
    struct receipt *receipt = receipt_of(&sessions->receipts, check);
    if (!receipt) return true;
    const enum fate fate = fate_at(sessions, check->client, check->topic);
    if (fate > receipt->fate) receipt->fate = fate;
    return fate != FATE_QUEUED || !receipt->is_repeated;
}

static int on_access(int event, void *event_data, void *user_data) {
    (void)event;
    const struct mosquitto_evt_acl_check *check = event_data;
    struct sessions *sessions = user_data;
    if (check->access == MOSQ_ACL_READ && strcmp(check->topic, "$SYS/covey/stamps") == 0 && is_gateway(check->client)) {
        sessions->loss.since[LOSS_UNREPORTED] = 0;
    }
    if (check->access == MOSQ_ACL_WRITE) return check_publication(sessions, check);
    if (check->access == MOSQ_ACL_SUBSCRIBE) mark_connected(&sessions->receipts, check->client);
    if (check->access == MOSQ_ACL_READ && !record_delivery(sessions, check)) return MOSQ_ERR_ACL_DENIED;
    if (check->topic[0] == '$' || mosquitto_client_clean_session(check->client)) return MOSQ_ERR_PLUGIN_DEFER;
    if (check->access != MOSQ_ACL_READ) record_subscription(sessions, check);
    struct gateway *gateway = check->access == MOSQ_ACL_UNSUBSCRIBE ? NULL : find_gateway(sessions, check);
    if (gateway && check->access == MOSQ_ACL_SUBSCRIBE) {
        // It reads the queue now, and the notice tells it of dropped messages.
        sessions->loss.since[LOSS_UNSAVED] = 0;
        sessions->loss.since[LOSS_DROPPED] = 0;
    }
    if (!gateway || check->access != MOSQ_ACL_READ) return MOSQ_ERR_PLUGIN_DEFER;
    if (gateway->state == ABSENT) return queue_message(sessions, gateway, check);
    sessions->delivery = DELIVERED;
    return MOSQ_ERR_PLUGIN_DEFER;
}

// At a reload, a restored session keeps the rights of its user, as it does at a start. Whoever resumes it needs the password.
static int on_login(int event, void *event_data, void *user_data) {
    (void)event;
    const struct mosquitto_evt_basic_auth *login = event_data;
    struct sessions *sessions = user_data;
    if (refuses_login(&sessions->limits, login)) return MOSQ_ERR_AUTH;
    // A new connection gets its session after the login. Those that a reload checks have theirs.
    if (mosquitto_client_sub_count(login->client) == 0) mark_connected(&sessions->receipts, login->client);
    const bool is_restored_subscriber = is_restored(login->client) && mosquitto_client_sub_count(login->client) > 0;
    return is_restored_subscriber ? MOSQ_ERR_SUCCESS : MOSQ_ERR_PLUGIN_DEFER;
}

static int on_reload(int event, void *event_data, void *user_data) {
    (void)event;
    (void)event_data;
    struct sessions *sessions = user_data;
    read_sensor_limits(&sessions->limits, sessions->options.access_list);
    load_read_rights(&sessions->rights, sessions->options.access_list, sessions->options.settings);
    return MOSQ_ERR_SUCCESS;
}

static int on_disconnect(int event, void *event_data, void *user_data) {
    (void)event;
    const struct mosquitto *client = ((struct mosquitto_evt_disconnect *)event_data)->client;
    struct sessions *sessions = user_data;
    if (mosquitto_client_sub_count(client) > 0) mark_absent(&sessions->receipts, client);
    bool was_reading = false;
    for (struct gateway *gateway = sessions->gateways; gateway < sessions->gateways + GATEWAY_LIMIT; gateway++) {
        if (gateway->state != CONNECTED || gateway->client != client) continue;
        gateway->state = ABSENT;
        was_reading = true;
    }
    // The messages that it has not acknowledged are in its queue again.
    if (was_reading && !is_any_reading(sessions)) schedule_queue(&sessions->schedule, sessions->options.save_interval, uptime_milliseconds());
    return MOSQ_ERR_SUCCESS;
}

// MARK: Files

static uint64_t file_size(const char *path) {
    struct stat status;
    return stat(path, &status) == 0 ? (uint64_t)status.st_size : 0;
}

// Returns the bytes that mosquitto has allocated, without those of the plugin.
static uint64_t memory_size(const struct sessions *sessions) {
    const struct mallinfo2 heap = mallinfo2();
    const uint64_t all = heap.uordblks + heap.hblkhd;
    return all > sessions->plugin_bytes ? all - sessions->plugin_bytes : 0;
}

// mosquitto 2.0 ignores some write errors, and then replaces its database with an incomplete one.
// The size of the new database is unknown, but its contents take more space in memory than in the file.
static bool has_space_to_save(const struct sessions *sessions) {
    char path[PATH_MAX];
    memcpy(path, sessions->options.database, sizeof path);
    struct statvfs status;
    return statvfs(dirname(path), &status) != 0 || (uint64_t)status.f_bavail * status.f_frsize > memory_size(sessions);
}

// mosquitto syncs the new database, but not its name.
static void sync_folder(const struct options *options) {
    char path[PATH_MAX];
    memcpy(path, options->database, sizeof path);
    const int folder = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) return;
    fsync(folder);
    close(folder);
}

// mosquitto refuses what all callbacks defer. So the callbacks above would lock everybody out if an owner removes one of these lines.
static bool lacks_access_files(const char *settings) {
    FILE *file = fopen(settings, "re");
    if (!file) return errno == ENOENT || errno == EACCES;
    bool has_passwords = false, has_access_list = false;
    char line[1024], key[16];
    while (fgets(line, sizeof line, file)) {
        if (sscanf(line, "%15s", key) != 1) continue;
        has_passwords |= strcmp(key, "password_file") == 0;
        has_access_list |= strcmp(key, "acl_file") == 0;
    }
    // A file is empty for a moment while an editor writes it.
    const bool was_read = !ferror(file) && ftell(file) > 0;
    fclose(file);
    return was_read && !(has_passwords && has_access_list);
}

// All subscribers have had the last message.
static void finish_message(struct sessions *sessions, uint64_t now) {
    if (sessions->delivery == ONLY_QUEUED) schedule_queue(&sessions->schedule, sessions->options.save_interval, now);
    if ((sessions->delivery == ONLY_QUEUED || sessions->delivery == DROPPED) && !is_any_reading(sessions)) {
        uint64_t *since = &sessions->loss.since[sessions->delivery == DROPPED ? LOSS_DROPPED : LOSS_UNSAVED];
        if (*since == 0) *since = sessions->arrival;
        // A gap in the numbers shows only with the next message of its sensor.
        if (sessions->delivery == DROPPED && sessions->loss.since[LOSS_UNREPORTED] == 0) sessions->loss.announced = *since;
    }
    sessions->delivery = UNWANTED;
}

static void request_save(struct sessions *sessions, uint64_t now) {
    const bool was_postponed = sessions->is_save_postponed;
    sessions->is_save_postponed = !has_space_to_save(sessions);
    if (sessions->is_save_postponed) {
        if (!was_postponed) {
            mosquitto_log_printf(MOSQ_LOG_WARNING, "covey: not enough free space to save %s; free some space", sessions->options.database);
        }
        // This makes the save due again after the shortest pause.
        schedule_subscriptions(&sessions->schedule, now);
        return;
    }
    sessions->loss.since[LOSS_UNSAVED] = 0;
    sessions->save_requested_at = now;
    raise(SIGUSR1);
}

// Runs at each tick, and before each message is delivered.
static int on_progress(int event, void *event_data, void *user_data) {
    (void)event;
    (void)event_data;
    struct sessions *sessions = user_data;
    const uint64_t now = uptime_milliseconds();
    finish_message(sessions, now);
    if (sessions->save_requested_at != 0 && now >= sessions->save_requested_at + SAVE_LATENCY) {
        sessions->save_requested_at = 0;
        sync_folder(&sessions->options);
        charge_save(&sessions->schedule, file_size(sessions->options.database), now);
    }
    if (sessions->save_requested_at == 0 && write_loss_mark(&sessions->loss)) sync_folder(&sessions->options);
    if (begin_save(&sessions->schedule, now)) request_save(sessions, now);
    if (now >= sessions->next_settings_check) {
        sessions->next_settings_check = now + SETTINGS_INTERVAL;
        if (lacks_access_files(sessions->options.settings)) {
            mosquitto_callback_unregister(sessions->identifier, MOSQ_EVT_ACL_CHECK, on_access, NULL);
            mosquitto_callback_unregister(sessions->identifier, MOSQ_EVT_BASIC_AUTH, on_login, NULL);
            sessions->next_settings_check = UINT64_MAX;
        }
    }
    return MOSQ_ERR_SUCCESS;
}

// MARK: Start and stop

static const struct {
    int event;
    MOSQ_FUNC_generic_callback function;
} callbacks[] = {
    {MOSQ_EVT_ACL_CHECK, on_access},          {MOSQ_EVT_BASIC_AUTH, on_login}, {MOSQ_EVT_DISCONNECT, on_disconnect},
    {MOSQ_EVT_CLIENT_OFFLINE, on_disconnect}, {MOSQ_EVT_MESSAGE, on_progress}, {MOSQ_EVT_TICK, on_progress},
    {MOSQ_EVT_RELOAD, on_reload},
};

static void read_option(struct options *options, const char *key, const char *value) {
    if (strcmp(key, "settings") == 0) snprintf(options->settings, sizeof options->settings, "%s", value);
    if (strcmp(key, "access_list") == 0) snprintf(options->access_list, sizeof options->access_list, "%s", value);
    if (strcmp(key, "database") == 0) snprintf(options->database, sizeof options->database, "%s", value);
    if (strcmp(key, "save_interval") == 0) options->save_interval = strtoull(value, NULL, 10) * 1000;
    if (strcmp(key, "queue_messages") == 0) options->queue_limit.messages = strtoull(value, NULL, 10);
    if (strcmp(key, "queue_bytes") == 0) options->queue_limit.bytes = strtoull(value, NULL, 10);
    if (strcmp(key, "max_queued_messages") == 0) options->broker_limit.messages = strtoull(value, NULL, 10);
    if (strcmp(key, "max_queued_bytes") == 0) options->broker_limit.bytes = strtoull(value, NULL, 10);
}

struct sessions *covey_sessions_start(mosquitto_plugin_id_t *identifier, const struct mosquitto_opt *given, int option_count,
                                      size_t plugin_bytes) {
    struct options options = {0};
    for (int index = 0; index < option_count; index++) read_option(&options, given[index].key, given[index].value);
    const bool has_functions = mosquitto_client_address && mosquitto_client_clean_session && mosquitto_client_id &&
                               mosquitto_client_sub_count && mosquitto_client_username && mosquitto_log_printf &&
                               mosquitto_topic_matches_sub;
    if (!has_functions || file_size(options.settings) == 0 || lacks_access_files(options.settings)) return NULL;
    struct sessions *sessions = calloc(1, sizeof *sessions);
    if (!sessions) return NULL;
    sessions->plugin_bytes = plugin_bytes;
    sessions->identifier = identifier;
    sessions->options = options;
    read_loss_mark(&sessions->loss, options.database);
    on_reload(MOSQ_EVT_RELOAD, NULL, sessions);
    const struct queue_size limit = options.queue_limit;
    sessions->was_database_full = reaches(file_size(options.database), limit.bytes + limit.messages * STORED_MESSAGE_BYTES);
    for (size_t index = 0; index < sizeof callbacks / sizeof *callbacks; index++) {
        mosquitto_callback_register(identifier, callbacks[index].event, callbacks[index].function, NULL, sessions);
    }
    return sessions;
}

uint64_t covey_sessions_lost_since(const struct sessions *sessions) { return sessions ? sessions->loss.announced : 0; }

void covey_sessions_stop(struct sessions *sessions) {
    if (!sessions) return;
    finish_message(sessions, uptime_milliseconds());
    // mosquitto saves when it stops, but that may fail on a full card.
    if (has_space_to_save(sessions)) sessions->loss.since[LOSS_UNSAVED] = 0;
    if (write_loss_mark(&sessions->loss)) sync_folder(&sessions->options);
    for (size_t index = 0; index < sizeof callbacks / sizeof *callbacks; index++) {
        mosquitto_callback_unregister(sessions->identifier, callbacks[index].event, callbacks[index].function, NULL);
    }
    free_sensor_limits(&sessions->limits);
    free_read_rights(&sessions->rights);
    free_receipts(&sessions->receipts);
    free(sessions);
}
