// Protects the sessions at a broker that Covey has set up.
#pragma once

#include "broker.h"

struct sessions;

// Returns NULL unless the options ask for it.
struct sessions *covey_sessions_start(mosquitto_plugin_id_t *identifier, const struct mosquitto_opt *options, int option_count,
                                      size_t plugin_bytes);

// The Unix time in milliseconds from which a full queue or an earlier run has lost messages, or 0. Accepts NULL.
uint64_t covey_sessions_lost_since(const struct sessions *sessions);

// Accepts NULL.
void covey_sessions_stop(struct sessions *sessions);
