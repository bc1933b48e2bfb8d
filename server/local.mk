include $(srcdir)/server/admin/local.mk
include $(srcdir)/server/clients/local.mk
include $(srcdir)/server/config/local.mk
include $(srcdir)/server/migrate/local.mk
include $(srcdir)/server/peers/local.mk
include $(srcdir)/server/sasl/local.mk

if SERVER
noinst_LIBRARIES += server/libserver.a
endif
server_libserver_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS) $(GSASL_CFLAGS) \
	$(GSSAPI_CFLAGS)
server_libserver_a_SOURCES = \
	$(server_admin_sources) $(server_clients_sources) \
	$(server_config_sources) $(server_migrate_sources) \
	$(server_peers_sources) $(server_sasl_sources) \
	server/admin_job.h \
	server/archive.c server/archive.h \
	server/asleep.c server/asleep.h \
	server/audit.c server/audit.h \
	server/boot.c server/boot.h \
	server/bus_error.c server/bus_error.h \
	server/certificates.c server/certificates.h \
	server/disk.c server/disk.h \
	server/downgrade.c server/downgrade.h \
	server/due.c server/due.h \
	server/ephemeral.c server/ephemeral.h \
	server/event_log.c server/event_log.h \
	server/history.c server/history.h \
	server/journal.c server/journal.h \
	server/line_writer.c server/line_writer.h \
	server/log_writer.c server/log_writer.h \
	server/loop.c server/loop.h server/loop_input.h \
	server/members.c server/members.h \
	server/members_file.c \
	server/new_ensemble.c server/new_ensemble.h \
	server/stored_sessions.c server/stored_sessions.h \
	server/notify.c server/notify.h \
	server/operator.c server/operator.h \
	server/own_data.c server/own_data.h \
	server/oracle.c server/oracle.h \
	server/recent.c server/recent.h \
	server/service_status.c server/service_status.h \
	server/signals.c server/signals.h \
	server/steps.c server/steps.h \
	server/view.h \
	server/waiting.c server/waiting.h \
	server/watchdog.c server/watchdog.h \
	server/api_access.c server/api_access.h \
	server/web.c server/web.h \
	server/web_connect.c server/web_connect.h \
	server/zookeeper_data.c server/zookeeper_data.h
# When it is compiled, or when SOURCE_DATE_EPOCH says: a build can be repeated.
server/admin/libserver_a-version.$(OBJEXT): override CPPFLAGS += \
	-DBUILD_TIME="\"`date -u -d @$${SOURCE_DATE_EPOCH:-\`date +%s\`} \
	'+%Y-%m-%d %H:%M UTC'`\""
server_libs = server/libserver.a http/libgateway.a http/libhttp.a \
	history/libhistory.a $(replica_libs) $(import_libs) $(threads_libs) $(tls_libs) \
	$(client_libs) $(CJSON_LIBS) $(EVENT_LIBS) $(GSASL_LIBS) \
	$(GSSAPI_LIBS) -lpthread

if SERVER
bin_PROGRAMS += corrald
dist_man_MANS += man/corrald.8
endif
corrald_SOURCES = server/main.c
corrald_LDADD = $(server_libs)
corrald_LDFLAGS = $(CORRAL_SANITIZE) $(CORRAL_COVERAGE) $(CORRAL_LTO)
# Automake distributes a conditional man page only if the condition is true.
EXTRA_DIST += server/README man/corrald.8
