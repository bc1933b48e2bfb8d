# One process of the fault runs of the recipes: tests/chaos/recipes.py.
check_PROGRAMS += tests/client-worker
tests_client_worker_SOURCES = \
	tests/client/worker.c \
	tests/client/worker.h \
	tests/client/worker_barriers.c \
	tests/client/worker_bugs.c \
	tests/client/worker_bugs.h \
	tests/client/worker_claims.c \
	tests/client/worker_group.c \
	tests/client/worker_partition.c \
	tests/client/worker_queue.c \
	tests/client/worker_stale_view.c
tests_client_worker_LDADD = $(client_libs)

# What tests/harness/recipe_agent.py tells what to do.
check_PROGRAMS += tests/client-recipes tests/client-recipes-base
tests_client_recipes_SOURCES = \
	tests/client/test_recipes.c \
	tests/client/test_recipes.h \
	tests/client/test_recipes_locks.c
tests_client_recipes_LDADD = $(client_libs)
tests_client_recipes_base_SOURCES = tests/client/test_recipes_base.c
tests_client_recipes_base_LDADD = $(client_libs)
check_PROGRAMS += tests/client-pressed
tests_client_pressed_SOURCES = tests/client/contention.c
tests_client_pressed_LDADD = $(client_libs)

# Run by tests/system/client/test_cache_feed.py.
check_PROGRAMS += tests/client-cache-copy
tests_client_cache_copy_SOURCES = tests/client/cache_copy.c
tests_client_cache_copy_LDADD = $(client_libs)

# Compiled by tests/harness/lock_holder.py, against this build or a release.
EXTRA_DIST += tests/client/lock_holder.c

# Compiled by tests/system/client/test_restarts.py.
EXTRA_DIST += tests/client/restart_load.c

# The test of Apache's clients over TLS.
EXTRA_DIST += tests/client/tls_event.c

# The test of exit() and fork() with TLS.
EXTRA_DIST += tests/client/tls_host.c

# What test_reconfig.py compiles.
EXTRA_DIST += tests/client/reconfig.c

# What test_dropin.py compiles, against Apache's header and against ours.
EXTRA_DIST += tests/client/abi.c \
	tests/client/every.h \
	tests/client/every_completion.c \
	tests/client/event_loop_st.c \
	tests/client/every_constant.c \
	tests/client/every_ensemble.c \
	tests/client/every_function.c \
	tests/client/every_multi.c \
	tests/client/every_node.c \
	tests/client/every_session.c \
	tests/client/every_st.c \
	tests/client/every_watch.c \
	tests/client/only_ours.c

# Compiled by test_api_calls.py, together with a table that it generates.
EXTRA_DIST += tests/client/api_calls.c \
	tests/client/api_calls.h \
	tests/client/api_corral.c \
	tests/client/api_dropin.c


# The test of multis that are rejected as a whole.
EXTRA_DIST += tests/client/rejected_multi.c
