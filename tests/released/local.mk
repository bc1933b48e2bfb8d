# Programs of released versions, as they were compiled then: with the headers of
# each release, which are kept as they were. They run with today's library:
# tests/system/client/test_examples.py. Release 0.2.0 had the examples of 0.1.0 and
# one more.
check_PROGRAMS += \
	tests/released/0.1.0/barrier \
	tests/released/0.1.0/config \
	tests/released/0.1.0/election \
	tests/released/0.1.0/lock \
	tests/released/0.1.0/loop \
	tests/released/0.1.0/membership \
	tests/released/0.1.0/queue \
	tests/released/0.1.0/structs
released_0_1_0_cppflags = -I$(srcdir)/tests/released/0.1.0
released_cflags = $(example_cflags) $(EVENT_CFLAGS)

tests_released_0_1_0_barrier_SOURCES = tests/released/0.1.0/examples/barrier.c
tests_released_0_1_0_barrier_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_barrier_CFLAGS = $(released_cflags)
tests_released_0_1_0_barrier_LDADD = libcorral.la

tests_released_0_1_0_config_SOURCES = tests/released/0.1.0/examples/config.c
tests_released_0_1_0_config_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_config_CFLAGS = $(released_cflags)
tests_released_0_1_0_config_LDADD = libcorral.la

tests_released_0_1_0_election_SOURCES = tests/released/0.1.0/examples/election.c
tests_released_0_1_0_election_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_election_CFLAGS = $(released_cflags)
tests_released_0_1_0_election_LDADD = libcorral.la

tests_released_0_1_0_lock_SOURCES = tests/released/0.1.0/examples/lock.c
tests_released_0_1_0_lock_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_lock_CFLAGS = $(released_cflags)
tests_released_0_1_0_lock_LDADD = libcorral.la

tests_released_0_1_0_loop_SOURCES = tests/released/0.1.0/examples/loop.c
tests_released_0_1_0_loop_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_loop_CFLAGS = $(released_cflags)
tests_released_0_1_0_loop_LDADD = libcorral.la $(EVENT_LIBS)

tests_released_0_1_0_membership_SOURCES = tests/released/0.1.0/examples/membership.c
tests_released_0_1_0_membership_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_membership_CFLAGS = $(released_cflags)
tests_released_0_1_0_membership_LDADD = libcorral.la

tests_released_0_1_0_queue_SOURCES = tests/released/0.1.0/examples/queue.c
tests_released_0_1_0_queue_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_queue_CFLAGS = $(released_cflags)
tests_released_0_1_0_queue_LDADD = libcorral.la

tests_released_0_1_0_structs_SOURCES = tests/released/structs.c
tests_released_0_1_0_structs_CPPFLAGS = $(released_0_1_0_cppflags)
tests_released_0_1_0_structs_CFLAGS = $(released_cflags)
tests_released_0_1_0_structs_LDADD = libcorral.la

check_PROGRAMS += \
	tests/released/0.2.0/barrier \
	tests/released/0.2.0/config \
	tests/released/0.2.0/election \
	tests/released/0.2.0/lock \
	tests/released/0.2.0/loop \
	tests/released/0.2.0/membership \
	tests/released/0.2.0/partition \
	tests/released/0.2.0/queue \
	tests/released/0.2.0/structs
released_0_2_0_cppflags = -I$(srcdir)/tests/released/0.2.0

tests_released_0_2_0_barrier_SOURCES = tests/released/0.1.0/examples/barrier.c
tests_released_0_2_0_barrier_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_barrier_CFLAGS = $(released_cflags)
tests_released_0_2_0_barrier_LDADD = libcorral.la

tests_released_0_2_0_config_SOURCES = tests/released/0.1.0/examples/config.c
tests_released_0_2_0_config_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_config_CFLAGS = $(released_cflags)
tests_released_0_2_0_config_LDADD = libcorral.la

