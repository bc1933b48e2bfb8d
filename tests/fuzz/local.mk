# Each target is one file and two programs, tests/fuzz-NAME with libFuzzer and
# tests/unit-fuzz-NAME for make check: see fuzz.h.
fuzz_replay = tests/fuzz/fuzz.h tests/fuzz/fuzz_replay.c
fuzz_libfuzzer = tests/fuzz/fuzz.h tests/fuzz/fuzz_corpus.c
fuzz_ldflags = $(AM_LDFLAGS) -fsanitize=fuzzer

fuzz_frame_sources = tests/fuzz/fuzz_frame.c \
	tests/support/client_vectors.c tests/support/client_vectors.h
fuzz_apache_sources = tests/fuzz/fuzz_apache.c \
	tests/support/apache_samples.c tests/support/apache_samples.h
fuzz_client_request_sources = tests/fuzz/fuzz_client_request.c \
	tests/support/client_equal.c \
	tests/support/client_samples.c tests/support/client_samples.h
fuzz_client_reply_sources = tests/fuzz/fuzz_client_reply.c \
	tests/support/client_equal.c \
	tests/support/client_samples.c tests/support/client_samples.h \
	tests/support/client_vectors.c tests/support/client_vectors.h
fuzz_client_session_sources = tests/fuzz/fuzz_client_session.c \
	tests/support/client_samples.c tests/support/client_samples.h \
	tests/support/client_vectors.c tests/support/client_vectors.h \
	tests/support/session_bytes.c tests/support/session_bytes.h
fuzz_disk_record_sources = tests/fuzz/fuzz_disk_record.c \
	tests/support/disk_samples.c tests/support/disk_samples.h
fuzz_config_sources = tests/fuzz/fuzz_config.c
fuzz_jaas_sources = tests/fuzz/fuzz_jaas.c
fuzz_http_sources = tests/fuzz/fuzz_http.c
fuzz_path_sources = tests/fuzz/fuzz_path.c
fuzz_peer_sources = tests/fuzz/fuzz_peer.c tests/fuzz/checked_frame.h \
	tests/support/peer_samples.c tests/support/peer_samples.h
fuzz_tls_sources = tests/fuzz/fuzz_tls.c \
	tests/support/certificates.c tests/support/certificates.h
fuzz_hello_sources = tests/fuzz/fuzz_hello.c tests/fuzz/checked_frame.h
fuzz_config_libs = server/libserver.a $(import_libs) $(threads_libs) \
	$(tls_libs)

# The targets in parsers/targets.def share one pair of programs. They link the
# objects of the command-line tool, which has no library.
fuzz_parsers_sources = \
	tests/fuzz/parsers/base_text.c \
	tests/fuzz/parsers/cli_input.c \
	tests/fuzz/parsers/cli_text.c \
	tests/fuzz/parsers/client_text.c \
	tests/fuzz/parsers/migration.c \
	tests/fuzz/parsers/sasl.c \
	tests/fuzz/parsers/mediator.c \
	tests/fuzz/parsers/server_text.c \
	tests/fuzz/parsers/store_files.c \
	tests/fuzz/parsers/targets.c tests/fuzz/parsers/targets.h \
	tests/fuzz/parsers/targets.def \
	tests/fuzz/parsers/znode_text.c \
	tests/support/apache_samples.c tests/support/apache_samples.h \
	tests/support/disk_samples.c tests/support/disk_samples.h
fuzz_parsers_libs = \
	tools/corral/backup/corral-backup_file.$(OBJEXT) \
	tools/corral/corral-args.$(OBJEXT) \
	tools/corral/corral-names.$(OBJEXT) \
	tools/corral/corral-settings.$(OBJEXT) \
	tools/corral/corral-text.$(OBJEXT) \
	tools/corral/corral-user_files.$(OBJEXT) \
	tools/corral/migrate/corral-log.$(OBJEXT) \
	tools/container/libcontainer.a tools/proxy/libproxy.a $(server_libs)
EXTRA_DIST += tests/fuzz/README

