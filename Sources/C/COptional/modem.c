#include <stdio.h>
#include <string.h>
#include <systemd/sd-bus.h>

#include "COptional.h"
#include "loader.h"

#define FUNCTIONS(F) \
    F(sd_bus_call_method) F(sd_bus_close_unref) F(sd_bus_error_free) F(sd_bus_get_property_trivial) \
    F(sd_bus_message_enter_container) F(sd_bus_message_exit_container) F(sd_bus_message_read) F(sd_bus_message_skip) \
    F(sd_bus_message_unref) F(sd_bus_open_system) F(sd_bus_set_method_call_timeout)
struct systemd {
    FUNCTIONS(COVEY_DECLARE)
};
static const struct systemd *load(void) { COVEY_LOAD(struct systemd, "libsystemd.so.0", FUNCTIONS); }

#define SERVICE "org.freedesktop.ModemManager1"
#define MODEM SERVICE ".Modem"
#define MESSAGING MODEM ".Messaging"

enum { STATE_DISABLED = 3, STATE_REGISTERED = 8, REGISTRATION_DENIED = 3, SHORT_SECONDS = 10, LONG_SECONDS = 190 };

typedef struct {
    const struct systemd *library;
    sd_bus *bus;
    sd_bus_error failure;
    sd_bus_message *reply;
    char modem[128];
    char *error;
    size_t size;
} session;

static bool fail(session *self, const char *text) {
    snprintf(self->error, self->size, "%s", text);
    return false;
}

static bool check(session *self, int result) {
    if (result >= 0) return true;
    const char *name = self->failure.name ? self->failure.name : "";
    if (strstr(name, "ServiceUnknown") || strstr(name, "NameHasNoOwner") || strstr(name, "NoSuchUnit"))
        return fail(self, "ModemManager does not run on this board");
    snprintf(self->error, self->size, "ModemManager: %s%s", self->failure.message ? self->failure.message : strerror(-result),
             strstr(name, "Unauthorized") ? "; install the package polkitd, and Covey's rule 60-covey-sms.rules" : "");
    return false;
}

/* Calls a method. Its reply replaces the one before. */
#define CALL(path, interface, member, ...) \
    (self->reply = self->library->sd_bus_message_unref(self->reply), \
     check(self, self->library->sd_bus_call_method(self->bus, SERVICE, path, interface, member, &self->failure, &self->reply, __VA_ARGS__)))
#define REPLY(name, ...) self->library->sd_bus_message_##name(self->reply, ##__VA_ARGS__)

static bool find_modem(session *self) {
    if (!(self->library = load())) return fail(self, "install the package libsystemd0");
    if (self->library->sd_bus_open_system(&self->bus) < 0) return fail(self, "this board has no D-Bus, which ModemManager needs");
    self->library->sd_bus_set_method_call_timeout(self->bus, SHORT_SECONDS * 1000000ULL);
    if (!CALL("/org/freedesktop/ModemManager1", "org.freedesktop.DBus.ObjectManager", "GetManagedObjects", "")) return false;
    const char *path = NULL, *interface = NULL;
    REPLY(enter_container, 'a', "{oa{sa{sv}}}");
    while (REPLY(enter_container, 'e', "oa{sa{sv}}") > 0 && REPLY(read, "o", &path) > 0 && REPLY(enter_container, 'a', "{sa{sv}}") > 0) {
        while (REPLY(enter_container, 'e', "sa{sv}") > 0 && REPLY(read, "s", &interface) > 0) {
            if (strcmp(interface, MESSAGING) == 0) {
                snprintf(self->modem, sizeof self->modem, "%s", path);
                return true;
            }
            REPLY(skip, "a{sv}");
            REPLY(exit_container);
        }
        REPLY(exit_container);
        REPLY(exit_container);
    }
    return fail(self, path ? "the modem of this board offers no SMS: mmcli -m any shows if its SIM is missing or locked" : "this board has no modem");
}

static int32_t state_of(session *self) {
    int32_t state = 0;
    self->library->sd_bus_get_property_trivial(self->bus, SERVICE, self->modem, MODEM, "State", NULL, 'i', &state);
    return state;
}

/* A modem that carries no data stays disabled, and only an enabled one looks for its network. */
static bool enable(session *self) { return state_of(self) != STATE_DISABLED || CALL(self->modem, MODEM, "Enable", "b", 1); }

static bool check_registration(session *self) {
    if (state_of(self) >= STATE_REGISTERED) return true;
    uint32_t registration = 0;
    self->library->sd_bus_get_property_trivial(self->bus, SERVICE, self->modem, MODEM ".Modem3gpp", "RegistrationState", NULL, 'u', &registration);
    return fail(self, registration == REGISTRATION_DENIED ? "the mobile network refuses the modem: its SIM card may have expired"
                                                          : "the modem is not registered in a mobile network: check its antenna and its SIM card");
}

static bool send_text(session *self, const char *number, const char *text) {
    self->library->sd_bus_set_method_call_timeout(self->bus, LONG_SECONDS * 1000000ULL);
    if (!enable(self)) return false;
    const char *path = NULL;
    if (!CALL(self->modem, MESSAGING, "Create", "a{sv}", 2, "number", "s", number, "text", "s", text)) return false;
    if (!check(self, REPLY(read, "o", &path))) return false;
    char message[128];
    snprintf(message, sizeof message, "%s", path);
    bool is_sent = CALL(message, SERVICE ".Sms", "Send", "");
    /* ModemManager lists each message until it is deleted. */
    self->library->sd_bus_call_method(self->bus, SERVICE, self->modem, MESSAGING, "Delete", NULL, NULL, "o", message);
    return is_sent;
}

static bool finish(session *self, bool result) {
    if (!self->library) return result;
    self->library->sd_bus_message_unref(self->reply);
    self->library->sd_bus_error_free(&self->failure);
    self->library->sd_bus_close_unref(self->bus);
    return result;
}

bool covey_modem_check(char *error, size_t size) {
    session self = {.error = error, .size = size};
    return finish(&self, find_modem(&self) && enable(&self) && check_registration(&self));
}

bool covey_modem_send(const char *number, const char *text, char *error, size_t size) {
    session self = {.error = error, .size = size};
    return finish(&self, find_modem(&self) && send_text(&self, number, text));
}