tests_released_0_2_0_election_SOURCES = tests/released/0.1.0/examples/election.c
tests_released_0_2_0_election_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_election_CFLAGS = $(released_cflags)
tests_released_0_2_0_election_LDADD = libcorral.la

tests_released_0_2_0_lock_SOURCES = tests/released/0.1.0/examples/lock.c
tests_released_0_2_0_lock_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_lock_CFLAGS = $(released_cflags)
tests_released_0_2_0_lock_LDADD = libcorral.la

tests_released_0_2_0_loop_SOURCES = tests/released/0.1.0/examples/loop.c
tests_released_0_2_0_loop_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_loop_CFLAGS = $(released_cflags)
tests_released_0_2_0_loop_LDADD = libcorral.la $(EVENT_LIBS)

tests_released_0_2_0_membership_SOURCES = tests/released/0.1.0/examples/membership.c
tests_released_0_2_0_membership_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_membership_CFLAGS = $(released_cflags)
tests_released_0_2_0_membership_LDADD = libcorral.la

tests_released_0_2_0_partition_SOURCES = tests/released/0.2.0/examples/partition.c
tests_released_0_2_0_partition_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_partition_CFLAGS = $(released_cflags)
tests_released_0_2_0_partition_LDADD = libcorral.la

tests_released_0_2_0_queue_SOURCES = tests/released/0.1.0/examples/queue.c
tests_released_0_2_0_queue_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_queue_CFLAGS = $(released_cflags)
tests_released_0_2_0_queue_LDADD = libcorral.la

tests_released_0_2_0_structs_SOURCES = tests/released/structs.c
tests_released_0_2_0_structs_CPPFLAGS = $(released_0_2_0_cppflags)
tests_released_0_2_0_structs_CFLAGS = $(released_cflags)
tests_released_0_2_0_structs_LDADD = libcorral.la

# Release 0.3.0 did not change election, lock, loop or queue.
check_PROGRAMS += \
	tests/released/0.3.0/barrier \
	tests/released/0.3.0/cache \
	tests/released/0.3.0/config \
	tests/released/0.3.0/election \
	tests/released/0.3.0/follow \
	tests/released/0.3.0/lock \
	tests/released/0.3.0/loop \
	tests/released/0.3.0/membership \
	tests/released/0.3.0/mirror \
	tests/released/0.3.0/partition \
	tests/released/0.3.0/queue \
	tests/released/0.3.0/structs
released_0_3_0_cppflags = -I$(srcdir)/tests/released/0.3.0

tests_released_0_3_0_barrier_SOURCES = tests/released/0.3.0/examples/barrier.c
tests_released_0_3_0_barrier_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_barrier_CFLAGS = $(released_cflags)
tests_released_0_3_0_barrier_LDADD = libcorral.la

tests_released_0_3_0_cache_SOURCES = tests/released/0.3.0/examples/cache.c
tests_released_0_3_0_cache_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_cache_CFLAGS = $(released_cflags)
tests_released_0_3_0_cache_LDADD = libcorral.la

tests_released_0_3_0_config_SOURCES = tests/released/0.3.0/examples/config.c
tests_released_0_3_0_config_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_config_CFLAGS = $(released_cflags)
tests_released_0_3_0_config_LDADD = libcorral.la

tests_released_0_3_0_election_SOURCES = tests/released/0.1.0/examples/election.c
tests_released_0_3_0_election_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_election_CFLAGS = $(released_cflags)
tests_released_0_3_0_election_LDADD = libcorral.la

tests_released_0_3_0_follow_SOURCES = tests/released/0.3.0/examples/follow.c
tests_released_0_3_0_follow_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_follow_CFLAGS = $(released_cflags)
tests_released_0_3_0_follow_LDADD = libcorral.la

tests_released_0_3_0_lock_SOURCES = tests/released/0.1.0/examples/lock.c
tests_released_0_3_0_lock_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_lock_CFLAGS = $(released_cflags)
tests_released_0_3_0_lock_LDADD = libcorral.la