if UNIT_TESTS
fuzz_replays = tests/unit-fuzz-frame tests/unit-fuzz-apache \
	tests/unit-fuzz-client-request \
	tests/unit-fuzz-client-reply tests/unit-fuzz-client-session \
	tests/unit-fuzz-disk-record \
	tests/unit-fuzz-config tests/unit-fuzz-http tests/unit-fuzz-jaas \
	tests/unit-fuzz-path tests/unit-fuzz-peer tests/unit-fuzz-hello \
	tests/unit-fuzz-tls tests/unit-fuzz-parsers
check_PROGRAMS += $(fuzz_replays)
TESTS += $(fuzz_replays)
tests_unit_fuzz_frame_SOURCES = $(fuzz_frame_sources) $(fuzz_replay)
tests_unit_fuzz_frame_CFLAGS = $(test_cflags)
tests_unit_fuzz_frame_LDADD = $(proto_libs)
tests_unit_fuzz_apache_SOURCES = $(fuzz_apache_sources) $(fuzz_replay)
tests_unit_fuzz_apache_CFLAGS = $(test_cflags)
tests_unit_fuzz_apache_LDADD = $(apache_libs)
tests_unit_fuzz_client_request_SOURCES = $(fuzz_client_request_sources) \
	$(fuzz_replay)
tests_unit_fuzz_client_request_CFLAGS = $(test_cflags)
tests_unit_fuzz_client_request_LDADD = $(proto_libs)
tests_unit_fuzz_client_reply_SOURCES = $(fuzz_client_reply_sources) \
	$(fuzz_replay)
tests_unit_fuzz_client_reply_CFLAGS = $(test_cflags)
tests_unit_fuzz_client_reply_LDADD = $(proto_libs)
tests_unit_fuzz_client_session_SOURCES = $(fuzz_client_session_sources) \
	$(fuzz_replay)
tests_unit_fuzz_client_session_CFLAGS = $(test_cflags)
tests_unit_fuzz_client_session_LDADD = $(client_libs)
tests_unit_fuzz_disk_record_SOURCES = $(fuzz_disk_record_sources) \
	$(fuzz_replay)
tests_unit_fuzz_disk_record_CFLAGS = $(test_cflags)
tests_unit_fuzz_disk_record_LDADD = $(proto_libs)
tests_unit_fuzz_config_SOURCES = $(fuzz_config_sources) $(fuzz_replay)
tests_unit_fuzz_config_CFLAGS = $(test_cflags)
tests_unit_fuzz_config_LDADD = $(fuzz_config_libs)
tests_unit_fuzz_http_SOURCES = $(fuzz_http_sources) $(fuzz_replay)
tests_unit_fuzz_http_CFLAGS = $(test_cflags)
tests_unit_fuzz_http_LDADD = $(http_libs)
tests_unit_fuzz_jaas_SOURCES = $(fuzz_jaas_sources) $(fuzz_replay)
tests_unit_fuzz_jaas_CFLAGS = $(test_cflags)
tests_unit_fuzz_jaas_LDADD = $(fuzz_config_libs)
tests_unit_fuzz_path_SOURCES = $(fuzz_path_sources) $(fuzz_replay)
tests_unit_fuzz_path_CFLAGS = $(test_cflags)
tests_unit_fuzz_path_LDADD = $(proto_libs)
tests_unit_fuzz_peer_SOURCES = $(fuzz_peer_sources) $(fuzz_replay)
tests_unit_fuzz_peer_CFLAGS = $(test_cflags)
tests_unit_fuzz_peer_LDADD = $(text_libs) $(proto_libs)
tests_unit_fuzz_hello_SOURCES = $(fuzz_hello_sources) $(fuzz_replay)
tests_unit_fuzz_hello_CFLAGS = $(test_cflags)
tests_unit_fuzz_hello_LDADD = $(proto_libs)
tests_unit_fuzz_tls_SOURCES = $(fuzz_tls_sources) $(fuzz_replay)
tests_unit_fuzz_tls_CFLAGS = $(test_cflags)
tests_unit_fuzz_tls_LDADD = $(tls_libs)
tests_unit_fuzz_parsers_SOURCES = $(fuzz_parsers_sources) $(fuzz_replay)
tests_unit_fuzz_parsers_CFLAGS = $(test_cflags) $(CJSON_CFLAGS)
tests_unit_fuzz_parsers_LDADD = $(fuzz_parsers_libs)
endif

