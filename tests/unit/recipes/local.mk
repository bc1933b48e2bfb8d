if UNIT_TESTS
check_PROGRAMS += tests/unit-recipes
TESTS += tests/unit-recipes
tests_unit_recipes_SOURCES = \
	tests/support/test_clock.c tests/support/test_clock.h \
	tests/unit/client/fake.c tests/unit/client/fake.h \
	tests/unit/recipes/test_claim_queue.c \
	tests/unit/recipes/test_identity.c \
	tests/unit/recipes/test_partition.c \
	tests/unit/recipes/test_partition_plan.c \
	tests/unit/recipes/test_queue_order.c \
	tests/unit/recipes/test_queue_set.c \
	tests/unit/recipes/test_retry.c
tests_unit_recipes_CFLAGS = $(test_cflags)
tests_unit_recipes_LDADD = $(client_libs) $(unit_libs)
endif
