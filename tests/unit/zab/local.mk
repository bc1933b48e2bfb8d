if UNIT_TESTS
check_PROGRAMS += tests/unit-zab
TESTS += tests/unit-zab
tests_unit_zab_SOURCES = \
	tests/support/fake_disk.c tests/support/fake_disk.h \
	tests/support/lanes.c tests/support/lanes.h \
	tests/support/disk_model.c tests/support/disk_model.h \
	tests/unit/zab/fixture.c tests/unit/zab/fixture.h \
	tests/unit/zab/fixture_disk.c \
	tests/unit/zab/fixture_leader.c tests/unit/zab/fixture_leader.h \
	tests/unit/zab/fixture_learner.c tests/unit/zab/fixture_learner.h \
	tests/unit/zab/net.c tests/unit/zab/net.h \
	tests/unit/zab/net_effects.c tests/unit/zab/net_internal.h \
	tests/unit/zab/net_links.c \
	tests/unit/zab/slow_disk_fixture.h \
	tests/unit/zab/test_advice.c \
	tests/unit/zab/test_ahead.c \
	tests/unit/zab/test_barrier.c \
	tests/unit/zab/test_boot.c \
	tests/unit/zab/test_discovery.c \
	tests/unit/zab/test_election.c \
	tests/unit/zab/test_election_members.c \
	tests/unit/zab/test_follower.c \
	tests/unit/zab/test_health.c \
	tests/unit/zab/test_proposal_cache.c \
	tests/unit/zab/test_hostile.c \
	tests/unit/zab/test_lag.c \
	tests/unit/zab/test_leader.c \
	tests/unit/zab/test_learner.c \
	tests/unit/zab/test_links.c \
	tests/unit/zab/test_members.c \
	tests/unit/zab/test_net.c \
	tests/unit/zab/test_paper.c \
	tests/unit/zab/test_paper_order.c \
	tests/unit/zab/test_quorum.c \
	tests/unit/zab/restart_fixture.h \
	tests/unit/zab/test_restart_evidence.c \
	tests/unit/zab/test_restart_wait.c \
	tests/unit/zab/test_sync_leader.c \
	tests/unit/zab/test_sync_learner.c \
	tests/unit/zab/test_sync_observer.c \
	tests/unit/zab/test_text.c \
	tests/unit/zab/test_timeouts.c \
	tests/unit/zab/test_zab.c \
	tests/unit/zab/fault_schedule.c tests/unit/zab/fault_schedule.h
tests_unit_zab_CFLAGS = $(test_cflags)
tests_unit_zab_LDADD = $(text_libs) $(zab_libs) $(unit_libs)
endif
