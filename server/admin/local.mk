server_admin_sources = \
	server/admin/admin.c server/admin/admin.h \
	server/admin/admin_internal.h \
	server/admin/change.c \
	server/admin/commands.c \
	server/admin/common.c \
	server/admin/dump.c \
	server/admin/ensemble.c \
	server/admin/health.c server/admin/health_report.c \
	server/admin/history.c \
	server/admin/info.c \
	server/admin/metrics.c server/admin/metrics.def server/admin/metrics.h \
	server/admin/migrate.c \
	server/admin/mntr.c server/admin/mntr.h \
	server/admin/mntr_peers.c \
	server/admin/mntr_quota.c \
	server/admin/scrape.c \
	server/admin/short_commands.c \
	server/admin/stat.c \
	server/admin/version.c \
	server/admin/watches.c \
	server/admin/web.c server/admin/web.h
EXTRA_DIST += server/admin/README server/admin/metrics.md.in \
	server/admin/admin-commands.md.in