tests_released_0_3_0_loop_SOURCES = tests/released/0.1.0/examples/loop.c
tests_released_0_3_0_loop_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_loop_CFLAGS = $(released_cflags)
tests_released_0_3_0_loop_LDADD = libcorral.la $(EVENT_LIBS)

tests_released_0_3_0_membership_SOURCES = tests/released/0.3.0/examples/membership.c
tests_released_0_3_0_membership_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_membership_CFLAGS = $(released_cflags)
tests_released_0_3_0_membership_LDADD = libcorral.la

tests_released_0_3_0_mirror_SOURCES = tests/released/0.3.0/examples/mirror.c
tests_released_0_3_0_mirror_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_mirror_CFLAGS = $(released_cflags)
tests_released_0_3_0_mirror_LDADD = libcorral.la

tests_released_0_3_0_partition_SOURCES = tests/released/0.3.0/examples/partition.c
tests_released_0_3_0_partition_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_partition_CFLAGS = $(released_cflags)
tests_released_0_3_0_partition_LDADD = libcorral.la

tests_released_0_3_0_queue_SOURCES = tests/released/0.1.0/examples/queue.c
tests_released_0_3_0_queue_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_queue_CFLAGS = $(released_cflags)
tests_released_0_3_0_queue_LDADD = libcorral.la

tests_released_0_3_0_structs_SOURCES = tests/released/structs.c
tests_released_0_3_0_structs_CPPFLAGS = $(released_0_3_0_cppflags)
tests_released_0_3_0_structs_CFLAGS = $(released_cflags)
tests_released_0_3_0_structs_LDADD = libcorral.la

check_PROGRAMS += \
	tests/released/0.4.0/barrier \
	tests/released/0.4.0/cache \
	tests/released/0.4.0/config \
	tests/released/0.4.0/election \
	tests/released/0.4.0/follow \
	tests/released/0.4.0/lock \
	tests/released/0.4.0/loop \
	tests/released/0.4.0/membership \
	tests/released/0.4.0/mirror \
	tests/released/0.4.0/partition \
	tests/released/0.4.0/queue \
	tests/released/0.4.0/structs
released_0_4_0_cppflags = -I$(srcdir)/tests/released/0.4.0

tests_released_0_4_0_barrier_SOURCES = tests/released/0.4.0/examples/barrier.c
tests_released_0_4_0_barrier_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_barrier_CFLAGS = $(released_cflags)
tests_released_0_4_0_barrier_LDADD = libcorral.la

tests_released_0_4_0_cache_SOURCES = tests/released/0.4.0/examples/cache.c
tests_released_0_4_0_cache_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_cache_CFLAGS = $(released_cflags)
tests_released_0_4_0_cache_LDADD = libcorral.la

tests_released_0_4_0_config_SOURCES = tests/released/0.4.0/examples/config.c
tests_released_0_4_0_config_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_config_CFLAGS = $(released_cflags)
tests_released_0_4_0_config_LDADD = libcorral.la

tests_released_0_4_0_election_SOURCES = tests/released/0.4.0/examples/election.c
tests_released_0_4_0_election_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_election_CFLAGS = $(released_cflags)
tests_released_0_4_0_election_LDADD = libcorral.la

tests_released_0_4_0_follow_SOURCES = tests/released/0.4.0/examples/follow.c
tests_released_0_4_0_follow_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_follow_CFLAGS = $(released_cflags)
tests_released_0_4_0_follow_LDADD = libcorral.la

tests_released_0_4_0_lock_SOURCES = tests/released/0.4.0/examples/lock.c
tests_released_0_4_0_lock_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_lock_CFLAGS = $(released_cflags)
tests_released_0_4_0_lock_LDADD = libcorral.la

tests_released_0_4_0_loop_SOURCES = tests/released/0.4.0/examples/loop.c
tests_released_0_4_0_loop_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_loop_CFLAGS = $(released_cflags)
tests_released_0_4_0_loop_LDADD = libcorral.la $(EVENT_LIBS)

