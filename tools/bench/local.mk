if PROGRAMS
bin_PROGRAMS += corral-bench
dist_man_MANS += docs/man/corral-bench.1
endif
corral_bench_SOURCES = \
	tools/bench/bench.h \
	tools/bench/conn.c \
	tools/bench/gap.c \
	tools/bench/histogram.c \
	tools/bench/keys.c \
	tools/bench/main.c \
	tools/bench/report.c \
	tools/bench/run.c \
	tools/bench/servers.c
corral_bench_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS)
corral_bench_LDADD = admin/libadmin.a $(client_libs) $(proto_libs) $(EVENT_LIBS)
EXTRA_DIST += tools/bench/README docs/man/corral-bench.1
