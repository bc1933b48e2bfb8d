server_migrate_sources = \
	server/migrate/check.c \
	server/migrate/cluster.c server/migrate/cluster.h \
	server/migrate/follow.c \
	server/migrate/link.c server/migrate/link.h \
	server/migrate/login.h \
	server/migrate/migrate.c server/migrate/migrate.h \
	server/migrate/migrate_internal.h \
	server/migrate/command.c \
	server/migrate/sizes.c \
	server/migrate/source.c server/migrate/source.h \
	server/migrate/source_internal.h \
	server/migrate/translate.c server/migrate/translate.h
if SASL
server_migrate_sources += server/migrate/login.c
else
server_migrate_sources += server/migrate/login_disabled.c
endif
EXTRA_DIST += server/migrate/README
