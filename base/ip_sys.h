/*
 * base/ip_sys.h - IP addresses as text and as socket addresses. Nothing here asks a name server.
 */
#ifndef PGBATON_BASE_IP_SYS_H
#define PGBATON_BASE_IP_SYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/attr.h"
#include "base/ip.h"

#define IP_TEXT_SIZE 46

/* Reads "10.0.0.1" or "fd00::1". */
MUST_CHECK bool ip_parse(const char *text, struct ip *ip);

/* Prints an IPv4 address with dots alone. */
void ip_print(const struct ip *ip, char *text, size_t size);

/* False if `socket_address` is NULL, or of a family that has no IP address. */
MUST_CHECK bool ip_of_socket_address(const void *socket_address, struct ip *ip);

/* 0 if `socket_address` is of a family that has no port. */
uint16_t ip_port_of(const void *socket_address);

/* Makes a socket address of a numeric address, which may name its interface, as in "fe80::1%eth0".
 * Returns its size, or 0 if `text` is no such address. */
socklen_t ip_socket_address(const char *text, uint16_t port, struct sockaddr_storage *out);

#endif
