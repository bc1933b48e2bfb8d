if UNIT_TESTS
check_PROGRAMS += tests/unit-client
TESTS += tests/unit-client
tests_unit_client_SOURCES = \
	tests/support/certificates.c tests/support/certificates.h \
	tests/support/test_clock.c tests/support/test_clock.h \
	tests/unit/client/fake.c tests/unit/client/fake.h \
	tests/unit/client/test_batch_window.c \
	tests/unit/client/test_code.c \
	tests/unit/client/test_failover.c \
	tests/unit/client/test_subscription.c \
	tests/unit/client/test_history.c \
	tests/unit/client/test_hosts.c \
	tests/unit/client/test_rotation.c \
	tests/unit/client/test_liveness.c \
	tests/unit/client/test_moment_text.c \
	tests/unit/client/test_names.c \
	tests/unit/client/test_result.c \
	tests/unit/client/test_resume_tracker.c \
	tests/unit/client/test_session_gaps.c \
	tests/unit/client/test_session_handshake.c \
	tests/unit/client/test_session_renewal.c \
	tests/unit/client/test_session_reply.c \
	tests/unit/client/test_session_resume.c \
	tests/unit/client/test_session_sasl.c \
	tests/unit/client/test_session_sizes.c \
	tests/unit/client/test_session_time.c \
	tests/unit/client/test_session_tls.c \
	tests/unit/client/test_session_watch.c \
	tests/unit/client/test_sized.c \
	tests/unit/client/test_timers.c \
	tests/unit/client/test_watches.c \
	tests/unit/client/test_watches_set.c
tests_unit_client_CFLAGS = $(test_cflags) $(GSASL_CFLAGS)
tests_unit_client_LDADD = $(client_libs) $(GSASL_LIBS) $(unit_libs)
endif