if FUZZ
fuzz_programs += tests/fuzz-frame tests/fuzz-apache \
	tests/fuzz-client-request \
	tests/fuzz-client-reply tests/fuzz-client-session \
	tests/fuzz-disk-record tests/fuzz-config tests/fuzz-jaas \
	tests/fuzz-http tests/fuzz-path tests/fuzz-peer tests/fuzz-hello \
	tests/fuzz-tls tests/fuzz-parsers
EXTRA_PROGRAMS += $(fuzz_programs)
tests_fuzz_frame_SOURCES = $(fuzz_frame_sources) $(fuzz_libfuzzer)
tests_fuzz_frame_CFLAGS = $(test_cflags)
tests_fuzz_frame_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_frame_LDADD = $(proto_libs)
tests_fuzz_apache_SOURCES = $(fuzz_apache_sources) $(fuzz_libfuzzer)
tests_fuzz_apache_CFLAGS = $(test_cflags)
tests_fuzz_apache_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_apache_LDADD = $(apache_libs)
tests_fuzz_client_request_SOURCES = $(fuzz_client_request_sources) \
	$(fuzz_libfuzzer)
tests_fuzz_client_request_CFLAGS = $(test_cflags)
tests_fuzz_client_request_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_client_request_LDADD = $(proto_libs)
tests_fuzz_client_reply_SOURCES = $(fuzz_client_reply_sources) \
	$(fuzz_libfuzzer)
tests_fuzz_client_reply_CFLAGS = $(test_cflags)
tests_fuzz_client_reply_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_client_reply_LDADD = $(proto_libs)
tests_fuzz_client_session_SOURCES = $(fuzz_client_session_sources) \
	$(fuzz_libfuzzer)
tests_fuzz_client_session_CFLAGS = $(test_cflags)
tests_fuzz_client_session_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_client_session_LDADD = $(client_libs)
tests_fuzz_disk_record_SOURCES = $(fuzz_disk_record_sources) \
	$(fuzz_libfuzzer)
tests_fuzz_disk_record_CFLAGS = $(test_cflags)
tests_fuzz_disk_record_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_disk_record_LDADD = $(proto_libs)
tests_fuzz_config_SOURCES = $(fuzz_config_sources) $(fuzz_libfuzzer)
tests_fuzz_config_CFLAGS = $(test_cflags)
tests_fuzz_config_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_config_LDADD = $(fuzz_config_libs)
tests_fuzz_http_SOURCES = $(fuzz_http_sources) $(fuzz_libfuzzer)
tests_fuzz_http_CFLAGS = $(test_cflags)
tests_fuzz_http_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_http_LDADD = $(http_libs)
tests_fuzz_jaas_SOURCES = $(fuzz_jaas_sources) $(fuzz_libfuzzer)
tests_fuzz_jaas_CFLAGS = $(test_cflags)
tests_fuzz_jaas_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_jaas_LDADD = $(fuzz_config_libs)
tests_fuzz_path_SOURCES = $(fuzz_path_sources) $(fuzz_libfuzzer)
tests_fuzz_path_CFLAGS = $(test_cflags)
tests_fuzz_path_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_path_LDADD = $(proto_libs)
tests_fuzz_peer_SOURCES = $(fuzz_peer_sources) $(fuzz_libfuzzer)
tests_fuzz_peer_CFLAGS = $(test_cflags)
tests_fuzz_peer_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_peer_LDADD = $(text_libs) $(proto_libs)
tests_fuzz_hello_SOURCES = $(fuzz_hello_sources) $(fuzz_libfuzzer)
tests_fuzz_hello_CFLAGS = $(test_cflags)
tests_fuzz_hello_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_hello_LDADD = $(proto_libs)
tests_fuzz_tls_SOURCES = $(fuzz_tls_sources) $(fuzz_libfuzzer)
tests_fuzz_tls_CFLAGS = $(test_cflags)
tests_fuzz_tls_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_tls_LDADD = $(tls_libs)
tests_fuzz_parsers_SOURCES = $(fuzz_parsers_sources) $(fuzz_libfuzzer)
tests_fuzz_parsers_CFLAGS = $(test_cflags) $(CJSON_CFLAGS)
tests_fuzz_parsers_LDFLAGS = $(fuzz_ldflags)
tests_fuzz_parsers_LDADD = $(fuzz_parsers_libs)
endif
