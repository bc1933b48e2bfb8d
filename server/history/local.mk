if SERVER
program_libraries += server/history/libhistory.a
endif
server_history_libhistory_a_SOURCES = \
	server/history/query_changes.c \
	server/history/query_log.c \
	server/history/query_state.c server/history/query_subscription.c \
	server/history/query.c server/history/query.h \
	server/history/chapter.c server/history/chapter.h \
	server/history/fences.c \
	server/history/subscribers.c server/history/subscribers.h \
	server/history/redact.c server/history/redact.h \
	server/history/history.c server/history/history.h \
	server/history/index.c server/history/index.h server/history/index_internal.h \
	server/history/index_log.c \
	server/history/index_nodes.c \
	server/history/index_tail.c \
	server/history/indexer.c server/history/indexer.h \
	server/history/leveldb_thread.c server/history/leveldb_thread.h \
	server/history/query_time.c \
	server/history/query_page.c \
	server/history/redactions.c server/history/redactions.h \
	server/history/query_access.c \
	server/history/cursor_tags.c server/history/cursor_tags.h \
	server/history/scope.c server/history/scope.h \
	server/history/summary.c server/history/summary.h \
	server/history/segments.c server/history/segments.h \
	server/history/retention.c server/history/retention.h \
	server/history/retention_measure.c \
	server/history/status.h
EXTRA_DIST += server/history/README
history_libs = server/history/libhistory.a znode/libznode.a $(store_libs) \
	$(CRYPTO_LIBS)