tests_released_0_4_0_membership_SOURCES = tests/released/0.4.0/examples/membership.c
tests_released_0_4_0_membership_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_membership_CFLAGS = $(released_cflags)
tests_released_0_4_0_membership_LDADD = libcorral.la

tests_released_0_4_0_mirror_SOURCES = tests/released/0.4.0/examples/mirror.c
tests_released_0_4_0_mirror_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_mirror_CFLAGS = $(released_cflags)
tests_released_0_4_0_mirror_LDADD = libcorral.la

tests_released_0_4_0_partition_SOURCES = tests/released/0.4.0/examples/partition.c
tests_released_0_4_0_partition_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_partition_CFLAGS = $(released_cflags)
tests_released_0_4_0_partition_LDADD = libcorral.la

tests_released_0_4_0_queue_SOURCES = tests/released/0.4.0/examples/queue.c
tests_released_0_4_0_queue_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_queue_CFLAGS = $(released_cflags)
tests_released_0_4_0_queue_LDADD = libcorral.la

tests_released_0_4_0_structs_SOURCES = tests/released/structs.c
tests_released_0_4_0_structs_CPPFLAGS = $(released_0_4_0_cppflags)
tests_released_0_4_0_structs_CFLAGS = $(released_cflags)
tests_released_0_4_0_structs_LDADD = libcorral.la

check_PROGRAMS += \
	tests/released/0.5.0/barrier \
	tests/released/0.5.0/cache \
	tests/released/0.5.0/config \
	tests/released/0.5.0/election \
	tests/released/0.5.0/follow \
	tests/released/0.5.0/lock \
	tests/released/0.5.0/loop \
	tests/released/0.5.0/membership \
	tests/released/0.5.0/mirror \
	tests/released/0.5.0/partition \
	tests/released/0.5.0/queue \
	tests/released/0.5.0/structs
released_0_5_0_cppflags = -I$(srcdir)/tests/released/0.5.0

tests_released_0_5_0_barrier_SOURCES = tests/released/0.5.0/examples/barrier.c
tests_released_0_5_0_barrier_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_barrier_CFLAGS = $(released_cflags)
tests_released_0_5_0_barrier_LDADD = libcorral.la

tests_released_0_5_0_cache_SOURCES = tests/released/0.5.0/examples/cache.c
tests_released_0_5_0_cache_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_cache_CFLAGS = $(released_cflags)
tests_released_0_5_0_cache_LDADD = libcorral.la

tests_released_0_5_0_config_SOURCES = tests/released/0.5.0/examples/config.c
tests_released_0_5_0_config_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_config_CFLAGS = $(released_cflags)
tests_released_0_5_0_config_LDADD = libcorral.la

tests_released_0_5_0_election_SOURCES = tests/released/0.5.0/examples/election.c
tests_released_0_5_0_election_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_election_CFLAGS = $(released_cflags)
tests_released_0_5_0_election_LDADD = libcorral.la

tests_released_0_5_0_follow_SOURCES = tests/released/0.5.0/examples/follow.c
tests_released_0_5_0_follow_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_follow_CFLAGS = $(released_cflags)
tests_released_0_5_0_follow_LDADD = libcorral.la

tests_released_0_5_0_lock_SOURCES = tests/released/0.5.0/examples/lock.c
tests_released_0_5_0_lock_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_lock_CFLAGS = $(released_cflags)
tests_released_0_5_0_lock_LDADD = libcorral.la

tests_released_0_5_0_loop_SOURCES = tests/released/0.5.0/examples/loop.c
tests_released_0_5_0_loop_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_loop_CFLAGS = $(released_cflags)
tests_released_0_5_0_loop_LDADD = libcorral.la $(EVENT_LIBS)

tests_released_0_5_0_membership_SOURCES = tests/released/0.5.0/examples/membership.c
tests_released_0_5_0_membership_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_membership_CFLAGS = $(released_cflags)
tests_released_0_5_0_membership_LDADD = libcorral.la

