#pragma once
#include <stdint.h>

/// The bytes that the other side of a TCP connection has acknowledged or sent; 0 if the kernel does not say.
uint64_t covey_socket_progress(int socket_descriptor);

/// Makes `close` drop what is unsent. The kernel would deliver it when the link returns, after later messages.
void covey_discard_on_close(int socket_descriptor);
