include $(srcdir)/http/console/local.mk

noinst_LIBRARIES += http/libhttp.a
http_libhttp_a_SOURCES = \
	http/answer.c \
	http/conn.c \
	http/console.c http/console.h \
	http/csrf.c http/csrf.h \
	http/http.h http/http_internal.h \
	http/listener.c http/memory.c \
	http/parse.c http/parse.h \
	http/request.c
nodist_http_libhttp_a_SOURCES = http/console_files.c
http_libhttp_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS)
noinst_LIBRARIES += http/libgateway.a
http_libgateway_a_SOURCES = \
	http/gateway/acl_quota.c \
	http/gateway/api_forget.c \
	http/gateway/api_reports.c \
	http/gateway/background.c http/gateway/background.h \
	http/gateway/call.c \
	http/gateway/changes.c \
	http/gateway/children.c \
	http/gateway/conditions.c \
	http/gateway/ensemble.c \
	client-lib/admin/fence_change.c client-lib/admin/fence_change.h \
	client-lib/admin/fence_list.c client-lib/admin/fence_list.h \
	http/gateway/fences.c \
	http/gateway/find.c \
	client-lib/admin/forget.c client-lib/admin/forget.h \
	client-lib/admin/found.c client-lib/admin/found.h \
	http/gateway/gateway.c http/gateway/gateway.h \
	http/gateway/gateway_internal.h \
	http/gateway/history_calls.h \
	client-lib/admin/history_json.c client-lib/admin/history_json.h \
	http/gateway/input.c http/gateway/input.h \
	client-lib/admin/json.c client-lib/admin/json.h \
	http/gateway/load.c \
	client-lib/admin/load_merge.c client-lib/admin/load_merge.h \
	http/gateway/lock_queue.c \
	client-lib/admin/lock_queue.c client-lib/admin/lock_queue.h \
	http/gateway/locks.c \
	http/gateway/log.c \
	client-lib/admin/members.c client-lib/admin/members.h \
	http/gateway/multi.c \
	http/gateway/nodes.c \
	client-lib/admin/password.c client-lib/admin/password.h \
	http/gateway/history_reads.c \
	client-lib/admin/plan_json.c client-lib/admin/plan_json.h \
	http/gateway/plans.c \
	client-lib/admin/reports.c client-lib/admin/reports.h \
	client-lib/admin/server_client.c client-lib/admin/server_client.h \
	client-lib/admin/servers.c client-lib/admin/servers.h \
	http/gateway/session.c \
	client-lib/admin/session_list.c client-lib/admin/session_list.h \
	http/gateway/sessions.c \
	client-lib/admin/diagnose.c client-lib/admin/diagnose.h \
	http/gateway/subtree.c \
	http/gateway/watch.c \
	http/gateway/whoami.c
http_libgateway_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS) $(CJSON_CFLAGS)
gateway_libs = http/libgateway.a $(http_libs) $(client_libs) $(CJSON_LIBS)
http_libs = http/libhttp.a $(threads_libs) $(tls_libs) proto/libproto.a \
	$(base_libs) $(EVENT_LIBS) -lpthread
EXTRA_DIST += http/README http/gateway/README
