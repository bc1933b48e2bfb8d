if UNIT_TESTS
check_PROGRAMS += tests/unit-http
TESTS += tests/unit-http
tests_unit_http_SOURCES = \
	tests/support/certificates.c tests/support/certificates.h \
	tests/unit/http/fixture.c tests/unit/http/fixture.h \
	tests/unit/http/health_fixture.h \
	tests/unit/http/test_listener.c \
	tests/unit/http/test_load_merge.c \
	tests/unit/http/test_pagers.c \
	tests/unit/http/test_parse.c \
	tests/unit/http/test_diagnose.c \
	tests/unit/http/test_failover.c
tests_unit_http_CFLAGS = $(test_cflags)
tests_unit_http_LDADD = $(gateway_libs) $(unit_libs)
endif
