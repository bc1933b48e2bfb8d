server_membership_sources = \
	server/membership/addresses.c server/membership/addresses.h \
	server/membership/files.c \
	server/membership/links.c \
	server/membership/membership.c server/membership/membership.h \
	server/membership/membership_internal.h \
	server/membership/probes.c \
	server/membership/start.c server/membership/start.h
EXTRA_DIST += server/membership/README
