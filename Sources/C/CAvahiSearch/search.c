#include "CAvahiSearch.h"

#include "library.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

/* The only domain of mDNS. Without it, a browser might query other name servers. */
#define DOMAIN "local"

typedef struct {
    const covey_avahi_library *library;
    AvahiClient *client;
    const char *const *types;
    size_t type_count;
    /* Types whose known services have not all been reported, and services that have not answered. */
    size_t browsing;
    size_t resolving;
    covey_service *found;
    size_t count;
    size_t capacity;
    /* Avahi's error; 0 for none. */
    int failure;
} search;

static void resolved(
    AvahiServiceResolver *resolver, AvahiIfIndex interface, AvahiProtocol protocol, AvahiResolverEvent event,
    const char *name, const char *type, const char *domain, const char *host, const AvahiAddress *address,
    uint16_t port, AvahiStringList *txt, AvahiLookupResultFlags flags, void *context) {
    (void)interface, (void)protocol, (void)domain, (void)host, (void)txt, (void)flags;
    search *search = context;
    search->resolving--;
    /* Nobody else reaches a loopback address, and this machine has others. */
    const bool is_usable = event == AVAHI_RESOLVER_FOUND && address != NULL && port != 0 &&
        address->proto == AVAHI_PROTO_INET && *(const uint8_t *)&address->data.ipv4.address != 127;
    if (is_usable && search->count < search->capacity) {
        covey_service *service = &search->found[search->count++];
        memset(service, 0, sizeof *service);
        while (service->type + 1 < search->type_count && strcmp(search->types[service->type], type) != 0)
            service->type++;
        snprintf(service->name, sizeof service->name, "%s", name);
        search->library->avahi_address_snprint(service->address, sizeof service->address, address);
        service->port = port;
    }
    search->library->avahi_service_resolver_free(resolver);
}

static void browsed(
    AvahiServiceBrowser *browser, AvahiIfIndex interface, AvahiProtocol protocol, AvahiBrowserEvent event,
    const char *name, const char *type, const char *domain, AvahiLookupResultFlags flags, void *context) {
    (void)browser;
    search *search = context;
    switch (event) {
    case AVAHI_BROWSER_NEW:
        if (flags & AVAHI_LOOKUP_RESULT_LOCAL || search->resolving + search->count >= search->capacity) break;
        /* The daemon refuses invalid names. Other services are not affected. */
        if (search->library->avahi_service_resolver_new(
                search->client, interface, protocol, name, type, domain, AVAHI_PROTO_INET, 0, resolved, search) != NULL)
            search->resolving++;
        break;
    case AVAHI_BROWSER_ALL_FOR_NOW: search->browsing--; break;
    case AVAHI_BROWSER_FAILURE: search->failure = search->library->avahi_client_errno(search->client); break;
    case AVAHI_BROWSER_REMOVE:
    case AVAHI_BROWSER_CACHE_EXHAUSTED: break;
    }
}

/* May be called before avahi_client_new has returned, so it uses `client` and not the search's. */
static void client_changed(AvahiClient *client, AvahiClientState state, void *context) {
    search *search = context;
    if (state == AVAHI_CLIENT_FAILURE) search->failure = search->library->avahi_client_errno(client);
    if (state != AVAHI_CLIENT_S_RUNNING || search->browsing > 0) return;
    for (size_t index = 0; index < search->type_count; index++) {
        if (search->library->avahi_service_browser_new(
                client, AVAHI_IF_UNSPEC, AVAHI_PROTO_INET, search->types[index], DOMAIN, 0, browsed, search) == NULL)
            search->failure = search->library->avahi_client_errno(client);
        search->browsing++;
    }
}

static int64_t now_milliseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

ptrdiff_t covey_search_services(
    const char *const types[], size_t type_count, int milliseconds, covey_service found[], size_t capacity,
    char error[COVEY_SERVICE_ERROR_BYTES]) {
    const covey_avahi_library *library = covey_avahi_library_open(error, COVEY_SERVICE_ERROR_BYTES);
    if (library == NULL) return -1;
    search search = {
        .library = library, .types = types, .type_count = type_count, .found = found, .capacity = capacity,
    };
    const int64_t end = now_milliseconds() + milliseconds;
    AvahiSimplePoll *poll = library->avahi_simple_poll_new();
    if (poll == NULL) {
        snprintf(error, COVEY_SERVICE_ERROR_BYTES, "no memory");
        return -1;
    }
    int code = 0;
    search.client =
        library->avahi_client_new(library->avahi_simple_poll_get(poll), 0, client_changed, &search, &code);
    if (search.client == NULL) search.failure = code;
    /* `browsing` is 0 at first if the daemon is about to run. */
    bool has_begun = false;
    while (search.failure == 0) {
        has_begun = has_begun || search.browsing > 0;
        const int64_t left = end - now_milliseconds();
        if (left <= 0 || (has_begun && search.browsing == 0 && search.resolving == 0)) break;
        if (library->avahi_simple_poll_iterate(poll, (int)left) != 0) search.failure = AVAHI_ERR_FAILURE;
    }
    /* Freeing the client also frees everything that was created with it. */
    if (search.client != NULL) library->avahi_client_free(search.client);
    library->avahi_simple_poll_free(poll);
    if (search.failure == 0) return (ptrdiff_t)search.count;
    snprintf(error, COVEY_SERVICE_ERROR_BYTES, "avahi-daemon: %s", library->avahi_strerror(search.failure));
    return -1;
}
