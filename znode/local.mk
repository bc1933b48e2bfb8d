program_libraries += znode/libznode.a
znode_libznode_a_SOURCES = \
	znode/acl.c znode/acl.h \
	znode/acl_index.c znode/acl_index.h \
	znode/acl_table.c znode/acl_table.h \
	znode/apply.c \
	znode/container.c znode/container.h \
	znode/child_list.c znode/child_list.h \
	znode/first_children.c znode/first_children.h \
	znode/unlocked_entries.h \
	znode/cursor.c znode/cursor.h \
	znode/digest.c znode/digest.h znode/digest_record.c \
	znode/verify.c znode/verify.h \
	znode/dirty.c znode/dirty.h \
	znode/ephemeral.c znode/ephemeral.h \
	znode/fence.c znode/fence.h \
	znode/queue_lock.c znode/queue_lock.h \
	znode/load.c \
	znode/node.c znode/node.h \
	znode/pending.c znode/pending.h \
	znode/pending_internal.h znode/pending_query.c znode/pending_undo.c \
	znode/pending_usage.c znode/pending_usage.h \
	znode/prep.c znode/prep.h \
	znode/prep_internal.h znode/prep_multi.c \
	znode/prep_conditional.c znode/prep_recursive.c \
	znode/prep_restore.c znode/prep_retain.c \
	znode/prep_request.c znode/prep_rules.c \
	znode/quota.c znode/quota.h \
	znode/replay.c \
	znode/tree.c znode/tree.h znode/tree_internal.h \
	znode/watch.c znode/watch.h znode/watch_internal.h \
	znode/watch_store.c \
	znode/watch_walk.c \
	znode/x500.c znode/x500.h
znode_libs = znode/libznode.a $(proto_libs)

EXTRA_DIST += znode/README
