server_clients_sources = \
	server/clients/accept.c \
	server/clients/certificates.c \
	server/clients/addresses.c \
	server/clients/clients.c server/clients/clients.h \
	server/clients/clients_internal.h \
	server/clients/client_conn.c \
	server/clients/channel.c server/clients/channel.h \
	server/clients/listen.c \
	server/clients/memory.c \
	server/clients/refusals.c \
	server/clients/round_robin.c server/clients/round_robin.h \
	server/clients/socket_io.c \
	server/clients/io_threads.c \
	server/clients/client_socket.c server/clients/client_socket.h \
	server/clients/socket_buffers.c \
	server/clients/socket_input.c \
	server/clients/socket_output.c \
	server/clients/four_letter.c
EXTRA_DIST += server/clients/README
