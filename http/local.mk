include $(srcdir)/http/console/local.mk

program_libraries += http/libhttp.a
http_libhttp_a_SOURCES = \
	http/response.c \
	http/conn.c \
	http/console.c http/console.h \
	http/csrf.c http/csrf.h \
	http/http.h http/http_internal.h \
	http/listener.c http/memory.c \
	http/parse.c http/parse.h \
	http/request.c
nodist_http_libhttp_a_SOURCES = http/console_files.c
http_libhttp_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS)
program_libraries += http/libgateway.a
http_libgateway_a_SOURCES = \
	http/gateway/acl.c \
	http/gateway/api_forget.c \
	http/gateway/api_reports.c \
	http/gateway/background.c http/gateway/background.h \
	http/gateway/call.c \
	http/gateway/changes.c \
	http/gateway/child_cache.c http/gateway/child_cache.h \
	http/gateway/children.c \
	http/gateway/children_values.c \
	http/gateway/conditions.c \
	http/gateway/ensemble.c \
	http/gateway/etag.c http/gateway/etag.h \
	http/gateway/fences.c \
	http/gateway/find.c \
	http/gateway/gateway.c http/gateway/gateway.h \
	http/gateway/gateway_internal.h \
	http/gateway/history_calls.h \
	http/gateway/import.c \
	http/gateway/load.c \
	http/gateway/recipes.c \
	http/gateway/locks.c \
	http/gateway/log.c \
	http/gateway/multi.c \
	http/gateway/nodes.c \
	http/gateway/history_reads.c \
	http/gateway/plans.c \
	http/gateway/quota.c \
	http/gateway/session.c \
	http/gateway/sessions.c \
	http/gateway/subtree.c \
	http/gateway/transfer.c http/gateway/transfer.h \
	http/gateway/transfer_reply.c \
	http/gateway/tree_delete.c \
	http/gateway/usage.c \
	http/gateway/watch.c \
	http/gateway/whoami.c \
	http/gateway/worker_client.c http/gateway/worker_client.h
http_libgateway_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS) $(CJSON_CFLAGS)
gateway_libs = http/libgateway.a $(http_libs) $(admin_libs)
http_libs = http/libhttp.a $(threads_libs) $(tls_libs) proto/libproto.a \
	$(base_libs) $(EVENT_LIBS) -lpthread
EXTRA_DIST += http/README http/gateway/README
