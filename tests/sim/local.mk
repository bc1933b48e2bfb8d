# The simulator: corral-sim runs seeds. What is compared with it (clients,
# checkers) and what it is made of share one library.
check_LIBRARIES += tests/sim/libsim.a
tests_sim_libsim_a_SOURCES = \
	server/maintenance/new_ensemble_plan.c server/stored_sessions.c \
	server/membership/addresses.c server/membership/start.c \
	server/migrate/cluster.c \
	tests/sim/archive_check.c tests/sim/archive_check.h \
	tests/sim/change.c tests/sim/edit.c \
	tests/sim/checker.c tests/sim/checker.h tests/sim/checker_internal.h \
	tests/sim/checker_cost.c tests/sim/checker_cost.h \
	tests/sim/checker_lazy.c \
	tests/sim/checker_linear.c \
	tests/sim/checker_log.c \
	tests/sim/checker_members.c \
	tests/sim/checker_peer.c \
	tests/sim/checker_recovery.c \
	tests/sim/checker_replies.c \
	tests/sim/checker_resume.c \
	tests/sim/checker_session.c \
	tests/sim/checker_sync.c \
	tests/sim/checker_watches.c \
	tests/sim/client.c tests/sim/client.h tests/sim/client_internal.h \
	tests/sim/client_auth.c \
	tests/sim/client_generated.c \
	tests/sim/client_holder.c client-lib/session/liveness.c \
	tests/sim/client_keeper.c \
	tests/sim/client_moves.c \
	client-lib/net/deadlines.c client-lib/net/failover.c \
	tests/sim/client_resume.c client-lib/session/resume_tracker.c \
	tests/sim/client_send.c \
	tests/sim/client_take.c \
	tests/sim/client_text.c \
	tests/sim/client_watches.c \
	tests/sim/client_work.c \
	tests/sim/feature_set.c tests/sim/feature_set.h \
	tests/sim/inspection.c tests/sim/inspection.h \
	tests/sim/damage.c \
	tests/sim/disk.c \
	tests/sim/faults.c \
	tests/sim/history.c tests/sim/history_internal.h \
	tests/sim/history_ask.c \
	tests/sim/history_check.c \
	tests/sim/history_feed.c \
	tests/sim/history_work.c \
	tests/sim/members_model.c tests/sim/members_model.h \
	tests/sim/load.c tests/sim/load.h \
	tests/sim/load_requests.c tests/sim/load_requests.h \
	tests/sim/load_traps.c tests/sim/load_traps.h \
	tests/sim/meter.c tests/sim/meter.h tests/sim/meter_wrap.c \
	tests/sim/mirror.c tests/sim/mirror.h \
	tests/sim/model.c tests/sim/model.h tests/sim/model_internal.h \
	tests/sim/model_access.c tests/sim/model_access.h \
	tests/sim/model_apply.c \
	tests/sim/model_find.c \
	tests/sim/model_quota.c tests/sim/model_quota.h \
	tests/sim/model_read.c tests/sim/model_read.h \
	tests/sim/model_report.c \
	tests/sim/model_tree.c \
	tests/sim/model_write.c tests/sim/model_write.h \
	tests/sim/model_write_internal.h \
	tests/sim/model_write_keeper.c \
	tests/sim/model_write_restore.c \
	tests/sim/model_write_ops.c \
	tests/sim/net.c \
	tests/sim/operator.c tests/sim/operator.h \
	tests/sim/operator_internal.h \
	tests/sim/operator_backup.c \
	tests/sim/operator_members.c \
	tests/sim/options.c \
	tests/sim/packet.c \
	tests/sim/past.c tests/sim/past.h \
	tests/sim/recovery.c \
	tests/sim/request_fields.c tests/sim/request_fields.h \
	tests/sim/request_gen.c tests/sim/request_gen.h \
	tests/sim/request_restore.c tests/sim/request_restore.h \
	tests/sim/real_store.c tests/sim/real_store.h \
	tests/sim/runs.c tests/sim/runs.h \
	tests/sim/server.c \
	tests/sim/settle.c \
	tests/sim/shutdown.c \
	tests/sim/slow.c \
	tests/sim/sim.c tests/sim/sim.h tests/sim/sim_internal.h \
	tests/sim/simfs.c tests/sim/simfs.h tests/sim/simfs_internal.h \
	tests/sim/startup.c \
	tests/sim/store_oracle.c tests/sim/store_oracle.h \
	tests/sim/trace.c \
	tests/sim/wire.c \
	tests/support/lanes.c tests/support/lanes.h \
	tests/support/disk_model.c tests/support/disk_model.h
sim_libs = tests/sim/libsim.a $(text_libs) server/history/libhistory.a \
	store/libstore.a $(replica_libs) $(LEVELDB_LIBS)

