server_membership_sources = \
	server/membership/files.c \
	server/membership/links.c \
	server/membership/members_trust.c server/membership/members_trust.h \
	server/membership/membership.c server/membership/membership.h \
	server/membership/relocation.c server/membership/relocation.h
EXTRA_DIST += server/membership/README
