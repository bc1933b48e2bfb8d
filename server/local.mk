include $(srcdir)/server/admin/local.mk
include $(srcdir)/server/clients/local.mk
include $(srcdir)/server/config/local.mk
include $(srcdir)/server/disk/local.mk
include $(srcdir)/server/join/local.mk
include $(srcdir)/server/loop/local.mk
include $(srcdir)/server/membership/local.mk
include $(srcdir)/server/migrate/local.mk
include $(srcdir)/server/peers/local.mk
include $(srcdir)/server/sasl/local.mk
include $(srcdir)/server/web/local.mk

if SERVER
program_libraries += server/libserver.a
endif
server_libserver_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS) $(GSASL_CFLAGS) \
	$(GSSAPI_CFLAGS)
server_libserver_a_SOURCES = \
	$(server_admin_sources) $(server_clients_sources) \
	$(server_config_sources) $(server_migrate_sources) \
	$(server_loop_sources) \
	$(server_disk_sources) \
	$(server_web_sources) \
	$(server_membership_sources) \
	$(server_peers_sources) $(server_sasl_sources) \
	server/admin_job.h \
	server/log/audit.c server/log/audit.h \
	server/boot.c server/boot.h \
	server/process/bus_error.c server/process/bus_error.h \
	server/certificates.c server/certificates.h \
	server/process/crash_record.c server/process/crash_record.h \
	server/process/ephemeral.c server/process/ephemeral.h \
	server/log/event_log.c server/log/event_log.h \
	server/log/journal.c server/log/journal.h \
	server/log/line_writer.c server/log/line_writer.h \
	server/log/log_writer.c server/log/log_writer.h \
	server/loop_input.h \
	server/maintenance/new_ensemble.c server/maintenance/new_ensemble.h \
	server/maintenance/new_ensemble_plan.c \
	server/maintenance/new_ensemble_plan.h \
	server/maintenance/other_server.c server/maintenance/other_server.h \
	server/stored_sessions.c server/stored_sessions.h \
	server/process/notify.c server/process/notify.h \
	server/operator_socket.c server/operator_socket.h \
	server/process/operator.c server/process/operator.h \
	server/maintenance/file_owners.c server/maintenance/file_owners.h \
	server/maintenance/own_data.c server/maintenance/own_data.h \
	server/maintenance/quorum_check.c server/maintenance/quorum_check.h \
	server/process/oracle.c server/process/oracle.h \
	server/recent_stats.c server/recent_stats.h \
	server/process/service_status.c server/process/service_status.h \
	server/replace_file.c server/replace_file.h \
	server/process/signals.c server/process/signals.h \
	server/log/slow_steps.c server/log/slow_steps.h \
	server/view.h \
	server/process/waiting.c server/process/waiting.h \
	server/process/watchdog.c server/process/watchdog.h \
	server/maintenance/import_first.c server/maintenance/import_first.h \
	server/maintenance/takeover.c server/maintenance/takeover.h \
	server/maintenance/zookeeper_data.c server/maintenance/zookeeper_data.h
# The build time comes from SOURCE_DATE_EPOCH if that is set, so that builds
# are reproducible.
server/admin/libserver_a-version.$(OBJEXT): override CPPFLAGS += \
	-DBUILD_TIME="\"`date -u -d @$${SOURCE_DATE_EPOCH:-\`date +%s\`} \
	'+%Y-%m-%d %H:%M UTC'`\""
server_libs = server/libserver.a http/libgateway.a http/libhttp.a \
	admin/libadmin.a \
	server/history/libhistory.a $(replica_libs) $(import_libs) $(threads_libs) $(tls_libs) \
	$(client_libs) $(CJSON_LIBS) $(EVENT_LIBS) $(GSASL_LIBS) \
	$(GSSAPI_LIBS) -lpthread

if SERVER
bin_PROGRAMS += corrald
dist_man_MANS += docs/man/corrald.8
endif
corrald_SOURCES = server/main.c server/options.c server/options.h \
	$(server_join_sources)
corrald_LDADD = $(server_libs)
corrald_LDFLAGS = $(corral_ldflags) $(CORRAL_LTO)
# Automake distributes a conditional man page only if the condition is true.
EXTRA_DIST += server/README docs/man/corrald.8
EXTRA_DIST += server/log/events.def server/log/messages.md.in
EXTRA_DIST += server/log/README server/maintenance/README server/process/README
