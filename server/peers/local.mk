server_peers_sources = \
	server/peers/accept.c \
	server/peers/dial.c \
	server/peers/duplicate.c \
	server/peers/hello.c \
	server/peers/log_lines.c \
	server/peers/link.c \
	server/peers/names.c \
	server/peers/peers.c server/peers/peers.h \
	server/peers/peers_internal.h \
	server/peers/secret.c \
	server/peers/secure.c \
	server/peers/table.c \
	server/peers/timeouts.c \
	server/peers/zookeeper.c \
	server/peers/zookeeper_zxid.c
EXTRA_DIST += server/peers/README
