// Asks Linux who owns a TCP socket of this host; see sock_diag(7). Swift's module of the C library lacks these structures.
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static inline void stormo_copy_end(const struct sockaddr *end, __be16 *port, __be32 *address) {
    if (end->sa_family == AF_INET) {
        *port = ((const struct sockaddr_in *)end)->sin_port;
        memcpy(address, &((const struct sockaddr_in *)end)->sin_addr, 4);
    } else {
        *port = ((const struct sockaddr_in6 *)end)->sin6_port;
        memcpy(address, &((const struct sockaddr_in6 *)end)->sin6_addr, 16);
    }
}

/// Returns the user id of the socket that is connected from `source` to `destination`, or -1.
static inline long stormo_socket_owner(const struct sockaddr *source, const struct sockaddr *destination) {
    struct { struct nlmsghdr header; struct inet_diag_req_v2 body; } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        {.sdiag_family = source->sa_family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0U,
         .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
    struct { struct nlmsghdr header; struct inet_diag_msg body; } response;
    stormo_copy_end(source, &request.body.id.idiag_sport, request.body.id.idiag_src);
    stormo_copy_end(destination, &request.body.id.idiag_dport, request.body.id.idiag_dst);
    const int kernel = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (kernel < 0) return -1;
    // The kernel responds within `send`.
    const int has_responded = send(kernel, &request, sizeof request, 0) == sizeof request
        && recv(kernel, &response, sizeof response, 0) == sizeof response && response.header.nlmsg_type == SOCK_DIAG_BY_FAMILY;
    close(kernel);
    // A closed socket has no inode and seems to be root's. Without a connection, the kernel reports a listener, which has no peer.
    if (!has_responded || response.body.idiag_inode == 0 || response.body.id.idiag_dport != request.body.id.idiag_dport) return -1;
    return response.body.idiag_uid;
}
