if SERVER
program_libraries += zab/libzab.a
endif
zab_libzab_a_SOURCES = \
	zab/common.c \
	zab/advice.c \
	zab/barrier.c \
	zab/boot.c \
	zab/check_quorum.c \
	zab/discovery.c \
	zab/election.c \
	zab/emit.c \
	zab/observer_master.c \
	zab/follower.c \
	zab/health.c \
	zab/lag.c \
	zab/proposal_cache.c zab/proposal_cache.h \
	zab/invariants.c \
	zab/leader.c \
	zab/learner.c \
	zab/marks.h \
	zab/members.c \
	zab/restart_wait.c \
	zab/state.c \
	zab/migrated.c \
	zab/sync_leader.c \
	zab/sync_learner.c \
	zab/sync_method.c \
	zab/sync_snap.c \
	zab/timeouts.c \
	zab/view.c \
	zab/zab.c zab/zab.h \
	zab/zab_internal.h zab/zab_state.h
EXTRA_DIST += zab/README
zab_libs = zab/libzab.a $(proto_libs)
