if UNIT_TESTS
check_PROGRAMS += tests/unit-tls
TESTS += tests/unit-tls
tests_unit_tls_SOURCES = \
	tests/support/certificates.c tests/support/certificates.h \
	tests/unit/tls/test_contents.c \
	tests/unit/tls/test_context.c \
	tests/unit/tls/test_names.c \
	tests/unit/tls/test_resume.c \
	tests/unit/tls/test_revoked.c \
	tests/unit/tls/test_stream.c \
	tests/unit/tls/test_trust.c
tests_unit_tls_CFLAGS = $(test_cflags)
tests_unit_tls_LDADD = $(tls_libs) $(unit_libs)
endif
