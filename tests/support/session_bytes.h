/* Everything that real servers sent in response to the requests of
 * fuzz_client_session, in hex. Each string covers a session from the handshake
 * reply to the end, including watch notifications. */
#ifndef CORRAL_TESTS_SUPPORT_SESSION_BYTES_H
#define CORRAL_TESTS_SUPPORT_SESSION_BYTES_H

#define SESSION_BYTES_COUNT 2

extern const char *const session_bytes[SESSION_BYTES_COUNT];

#endif
