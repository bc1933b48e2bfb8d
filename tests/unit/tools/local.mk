if UNIT_TESTS
check_PROGRAMS += tests/unit-tools
TESTS += tests/unit-tools
tests_unit_tools_SOURCES = \
	tests/unit/tools/test_backup_file.c \
	tests/unit/tools/test_cli_files.c \
	tests/unit/tools/test_cli_lines.c \
	tests/unit/tools/test_cli_names.c \
	tests/unit/tools/test_walk.c \
	tests/unit/tools/test_cli_parents.c \
	tests/unit/tools/test_cli_text.c \
	tests/unit/tools/test_line_diff.c \
	tests/unit/tools/test_histogram.c \
	tests/unit/tools/test_migrate.c \
	tests/unit/tools/test_migrate_quorum.c \
	tools/corral/migrate/quorum.c tools/corral/migrate/stop.c \
	tools/corral/migrate/migrate.c tools/corral/migrate/attempt.c \
	tools/corral/migrate/status.c server/migrate/cluster.c \
	tools/corral/backup/backup_file.c \
	tools/bench/histogram.c tools/bench/bench.h \
	$(corral_parse_sources)
tests_unit_tools_CFLAGS = $(test_cflags) $(EVENT_CFLAGS) $(CJSON_CFLAGS)
tests_unit_tools_LDADD = $(gateway_libs) znode/libznode.a $(proto_libs) \
	$(unit_libs)
endif