tests_released_0_5_0_mirror_SOURCES = tests/released/0.5.0/examples/mirror.c
tests_released_0_5_0_mirror_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_mirror_CFLAGS = $(released_cflags)
tests_released_0_5_0_mirror_LDADD = libcorral.la

tests_released_0_5_0_partition_SOURCES = tests/released/0.5.0/examples/partition.c
tests_released_0_5_0_partition_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_partition_CFLAGS = $(released_cflags)
tests_released_0_5_0_partition_LDADD = libcorral.la

tests_released_0_5_0_queue_SOURCES = tests/released/0.5.0/examples/queue.c
tests_released_0_5_0_queue_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_queue_CFLAGS = $(released_cflags)
tests_released_0_5_0_queue_LDADD = libcorral.la

tests_released_0_5_0_structs_SOURCES = tests/released/structs.c
tests_released_0_5_0_structs_CPPFLAGS = $(released_0_5_0_cppflags)
tests_released_0_5_0_structs_CFLAGS = $(released_cflags)
tests_released_0_5_0_structs_LDADD = libcorral.la

# Release 0.6.0 did not change barrier, follow, lock or loop.
check_PROGRAMS += \
	tests/released/0.6.0/barrier \
	tests/released/0.6.0/cache \
	tests/released/0.6.0/config \
	tests/released/0.6.0/election \
	tests/released/0.6.0/follow \
	tests/released/0.6.0/lock \
	tests/released/0.6.0/loop \
	tests/released/0.6.0/membership \
	tests/released/0.6.0/mirror \
	tests/released/0.6.0/partition \
	tests/released/0.6.0/poll \
	tests/released/0.6.0/queue \
	tests/released/0.6.0/structs
released_0_6_0_cppflags = -I$(srcdir)/tests/released/0.6.0

tests_released_0_6_0_barrier_SOURCES = tests/released/0.5.0/examples/barrier.c
tests_released_0_6_0_barrier_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_barrier_CFLAGS = $(released_cflags)
tests_released_0_6_0_barrier_LDADD = libcorral.la

tests_released_0_6_0_cache_SOURCES = tests/released/0.6.0/examples/cache.c
tests_released_0_6_0_cache_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_cache_CFLAGS = $(released_cflags)
tests_released_0_6_0_cache_LDADD = libcorral.la

tests_released_0_6_0_config_SOURCES = tests/released/0.6.0/examples/config.c
tests_released_0_6_0_config_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_config_CFLAGS = $(released_cflags)
tests_released_0_6_0_config_LDADD = libcorral.la

tests_released_0_6_0_election_SOURCES = tests/released/0.6.0/examples/election.c
tests_released_0_6_0_election_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_election_CFLAGS = $(released_cflags)
tests_released_0_6_0_election_LDADD = libcorral.la

tests_released_0_6_0_follow_SOURCES = tests/released/0.5.0/examples/follow.c
tests_released_0_6_0_follow_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_follow_CFLAGS = $(released_cflags)
tests_released_0_6_0_follow_LDADD = libcorral.la

tests_released_0_6_0_lock_SOURCES = tests/released/0.5.0/examples/lock.c
tests_released_0_6_0_lock_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_lock_CFLAGS = $(released_cflags)
tests_released_0_6_0_lock_LDADD = libcorral.la

tests_released_0_6_0_loop_SOURCES = tests/released/0.5.0/examples/loop.c
tests_released_0_6_0_loop_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_loop_CFLAGS = $(released_cflags)
tests_released_0_6_0_loop_LDADD = libcorral.la $(EVENT_LIBS)

tests_released_0_6_0_membership_SOURCES = tests/released/0.6.0/examples/membership.c
tests_released_0_6_0_membership_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_membership_CFLAGS = $(released_cflags)
tests_released_0_6_0_membership_LDADD = libcorral.la

tests_released_0_6_0_mirror_SOURCES = tests/released/0.6.0/examples/mirror.c
tests_released_0_6_0_mirror_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_mirror_CFLAGS = $(released_cflags)
tests_released_0_6_0_mirror_LDADD = libcorral.la

