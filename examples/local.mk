# Example programs that users can copy. They use only the public headers and
# the installed library, and are built with ordinary compiler flags.
# tests/system/client/test_examples.py runs them.
example_programs = \
	examples/barrier \
	examples/cache \
	examples/config \
	examples/election \
	examples/follow \
	examples/lock \
	examples/loop \
	examples/membership \
	examples/mirror \
	examples/partition \
	examples/phases \
	examples/poll \
	examples/queue
noinst_PROGRAMS += $(example_programs)

# Build the examples as a user would, without config.h or the project's own
# language and warning options.
example_cppflags = -I$(top_srcdir)/client-lib
example_cflags = $(CORRAL_SANITIZE) $(CORRAL_COVERAGE) -Wall -Wextra \
	$(CORRAL_WERROR)

examples_barrier_SOURCES = examples/barrier.c
examples_barrier_CPPFLAGS = $(example_cppflags)
examples_barrier_CFLAGS = $(example_cflags)
examples_barrier_LDADD = libcorral.la

examples_cache_SOURCES = examples/cache.c
examples_cache_CPPFLAGS = $(example_cppflags)
examples_cache_CFLAGS = $(example_cflags)
examples_cache_LDADD = libcorral.la

examples_config_SOURCES = examples/config.c
examples_config_CPPFLAGS = $(example_cppflags)
examples_config_CFLAGS = $(example_cflags)
examples_config_LDADD = libcorral.la

examples_election_SOURCES = examples/election.c
examples_election_CPPFLAGS = $(example_cppflags)
examples_election_CFLAGS = $(example_cflags)
examples_election_LDADD = libcorral.la

examples_follow_SOURCES = examples/follow.c
examples_follow_CPPFLAGS = $(example_cppflags)
examples_follow_CFLAGS = $(example_cflags)
examples_follow_LDADD = libcorral.la

examples_lock_SOURCES = examples/lock.c
examples_lock_CPPFLAGS = $(example_cppflags)
examples_lock_CFLAGS = $(example_cflags)
examples_lock_LDADD = libcorral.la

examples_loop_SOURCES = examples/loop.c
examples_loop_CPPFLAGS = $(example_cppflags)
examples_loop_CFLAGS = $(example_cflags) $(EVENT_CFLAGS)
examples_loop_LDADD = libcorral.la $(EVENT_LIBS)

examples_membership_SOURCES = examples/membership.c
examples_membership_CPPFLAGS = $(example_cppflags)
examples_membership_CFLAGS = $(example_cflags)
examples_membership_LDADD = libcorral.la

examples_mirror_SOURCES = examples/mirror.c
examples_mirror_CPPFLAGS = $(example_cppflags)
examples_mirror_CFLAGS = $(example_cflags)
examples_mirror_LDADD = libcorral.la

examples_partition_SOURCES = examples/partition.c
examples_partition_CPPFLAGS = $(example_cppflags)
examples_partition_CFLAGS = $(example_cflags)
examples_partition_LDADD = libcorral.la

examples_phases_SOURCES = examples/phases.c
examples_phases_CPPFLAGS = $(example_cppflags)
examples_phases_CFLAGS = $(example_cflags)
examples_phases_LDADD = libcorral.la

examples_poll_SOURCES = examples/poll.c
examples_poll_CPPFLAGS = $(example_cppflags)
examples_poll_CFLAGS = $(example_cflags)
examples_poll_LDADD = libcorral.la

examples_queue_SOURCES = examples/queue.c
examples_queue_CPPFLAGS = $(example_cppflags)
examples_queue_CFLAGS = $(example_cflags)
examples_queue_LDADD = libcorral.la

EXTRA_DIST += examples/README
