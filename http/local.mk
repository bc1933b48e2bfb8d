include $(srcdir)/http/console/local.mk

noinst_LIBRARIES += http/libhttp.a
http_libhttp_a_SOURCES = \
	http/answer.c \
	http/conn.c \
	http/console.c http/console.h \
	http/guard.c http/guard.h \
	http/http.h http/http_internal.h \
	http/listener.c http/memory.c \
	http/parse.c http/parse.h \
	http/request.c
nodist_http_libhttp_a_SOURCES = http/console_files.c
http_libhttp_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS)
noinst_LIBRARIES += http/libgateway.a
http_libgateway_a_SOURCES = \
	http/gateway/access.c \
	http/gateway/api_forget.c \
	http/gateway/api_reports.c \
	http/gateway/background.c http/gateway/background.h \
	http/gateway/call.c \
	http/gateway/changes.c \
	http/gateway/children.c \
	http/gateway/conditions.c \
	http/gateway/ensemble.c \
	http/gateway/fence_change.c http/gateway/fence_change.h \
	http/gateway/fence_list.c http/gateway/fence_list.h \
	http/gateway/fences.c \
	http/gateway/find.c \
	http/gateway/forget.c http/gateway/forget.h \
	http/gateway/found.c http/gateway/found.h \
	http/gateway/gateway.c http/gateway/gateway.h \
	http/gateway/gateway_internal.h \
	http/gateway/history_calls.h \
	http/gateway/history_json.c http/gateway/history_json.h \
	http/gateway/input.c http/gateway/input.h \
	http/gateway/json.c http/gateway/json.h \
	http/gateway/load.c \
	http/gateway/load_merge.c http/gateway/load_merge.h \
	http/gateway/line.c \
	http/gateway/lock_line.c http/gateway/lock_line.h \
	http/gateway/locks.c \
	http/gateway/log.c \
	http/gateway/members.c http/gateway/members.h \
	http/gateway/multi.c \
	http/gateway/nodes.c \
	http/gateway/password.c http/gateway/password.h \
	http/gateway/past.c \
	http/gateway/plan_json.c http/gateway/plan_json.h \
	http/gateway/plans.c \
	http/gateway/reports.c http/gateway/reports.h \
	http/gateway/server_client.c http/gateway/server_client.h \
	http/gateway/servers.c http/gateway/servers.h \
	http/gateway/session.c \
	http/gateway/session_list.c http/gateway/session_list.h \
	http/gateway/sessions.c \
	http/gateway/state.c http/gateway/state.h \
	http/gateway/subtree.c \
	http/gateway/watch.c \
	http/gateway/who.c
http_libgateway_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS) $(CJSON_CFLAGS)
gateway_libs = http/libgateway.a $(http_libs) $(client_libs) $(CJSON_LIBS)
http_libs = http/libhttp.a $(threads_libs) $(tls_libs) proto/libproto.a \
	$(base_libs) $(EVENT_LIBS) -lpthread
EXTRA_DIST += http/README http/gateway/README
