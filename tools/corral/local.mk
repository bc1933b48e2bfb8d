bashcompletiondir = $(datadir)/bash-completion/completions
if PROGRAMS
bin_PROGRAMS += corral
dist_man_MANS += docs/man/corral.1
dist_bashcompletion_DATA = tools/corral/completion/corral
endif
corral_parse_sources = \
	tools/corral/history/line_diff.c tools/corral/history/line_diff.h \
	tools/corral/names.c tools/corral/names.h \
	tools/corral/text.c tools/corral/text.h
corral_SOURCES = \
	$(corral_parse_sources) \
	tools/corral/args.c \
	tools/corral/backup/backup.c tools/corral/backup/backup.h \
	tools/corral/backup/backup_file.c tools/corral/backup/backup_file.h \
	tools/corral/backup/builtin_acls.c tools/corral/backup/builtin_acls.h \
	tools/corral/recipes/barriers.c \
	tools/corral/cert/cert.c \
	tools/corral/cert/certificate.c tools/corral/cert/certificate.h \
	tools/corral/cert/directory.c tools/corral/cert/directory.h \
	tools/corral/cert/revoke.c tools/corral/cert/revoke.h \
	tools/corral/cert/staging.c tools/corral/cert/staging.h \
	tools/corral/cert/subject.c tools/corral/cert/subject.h \
	tools/corral/history/changes.c tools/corral/history/changes.h \
	tools/corral/recipes/locks.c \
	tools/corral/cli.h \
	tools/corral/client.c \
	tools/corral/commands.c \
	tools/corral/complete.c tools/corral/complete.h \
	tools/corral/data.c \
	tools/corral/dispatch.c \
	tools/corral/backup/export.c \
	tools/corral/ensemble/fence.c tools/corral/ensemble/fence.h \
	tools/corral/nodes/find.c \
	tools/corral/history/follow.c \
	tools/corral/globals.c \
	tools/corral/recipes/guard.c \
	tools/corral/help.c tools/corral/help.h \
	tools/corral/topics.c \
	tools/corral/passwords.c tools/corral/passwords.h \
	tools/corral/settings.c tools/corral/settings.h \
	tools/corral/backup/import.c \
	tools/corral/backup/import.h \
	tools/corral/recipes/lock_queue.c tools/corral/recipes/lock_queue.h \
	tools/corral/history/log.c \
	tools/corral/events.c tools/corral/events.h \
	tools/corral/main.c \
	tools/corral/ensemble/address_check.c \
	tools/corral/ensemble/address_check.h \
	tools/corral/ensemble/client_addresses.c \
	tools/corral/ensemble/client_addresses.h \
	tools/corral/ensemble/members.c tools/corral/ensemble/members.h \
	tools/corral/ensemble/reconfig_errors.c \
	tools/corral/ensemble/reconfig_errors.h \
	tools/corral/migrate/stop.c \
	tools/corral/migrate/migrate.c tools/corral/migrate/migrate.h \
	tools/corral/migrate/attempt.c \
	tools/corral/migrate/hosts.c \
	tools/corral/migrate/log.c \
	tools/corral/migrate/probe.c \
	tools/corral/migrate/quorum.c \
	tools/corral/migrate/servers.c \
	tools/corral/migrate/status.c \
	tools/corral/nodes/multi.c \
	tools/corral/nodes/multi.h \
	tools/corral/nodes/node.c \
	tools/corral/operator.c tools/corral/operator.h \
	tools/corral/errors.c \
	tools/corral/output.c tools/corral/output.h \
	tools/corral/tls_hints.c tools/corral/tls_hints.h \
	tools/corral/acl.c \
	tools/corral/user_files.c tools/corral/user_files.h \
	tools/corral/recipes/partition.c \
	tools/corral/history/read_at.c tools/corral/history/read_at.h \
	tools/corral/pipeline.c tools/corral/pipeline.h \
	tools/corral/ensemble/quota.c tools/corral/ensemble/quota.h \
	tools/corral/recipes/proxy.c \
	tools/corral/recipes/recipes.c \
	tools/corral/recipes/recipes.h \
	tools/corral/recipes/group.c tools/corral/recipes/queue.c \
	tools/corral/recipes/relay_options.c \
	tools/corral/recipes/relay_options.h \
	tools/corral/backup/replay.c \
	tools/corral/ensemble/reports.c tools/corral/ensemble/reports.h \
	tools/corral/backup/restore.c \
	tools/corral/history/revert.c \
	tools/corral/recipes/environment.c tools/corral/recipes/environment.h \
	tools/corral/recipes/run.c tools/corral/recipes/run.h \
	tools/corral/nodes/search.c tools/corral/nodes/search.h \
	tools/corral/ensemble/service.c \
	tools/corral/ensemble/sessions.c \
	tools/corral/shell.c \
	tools/corral/ensemble/status.c tools/corral/ensemble/status.h \
	tools/corral/recipes/supervisor.c tools/corral/recipes/supervisor.h \
	tools/corral/recipes/terminal.c tools/corral/recipes/terminal.h \
	tools/corral/ensemble/top.c tools/corral/ensemble/top.h \
	tools/corral/ensemble/top_screen.c \
	tools/corral/nodes/tree.c \
	tools/corral/ensemble/usage.c \
	tools/corral/wait.c \
	tools/corral/nodes/walk.c \
	tools/corral/nodes/watch.c \
	tools/corral/ensemble/web.c tools/corral/ensemble/web.h \
	tools/corral/zkcli/nodes.c \
	tools/corral/zkcli/quota.c \
	tools/corral/zkcli/results.c \
	tools/corral/zkcli/session.c \
	tools/corral/zkcli/shell.c tools/corral/zkcli/shell.h \
	tools/corral/zkcli/syntax.c tools/corral/zkcli/syntax.h \
	tools/corral/zkcli/zkcli.h \
	tools/corral/atomic_file.c tools/corral/atomic_file.h
corral_CFLAGS = $(AM_CFLAGS) $(EDIT_CFLAGS) $(CJSON_CFLAGS)
corral_LDADD = $(guard_libs) $(apache_libs) $(gateway_libs) znode/libznode.a $(proto_libs) \
	$(EDIT_LIBS) $(CJSON_LIBS)
EXTRA_DIST += tools/corral/reference.md.in docs/man/corral.1
EXTRA_DIST += tools/corral/README tools/corral/migrate/README \
	tools/corral/recipes/README
EXTRA_DIST += \
	tools/corral/backup/README \
	tools/corral/cert/README \
	tools/corral/ensemble/README \
	tools/corral/history/README \
	tools/corral/nodes/README \
	tools/corral/zkcli/README
