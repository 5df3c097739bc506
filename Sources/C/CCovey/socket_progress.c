#include "socket_progress.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

uint64_t covey_socket_progress(int socket_descriptor) {
    struct tcp_info info = {0};
    socklen_t length = sizeof info;
    if (getsockopt(socket_descriptor, IPPROTO_TCP, TCP_INFO, &info, &length) != 0) return 0;
    return info.tcpi_bytes_acked + info.tcpi_bytes_received;
}

void covey_discard_on_close(int socket_descriptor) {
    struct linger none = {.l_onoff = 1, .l_linger = 0};
    setsockopt(socket_descriptor, SOL_SOCKET, SO_LINGER, &none, sizeof none);
}
