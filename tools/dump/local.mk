if SERVER
bin_PROGRAMS += corral-dump
dist_man_MANS += docs/man/corral-dump.1
endif
corral_dump_SOURCES = tools/dump/main.c
corral_dump_LDADD = $(store_libs)
EXTRA_DIST += tools/dump/README docs/man/corral-dump.1
