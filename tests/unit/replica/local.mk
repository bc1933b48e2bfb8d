if UNIT_TESTS
check_PROGRAMS += tests/unit-replica
TESTS += tests/unit-replica
tests_unit_replica_SOURCES = \
	tests/support/client.c tests/support/client.h \
	tests/support/client_samples.c tests/support/client_samples.h \
	tests/support/fake_disk.c tests/support/fake_disk.h \
	tests/support/lanes.c tests/support/lanes.h \
	tests/support/disk_model.c tests/support/disk_model.h \
	tests/unit/replica/peers.c tests/unit/replica/peers.h \
	tests/unit/replica/peers_lines.c tests/unit/replica/peers_send.c \
	tests/unit/replica/rig.c tests/unit/replica/rig.h \
	tests/unit/replica/test_administer.c \
	tests/unit/replica/test_buffers.c \
	tests/unit/replica/test_activity.c \
	tests/unit/replica/test_client_ahead.c \
	tests/unit/replica/test_authenticate.c \
	tests/unit/replica/test_advice.c \
	tests/unit/replica/test_ahead.c \
	tests/unit/replica/test_audit.c \
	tests/unit/replica/test_bounds.c \
	tests/unit/replica/test_budget.c \
	tests/unit/replica/test_builder.c \
	tests/unit/replica/test_cached_names.c \
	tests/unit/replica/test_confirm.c \
	tests/unit/replica/test_digests.c \
	tests/unit/replica/test_drain.c \
	tests/unit/replica/test_ensemble.c \
	tests/unit/replica/test_expire.c \
	tests/unit/replica/test_observer_master.c \
	tests/unit/replica/test_fences.c \
	tests/unit/replica/test_find.c \
	tests/unit/replica/test_first_children.c \
	tests/unit/replica/test_queue_reads.c \
	tests/unit/replica/test_forward.c \
	tests/unit/replica/test_learner_sessions.c \
	tests/unit/replica/test_handshake.c \
	tests/unit/replica/test_history.c \
	tests/unit/replica/test_hostile.c \
	tests/unit/replica/test_inspect.c \
	tests/unit/replica/test_keeper_writes.c \
	tests/unit/replica/test_delayed_commit.c \
	tests/unit/replica/test_keeper_forward.c \
	tests/unit/replica/test_learner.c \
	tests/unit/replica/test_limits.c \
	tests/unit/replica/test_keeper_reads.c \
	tests/unit/replica/test_linearizable.c \
	tests/unit/replica/test_local.c \
	tests/unit/replica/test_members.c \
	tests/unit/replica/test_members_auto.c \
	tests/unit/replica/test_members_change.c \
	tests/unit/replica/test_merge.c \
	tests/unit/replica/test_ops.c \
	tests/unit/replica/test_order.c \
	tests/unit/replica/test_part_queue.c \
	tests/unit/replica/test_readonly.c \
	tests/unit/replica/test_resend.c \
	tests/unit/replica/test_restart.c \
	tests/unit/replica/test_restore.c \
	tests/unit/replica/test_resume.c \
	tests/unit/replica/test_role.c \
	tests/unit/replica/test_samples.c \
	tests/unit/replica/test_scheduler.c \
	tests/unit/replica/test_sessions.c \
	tests/unit/replica/test_long_work.c \
	tests/unit/replica/test_slow.c \
	tests/unit/replica/test_snap.c \
	tests/unit/replica/fair_queue_fixture.h \
	tests/unit/replica/test_fair_queue.c \
	tests/unit/replica/test_fair_queue_ensemble.c \
	tests/unit/replica/test_watches.c \
	tests/unit/replica/test_author.c
tests_unit_replica_CFLAGS = $(test_cflags)
tests_unit_replica_LDADD = $(text_libs) $(replica_libs) $(unit_libs)
endif
