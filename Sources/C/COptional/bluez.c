#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-bus.h>

#include "COptional.h"
#include "loader.h"

#define FUNCTIONS(F) \
    F(sd_bus_add_match) F(sd_bus_call_method) F(sd_bus_close_unref) F(sd_bus_error_free) \
    F(sd_bus_message_enter_container) F(sd_bus_message_exit_container) F(sd_bus_message_get_path) \
    F(sd_bus_message_read) F(sd_bus_message_read_array) F(sd_bus_message_skip) F(sd_bus_open_system) F(sd_bus_process) \
    F(sd_bus_set_method_call_timeout) F(sd_bus_wait)
struct systemd {
    FUNCTIONS(COVEY_DECLARE)
};
static const struct systemd *load(void) { COVEY_LOAD(struct systemd, "libsystemd.so.0", FUNCTIONS); }

struct covey_scan {
    const struct systemd *library;
    sd_bus *bus;
    char adapter[64];
    covey_scan_handler *handler;
    void *context;
    bool has_ended;
};

/* Calls a function of `message`. If the message has another form than BlueZ documents, the rest of it is ignored. */
#define MESSAGE(name, ...) scan->library->sd_bus_message_##name(message, ##__VA_ARGS__)
#define REQUIRE(...) \
    if (MESSAGE(__VA_ARGS__) < 0) return 0

static int read_data(covey_scan *scan, sd_bus_message *message, const char *path, bool is_service) {
    REQUIRE(enter_container, 'v', NULL);
    REQUIRE(enter_container, 'a', NULL);
    while (MESSAGE(enter_container, 'e', is_service ? "sv" : "qv") > 0) {
        const char *uuid = NULL;
        uint16_t manufacturer = 0;
        const void *bytes = NULL;
        size_t count = 0;
        REQUIRE(read, is_service ? "s" : "q", is_service ? (void *)&uuid : (void *)&manufacturer);
        REQUIRE(enter_container, 'v', "ay");
        REQUIRE(read_array, 'y', &bytes, &count);
        scan->handler(scan->context, path, uuid, manufacturer, bytes, count);
        REQUIRE(exit_container);
        REQUIRE(exit_container);
    }
    REQUIRE(exit_container);
    REQUIRE(exit_container);
    return 1;
}

/* Reads the name and the properties of one interface of the adapter or of one of its devices. */
static int read_interface(covey_scan *scan, sd_bus_message *message, const char *path) {
    size_t length = strlen(scan->adapter);
    if (strncmp(path, scan->adapter, length) != 0 || (path[length] != '/' && path[length] != 0)) return 0;
    REQUIRE(skip, "s");
    REQUIRE(enter_container, 'a', "{sv}");
    while (MESSAGE(enter_container, 'e', "sv") > 0) {
        const char *name = "";
        REQUIRE(read, "s", &name);
        bool is_service = strcmp(name, "ServiceData") == 0;
        if (is_service || strcmp(name, "ManufacturerData") == 0) {
            if (!read_data(scan, message, path, is_service)) return 0;
        } else if (strcmp(name, "Discovering") == 0) {
            int is_discovering = 0;
            REQUIRE(read, "v", "b", &is_discovering);
            if (!is_discovering) scan->has_ended = true;
        } else {
            REQUIRE(skip, "v");
        }
        REQUIRE(exit_container);
    }
    REQUIRE(exit_container);
    return 1;
}

static int on_changed(sd_bus_message *message, void *context, sd_bus_error *error) {
    covey_scan *scan = context;
    return read_interface(scan, message, MESSAGE(get_path));
}

static int on_added(sd_bus_message *message, void *context, sd_bus_error *error) {
    covey_scan *scan = context;
    const char *path = "";
    REQUIRE(read, "o", &path);
    REQUIRE(enter_container, 'a', "{sa{sv}}");
    while (MESSAGE(enter_container, 'e', "sa{sv}") > 0 && read_interface(scan, message, path)) REQUIRE(exit_container);
    return 0;
}

static int on_owner(sd_bus_message *message, void *context, sd_bus_error *error) {
    ((covey_scan *)context)->has_ended = true;
    return 0;
}

covey_scan *covey_scan_start(const char *adapter, covey_scan_handler *handler, void *context, char *error, size_t size) {
    const struct systemd *library = load();
    covey_scan *scan = library ? calloc(1, sizeof *scan) : NULL;
    if (!scan) {
        snprintf(error, size, "%s", library ? "no memory" : "install the package libsystemd0");
        return NULL;
    }
    *scan = (covey_scan){.library = library, .handler = handler, .context = context};
    snprintf(scan->adapter, sizeof scan->adapter, "/org/bluez/%s", adapter);
    static const struct {
        const char *rule;
        sd_bus_message_handler_t handler;
    } signals[] = {
        {"type='signal',sender='org.bluez',member='PropertiesChanged'", on_changed},
        {"type='signal',sender='org.bluez',member='InterfacesAdded'", on_added},
        {"type='signal',sender='org.freedesktop.DBus',member='NameOwnerChanged',arg0='org.bluez'", on_owner},
    };
    sd_bus_error failure = SD_BUS_ERROR_NULL;
    int code = library->sd_bus_open_system(&scan->bus);
    if (code >= 0) code = library->sd_bus_set_method_call_timeout(scan->bus, 4000000);
    for (size_t index = 0; code >= 0 && index < sizeof signals / sizeof *signals; index++)
        code = library->sd_bus_add_match(scan->bus, NULL, signals[index].rule, signals[index].handler, scan);
    if (code >= 0)
        code = library->sd_bus_call_method(scan->bus, "org.bluez", scan->adapter, "org.bluez.Adapter1",
            "SetDiscoveryFilter", &failure, NULL, "a{sv}", 2, "Transport", "s", "le", "DuplicateData", "b", 1);
    if (code >= 0)
        code = library->sd_bus_call_method(
            scan->bus, "org.bluez", scan->adapter, "org.bluez.Adapter1", "StartDiscovery", &failure, NULL, "");
    if (code >= 0) return scan;
    snprintf(error, size, "%s", failure.message ? failure.message : strerror(-code));
    library->sd_bus_error_free(&failure);
    covey_scan_stop(scan);
    return NULL;
}

bool covey_scan_step(covey_scan *scan) {
    int code = scan->library->sd_bus_process(scan->bus, NULL);
    if (code == 0) code = scan->library->sd_bus_wait(scan->bus, 250000);
    return (code >= 0 || code == -EINTR) && !scan->has_ended;
}

void covey_scan_stop(covey_scan *scan) {
    scan->library->sd_bus_close_unref(scan->bus);
    free(scan);
}
