if SERVER
noinst_LIBRARIES += history/libhistory.a
endif
history_libhistory_a_SOURCES = \
	history/answer_changes.c \
	history/answer_log.c \
	history/answer_state.c \
	history/asking.c history/asking.h \
	history/chapter.c history/chapter.h \
	history/fences.c \
	history/followers.c history/followers.h \
	history/forget.c history/forget.h \
	history/history.c history/history.h \
	history/index.c history/index.h history/index_internal.h \
	history/index_log.c \
	history/index_nodes.c \
	history/index_tail.c \
	history/indexer.c history/indexer.h \
	history/leveldb_thread.c history/leveldb_thread.h \
	history/moment.c \
	history/page.c \
	history/redactions.c history/redactions.h \
	history/rights.c \
	history/segments.c history/segments.h \
	history/shelf.c history/shelf.h \
	history/status.h
EXTRA_DIST += history/README
history_libs = history/libhistory.a znode/libznode.a $(store_libs)
