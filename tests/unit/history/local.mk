if UNIT_TESTS
check_PROGRAMS += tests/unit-history
TESTS += tests/unit-history
tests_unit_history_SOURCES = \
	tests/unit/history/fixture.c tests/unit/history/fixture.h \
	tests/unit/history/test_query.c \
	tests/unit/history/test_files.c \
	tests/unit/history/test_on_demand.c \
	tests/unit/history/test_query_access.c \
	tests/unit/history/test_steps.c
tests_unit_history_CFLAGS = $(test_cflags)
tests_unit_history_LDADD = $(history_libs) $(unit_libs)
endif
