// Tells a gateway what has become of its message. mosquitto acknowledges a message alike if a subscriber gets it, if it waits for an
// absent one, and if the only subscriber may not read it.
//
// The gateway asks by publishing the message's digest to `$covey/queued` and to `$covey/discarded`. The plugin allows a question if the
// answer is yes, and denies it otherwise. `PublishLink+Receipts.swift` is the other side.
#pragma once

#include "broker.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <string.h>

#include "../CCovey/include/stamp_check.h"

// More than all gateways of a site have under way.
enum { RECEIPT_LIMIT = 512 };

struct receipt {
    uint64_t digest;
    uint32_t bytes;
    // The best result among the subscribers, ascending.
    enum fate { FATE_UNKNOWN, FATE_DISCARDED, FATE_QUEUED, FATE_RECEIVED } fate;
    // The gateway knows that the message is queued, and repeats it only to see whether a subscriber is back.
    bool is_repeated;
};

struct receipts {
    struct receipt recent[RECEIPT_LIMIT];
    size_t next;
    // That of the message which mosquitto is distributing, or NULL.
    struct receipt *open;
    // A tree of `tsearch` with the subscribers that have disconnected. They are only compared, as mosquitto may have freed them.
    void *absent;
};

static int compare_clients(const void *one, const void *other) { return ((uintptr_t)one > (uintptr_t)other) - ((uintptr_t)one < (uintptr_t)other); }

static void mark_absent(struct receipts *receipts, const struct mosquitto *client) { tsearch(client, &receipts->absent, compare_clients); }

static void mark_connected(struct receipts *receipts, const struct mosquitto *client) { tdelete(client, &receipts->absent, compare_clients); }

static bool is_absent(const struct receipts *receipts, const struct mosquitto *client) {
    return tfind(client, &receipts->absent, compare_clients) != NULL;
}

static void keep_client(void *client) { (void)client; }

static void free_receipts(struct receipts *receipts) { tdestroy(receipts->absent, keep_client); }

static struct receipt *find_receipt(struct receipts *receipts, uint64_t digest) {
    for (struct receipt *receipt = receipts->recent; receipt < receipts->recent + RECEIPT_LIMIT; receipt++) {
        if (receipt->digest == digest) return receipt;
    }
    return NULL;
}

static void open_receipt(struct receipts *receipts, const struct mosquitto_evt_acl_check *message, enum fate fate) {
    const uint64_t digest = covey_message_digest(message->topic, message->payload, message->payloadlen);
    struct receipt *receipt = find_receipt(receipts, digest);
    const bool is_repeated = receipt && receipt->is_repeated && receipt->fate == FATE_QUEUED;
    receipts->open = receipt ?: &receipts->recent[receipts->next++ % RECEIPT_LIMIT];
    *receipts->open = (struct receipt){digest, message->payloadlen, fate, is_repeated};
}

// Returns the open receipt if it is for this message, and otherwise NULL. Wills and the broker's own messages open none.
static struct receipt *receipt_of(struct receipts *receipts, const struct mosquitto_evt_acl_check *message) {
    struct receipt *open = receipts->open;
    if (!open || open->bytes != message->payloadlen) return NULL;
    return open->digest == covey_message_digest(message->topic, message->payload, message->payloadlen) ? open : NULL;
}

// Returns the fate that a topic asks for, or FATE_UNKNOWN if it is no question.
static enum fate asked_fate(const char *topic) {
    if (strcmp(topic, "$covey/queued") == 0) return FATE_QUEUED;
    return strcmp(topic, "$covey/discarded") == 0 ? FATE_DISCARDED : FATE_UNKNOWN;
}

static bool answer_question(struct receipts *receipts, const struct mosquitto_evt_acl_check *question) {
    uint64_t digest;
    if (question->payloadlen != sizeof digest) return false;
    memcpy(&digest, question->payload, sizeof digest);
    struct receipt *receipt = find_receipt(receipts, digest);
    if (!receipt || receipt->fate != asked_fate(question->topic)) return false;
    receipt->is_repeated = receipt->fate == FATE_QUEUED;
    return true;
}