tests_released_0_6_0_partition_SOURCES = tests/released/0.6.0/examples/partition.c
tests_released_0_6_0_partition_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_partition_CFLAGS = $(released_cflags)
tests_released_0_6_0_partition_LDADD = libcorral.la

tests_released_0_6_0_poll_SOURCES = tests/released/0.6.0/examples/poll.c
tests_released_0_6_0_poll_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_poll_CFLAGS = $(released_cflags)
tests_released_0_6_0_poll_LDADD = libcorral.la

tests_released_0_6_0_queue_SOURCES = tests/released/0.6.0/examples/queue.c
tests_released_0_6_0_queue_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_queue_CFLAGS = $(released_cflags)
tests_released_0_6_0_queue_LDADD = libcorral.la

tests_released_0_6_0_structs_SOURCES = tests/released/structs.c
tests_released_0_6_0_structs_CPPFLAGS = $(released_0_6_0_cppflags)
tests_released_0_6_0_structs_CFLAGS = $(released_cflags)
tests_released_0_6_0_structs_LDADD = libcorral.la

EXTRA_DIST += tests/released/0.1.0/corral/corral.h \
	tests/released/0.1.0/corral/recipes.h \
	tests/released/0.1.0/data.tar.xz \
	tests/released/0.2.0/corral/corral.h \
	tests/released/0.2.0/corral/recipes.h \
	tests/released/0.2.0/data.tar.xz \
	tests/released/0.3.0/corral/corral.h \
	tests/released/0.3.0/corral/follow.h \
	tests/released/0.3.0/corral/history.h \
	tests/released/0.3.0/corral/recipes.h \
	tests/released/0.3.0/corral/revert.h \
	tests/released/0.3.0/data.tar.xz \
	tests/released/0.3.0/interface.txt \
	tests/released/0.4.0/corral/corral.h \
	tests/released/0.4.0/corral/follow.h \
	tests/released/0.4.0/corral/history.h \
	tests/released/0.4.0/corral/recipes.h \
	tests/released/0.4.0/corral/revert.h \
	tests/released/0.4.0/data.tar.xz \
	tests/released/0.4.0/interface.txt \
	tests/released/0.5.0/corral/corral.h \
	tests/released/0.5.0/corral/follow.h \
	tests/released/0.5.0/corral/history.h \
	tests/released/0.5.0/corral/loop.h \
	tests/released/0.5.0/corral/recipes.h \
	tests/released/0.5.0/corral/revert.h \
	tests/released/0.5.0/data.tar.xz \
	tests/released/0.5.0/interface.txt \
	tests/released/0.6.0/corral/barriers.h \
	tests/released/0.6.0/corral/codes.h \
	tests/released/0.6.0/corral/corral.h \
	tests/released/0.6.0/corral/follow.h \
	tests/released/0.6.0/corral/groups.h \
	tests/released/0.6.0/corral/history.h \
	tests/released/0.6.0/corral/locks.h \
	tests/released/0.6.0/corral/loop.h \
	tests/released/0.6.0/corral/queues.h \
	tests/released/0.6.0/corral/recipes.h \
	tests/released/0.6.0/corral/revert.h \
	tests/released/0.6.0/data.tar.xz \
	tests/released/0.6.0/interface.txt \
	tests/released/0.7.0/corral/barriers.h \
	tests/released/0.7.0/corral/codes.h \
	tests/released/0.7.0/corral/corral.h \
	tests/released/0.7.0/corral/follow.h \
	tests/released/0.7.0/corral/groups.h \
	tests/released/0.7.0/corral/history.h \
	tests/released/0.7.0/corral/locks.h \
	tests/released/0.7.0/corral/loop.h \
	tests/released/0.7.0/corral/queues.h \
	tests/released/0.7.0/corral/recipes.h \
	tests/released/0.7.0/corral/revert.h \
	tests/released/0.7.0/interface.txt
