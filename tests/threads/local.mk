# Plain programs: Criterion cannot run under the thread sanitizer.
check_PROGRAMS += tests/threads-disk
TESTS += tests/threads-disk
tests_threads_disk_SOURCES = tests/threads/test_disk.c
tests_threads_disk_CFLAGS = $(corral_code_cflags) -Wall -Wextra \
	$(CORRAL_WERROR) $(EVENT_CFLAGS)
tests_threads_disk_LDADD = server/libserver.a $(store_libs) $(threads_libs) \
	$(EVENT_LIBS) -lpthread

check_PROGRAMS += tests/threads-watchdog
TESTS += tests/threads-watchdog
tests_threads_watchdog_SOURCES = tests/threads/test_watchdog.c
tests_threads_watchdog_CFLAGS = $(corral_code_cflags) -Wall -Wextra \
	$(CORRAL_WERROR)
tests_threads_watchdog_LDADD = server/libserver.a $(store_libs) $(threads_libs) \
	-lpthread

check_PROGRAMS += tests/threads-deleter
TESTS += tests/threads-deleter
tests_threads_deleter_SOURCES = tests/threads/test_deleter.c
tests_threads_deleter_CFLAGS = $(corral_code_cflags) -Wall -Wextra \
	$(CORRAL_WERROR)
tests_threads_deleter_LDADD = server/libserver.a $(store_libs) $(threads_libs) \
	-lpthread

check_PROGRAMS += tests/threads-sasl
TESTS += tests/threads-sasl
tests_threads_sasl_SOURCES = tests/threads/test_sasl.c
tests_threads_sasl_CFLAGS = $(corral_code_cflags) -Wall -Wextra \
	$(CORRAL_WERROR) $(EVENT_CFLAGS) $(GSASL_CFLAGS)
tests_threads_sasl_LDADD = server/libserver.a $(threads_libs) proto/libproto.a \
	$(tls_libs) $(EVENT_LIBS) $(GSASL_LIBS) $(GSSAPI_LIBS) -lpthread

check_PROGRAMS += tests/threads-handover
TESTS += tests/threads-handover
tests_threads_handover_SOURCES = tests/threads/test_handover.c
tests_threads_handover_CFLAGS = $(corral_code_cflags) -Wall -Wextra \
	$(CORRAL_WERROR)
tests_threads_handover_LDADD = server/libserver.a $(threads_libs) -lpthread

client_test_cflags = $(corral_code_cflags) -Wall -Wextra $(CORRAL_WERROR) \
	$(EVENT_CFLAGS)
fake_server = tests/support/fake_server.c tests/support/fake_server.h

check_PROGRAMS += tests/threads-client tests/threads-client-states
TESTS += tests/threads-client tests/threads-client-states
tests_threads_client_SOURCES = tests/threads/test_client.c $(fake_server)
tests_threads_client_CFLAGS = $(client_test_cflags)
tests_threads_client_LDADD = $(client_libs)
tests_threads_client_states_SOURCES = tests/threads/test_client_states.c \
	tests/support/test_clock.c tests/support/test_clock.h \
	$(fake_server)
tests_threads_client_states_CFLAGS = $(client_test_cflags)
tests_threads_client_states_LDADD = $(client_libs)

# Clients that come and go; the long run is `tests/client-cycles 1000000`.
check_PROGRAMS += tests/client-cycles
TESTS += tests/client-cycles
tests_client_cycles_SOURCES = tests/threads/cycles.c $(fake_server)
tests_client_cycles_CFLAGS = $(client_test_cflags)
tests_client_cycles_LDADD = $(client_libs)
