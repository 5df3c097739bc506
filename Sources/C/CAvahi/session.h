#ifndef COVEY_CAVAHI_SESSION_H
#define COVEY_CAVAHI_SESSION_H

#include "CAvahi.h"
#include "library.h"

/*
 * The DNS-SD type of the cluster's port, which is UDP and TCP. The standard requires `_udp` for everything that is not
 * only TCP.
 */
#define COVEY_AVAHI_TYPE "_covey._udp"
/* The only domain of mDNS. Without it, a browser might query other name servers. */
#define COVEY_AVAHI_DOMAIN "local"

/* One announcement on one interface and protocol. */
typedef struct {
    struct covey_avahi_session *session;
    /* NULL if this place is free. It exists as long as the announcement, and reports new addresses. */
    AvahiServiceResolver *resolver;
    AvahiIfIndex interface;
    AvahiProtocol protocol;
    char name[AVAHI_LABEL_MAX];
    bool is_resolved;
    covey_avahi_gateway gateway;
} covey_avahi_place;

struct covey_avahi_session {
    const covey_avahi_library *library;
    AvahiSimplePoll *poll;
    AvahiClient *client;
    /* Both belong to the client and are freed with it. */
    AvahiEntryGroup *group;
    AvahiServiceBrowser *browser;
    char name[AVAHI_LABEL_MAX];
    uint16_t port;
    AvahiStringList *txt;
    bool with_ipv6;
    bool is_announced;
    bool has_failed;
    char failure[COVEY_AVAHI_ERROR_BYTES];
    uint64_t passed_over;
    covey_avahi_place places[COVEY_AVAHI_MOST_FOUND];
};

/* Marks the session as failed. The first reason is kept. */
void covey_avahi_fail(covey_avahi_session *session, const char *what, int code);

void covey_avahi_announce(covey_avahi_session *session, AvahiClient *client);
void covey_avahi_browse(covey_avahi_session *session, AvahiClient *client);

#endif
