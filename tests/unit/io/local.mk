if UNIT_TESTS
check_PROGRAMS += tests/unit-io
TESTS += tests/unit-io
tests_unit_io_SOURCES = \
	tests/support/certificates.c tests/support/certificates.h \
	tests/unit/io/test_blocking.c \
	tests/unit/io/test_socket.c
tests_unit_io_CFLAGS = $(test_cflags)
tests_unit_io_LDADD = $(threads_libs) $(tls_libs) $(unit_libs) -lpthread
endif
