bin_PROGRAMS += corral
corral_parse_sources = \
	tools/corral/copy.c tools/corral/copy.h \
	tools/corral/line_diff.c tools/corral/line_diff.h \
	tools/corral/lines.c tools/corral/lines.h \
	tools/corral/names.c tools/corral/names.h \
	tools/corral/parents.c tools/corral/parents.h \
	tools/corral/text.c tools/corral/text.h
corral_SOURCES = \
	tools/access.c tools/access.h \
	$(corral_parse_sources) \
	tools/corral/args.c \
	tools/corral/backup.c tools/corral/backup.h \
	tools/corral/backup_file.c tools/corral/backup_file.h \
	tools/corral/barriers.c \
	tools/corral/changes.c tools/corral/changes.h \
	tools/corral/claims.c \
	tools/corral/cli.h \
	tools/corral/client.c \
	tools/corral/commands.c \
	tools/corral/complete.c tools/corral/complete.h \
	tools/corral/data.c \
	tools/corral/export.c \
	tools/corral/fence.c tools/corral/fence.h \
	tools/corral/find.c \
	tools/corral/follow.c \
	tools/corral/globals.c \
	tools/corral/guard.c \
	tools/corral/help.c tools/corral/help.h \
	tools/corral/import.c \
	tools/corral/import.h \
	tools/corral/import_nodes.c \
	tools/corral/import_parents.c \
	tools/corral/line.c tools/corral/line.h \
	tools/corral/log.c \
	tools/corral/mail.c tools/corral/mail.h \
	tools/corral/main.c \
	tools/corral/members.c tools/corral/members.h \
	tools/corral/migrate.c tools/corral/migrate.h \
	tools/corral/migrate_attempt.c \
	tools/corral/migrate_hosts.c \
	tools/corral/migrate_log.c \
	tools/corral/migrate_servers.c \
	tools/corral/migrate_status.c \
	tools/corral/multi.c \
	tools/corral/multi.h \
	tools/corral/node.c \
	tools/corral/output.c tools/corral/output.h \
	tools/corral/acl.c \
	tools/corral/own_file.c tools/corral/own_file.h \
	tools/corral/partition.c \
	tools/corral/past.c tools/corral/past.h \
	tools/corral/pipe.c tools/corral/pipe.h \
	tools/corral/quota.c tools/corral/quota.h \
	tools/corral/recipes.c \
	tools/corral/recipes.h \
	tools/corral/replay.c \
	tools/corral/reports.c tools/corral/reports.h \
	tools/corral/restore.c \
	tools/corral/revert.c \
	tools/corral/run.c tools/corral/run.h \
	tools/corral/search.c tools/corral/search.h \
	tools/corral/service.c \
	tools/corral/sessions.c \
	tools/corral/shell.c \
	tools/corral/status.c tools/corral/status.h \
	tools/corral/supervisor.c tools/corral/supervisor.h \
	tools/corral/terminal.c tools/corral/terminal.h \
	tools/corral/top.c tools/corral/top.h \
	tools/corral/top_screen.c \
	tools/corral/tree.c \
	tools/corral/usage.c \
	tools/corral/usage_sums.c tools/corral/usage_sums.h \
	tools/corral/wait.c \
	tools/corral/walk.c \
	tools/corral/watch.c \
	tools/corral/web.c tools/corral/web.h \
	tools/corral/whole_file.c tools/corral/whole_file.h
corral_CFLAGS = $(AM_CFLAGS) $(EDIT_CFLAGS) $(CJSON_CFLAGS)
corral_LDADD = $(guard_libs) $(apache_libs) $(gateway_libs) znode/libznode.a $(proto_libs) \
	$(EDIT_LIBS) $(CJSON_LIBS)
dist_man_MANS += man/corral.1
bashcompletiondir = $(datadir)/bash-completion/completions
dist_bashcompletion_DATA = tools/corral/completion/corral
EXTRA_DIST += tools/corral/README
