# The clients side by side: bench/client.py runs these.
EXTRA_PROGRAMS += bench/client-load-corral
bench_client_load_corral_SOURCES = bench/client_load.c bench/client_side.h \
	bench/side_corral.c
bench_client_load_corral_CFLAGS = $(AM_CFLAGS)
bench_client_load_corral_LDADD = libcorral.la -lpthread
bench_programs = bench/client-load-corral

# Against Apache's header and library, where Debian's are: no include path of
# ours but this folder, since ours has a zookeeper/zookeeper.h, too.
if APACHE_CLIENT
EXTRA_PROGRAMS += bench/client-load-apache
bench_client_load_apache_SOURCES = bench/client_load.c bench/client_side.h \
	bench/side_apache.c
bench_client_load_apache_CPPFLAGS = -D_GNU_SOURCE $(CORRAL_FORTIFY)
bench_client_load_apache_CFLAGS = $(AM_CFLAGS)
bench_client_load_apache_LDADD = $(APACHE_CLIENT_LIBS) -lpthread
bench_programs += bench/client-load-apache
endif

bench-clients: $(bench_programs)
.PHONY: bench-clients
EXTRA_DIST += bench/backup.py bench/client.py bench/guard.py bench/members.py bench/migrate.py \
	bench/whole_copy.py bench/curve.py bench/everyday.py bench/large.py \
	bench/holders.py bench/guard_holders/Holder.java \
	bench/guard_holders/holder.c bench/guard_holders/holder.cjs \
	bench/guard_holders/holder.go bench/guard_holders/kazoo_holder.py \
	bench/loop_time.c bench/night.py bench/sessions.py bench/size.py bench/steps.py \
	bench/windows.py
EXTRA_DIST += bench/history_costs.py bench/loud.py