# A program that uses the simulated file system needs these sources and flags.
# Each function is listed with its large-file and _FORTIFY_SOURCE variants.
simfs_sources = tests/sim/simfs_calls.c tests/sim/simfs_calls.h \
	tests/sim/simfs_wrap.c
simfs_large = fallocate fcntl fstat fstatat ftruncate lseek lstat open \
	posix_fadvise pread pwrite readdir stat statvfs
simfs_wrapped = $(simfs_large) $(simfs_large:%=%64) \
	__open_2 __open64_2 __pread_chk __pread64_chk __read_chk \
	access clock_gettime close closedir dirfd fdatasync flock fsync getenv \
	geteuid getpid lchown link mkdir mkdtemp opendir read rename rmdir \
	sync_file_range unlink usleep utimensat write
simfs_ldflags = $(simfs_wrapped:%=-Wl,--wrap=%)

# Redirects the functions that meter_wrap.c measures.
meter_ldflags = -Wl,--wrap=memcmp,--wrap=memcpy,--wrap=memmove \
	-Wl,--wrap=hash_bytes \
	-Wl,--wrap=mem_alloc,--wrap=mem_zalloc,--wrap=mem_realloc,--wrap=mem_free

check_PROGRAMS += tests/corral-sim
tests_corral_sim_SOURCES = $(simfs_sources) \
	tests/sim/branch.c tests/sim/branch.h \
	tests/sim/forked.c tests/sim/forked.h \
	tests/sim/main.c \
	tests/sim/shrink.c
tests_corral_sim_LDFLAGS = $(AM_LDFLAGS) -rdynamic $(simfs_ldflags) \
	$(meter_ldflags)
tests_corral_sim_LDADD = $(sim_libs)
dist_check_SCRIPTS += tests/sim/intercepted.py
TESTS += tests/sim/seeds.sh
dist_check_SCRIPTS += tests/sim/seeds.sh tests/sim/corpus.py
EXTRA_DIST += tests/sim/findings/subscriber_on_lagging_server.faults \
	tests/sim/campaign.py tests/sim/corpus.txt tests/sim/coverage_report.py \
	tests/sim/never_entered.txt tests/sim/test_sim_tools.py

# Every order of events in a small world, without replica/. exhaust_region.c
# stands in for base/mem.c, which is not taken out of its archive then.
check_PROGRAMS += tests/exhaust
TESTS += tests/exhaust
tests_exhaust_SOURCES = \
	tests/sim/exhaust.c tests/sim/exhaust.h \
	tests/sim/exhaust_disk.c tests/sim/exhaust_disk.h \
	tests/sim/exhaust_region.c tests/sim/exhaust_region.h \
	tests/sim/exhaust_server.c \
	tests/sim/exhaust_table.c tests/sim/exhaust_table.h \
	tests/sim/exhaust_world.c
tests_exhaust_LDADD = $(text_libs) $(zab_libs)

# The fuzz target over three replicas, which shares the simulator's generators
# and cost checker. See tests/fuzz/fuzz.h.
fuzz_replica_sources = tests/fuzz/fuzz_replica.c \
	tests/fuzz/fuzz_replica_ensemble.c tests/fuzz/fuzz_replica_ensemble.h \
	tests/sim/checker_cost.c tests/sim/load_requests.c \
	tests/sim/meter.c tests/sim/meter_wrap.c \
	tests/sim/request_fields.c tests/sim/request_gen.c \
	tests/sim/request_restore.c \
	tests/support/disk_model.c tests/support/fake_disk.c tests/support/lanes.c
if UNIT_TESTS
check_PROGRAMS += tests/unit-fuzz-replica
TESTS += tests/unit-fuzz-replica
tests_unit_fuzz_replica_SOURCES = $(fuzz_replica_sources) $(fuzz_replay)
tests_unit_fuzz_replica_LDFLAGS = $(AM_LDFLAGS) $(meter_ldflags)
tests_unit_fuzz_replica_LDADD = $(replica_libs)
endif
if FUZZ
fuzz_programs += tests/fuzz-replica
tests_fuzz_replica_SOURCES = $(fuzz_replica_sources) $(fuzz_libfuzzer)
tests_fuzz_replica_LDFLAGS = $(fuzz_ldflags) $(meter_ldflags) \
	-Wl,--wrap=__sanitizer_cov_trace_cmp1,--wrap=__sanitizer_cov_trace_const_cmp1 \
	-Wl,--wrap=__sanitizer_cov_trace_cmp2,--wrap=__sanitizer_cov_trace_const_cmp2 \
	-Wl,--wrap=__sanitizer_cov_trace_cmp4,--wrap=__sanitizer_cov_trace_const_cmp4 \
	-Wl,--wrap=__sanitizer_cov_trace_cmp8,--wrap=__sanitizer_cov_trace_const_cmp8
tests_fuzz_replica_LDADD = $(replica_libs)
endif
