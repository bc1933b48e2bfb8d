if UNIT_TESTS
check_PROGRAMS += tests/unit-history
TESTS += tests/unit-history
tests_unit_history_SOURCES = \
	tests/unit/history/past.c tests/unit/history/past.h \
	tests/unit/history/test_answers.c \
	tests/unit/history/test_files.c \
	tests/unit/history/test_rights.c \
	tests/unit/history/test_steps.c
tests_unit_history_CFLAGS = $(test_cflags)
tests_unit_history_LDADD = $(history_libs) $(unit_libs)
endif
