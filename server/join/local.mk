server_join_sources = \
	server/join/address.c \
	server/join/data.c \
	server/join/ensemble.c \
	server/join/files.c \
	server/join/join.c server/join/join.h \
	server/join/join_internal.h \
	server/join/progress.c \
	server/join/service.c \
	server/join/settings.c \
	server/join/steps.c
EXTRA_DIST += server/join/README
