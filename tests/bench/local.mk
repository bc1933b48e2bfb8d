# The clients side by side: tests/bench/client.py runs these.
EXTRA_PROGRAMS += bench/client-load-corral
bench_client_load_corral_SOURCES = tests/bench/client_load.c tests/bench/client_side.h \
	tests/bench/side_corral.c
bench_client_load_corral_CFLAGS = $(AM_CFLAGS)
bench_client_load_corral_LDADD = libcorral.la -lpthread
bench_programs = bench/client-load-corral

# Against Apache's header and library, where Debian's are: no include path of
# ours but this folder, since ours has a zookeeper/zookeeper.h, too.
if APACHE_CLIENT
EXTRA_PROGRAMS += bench/client-load-apache
bench_client_load_apache_SOURCES = tests/bench/client_load.c tests/bench/client_side.h \
	tests/bench/side_apache.c
bench_client_load_apache_CPPFLAGS = -D_GNU_SOURCE $(CORRAL_FORTIFY)
bench_client_load_apache_CFLAGS = $(AM_CFLAGS)
bench_client_load_apache_LDADD = $(APACHE_CLIENT_LIBS) -lpthread
bench_programs += bench/client-load-apache
endif

bench-clients: $(bench_programs)
.PHONY: bench-clients
EXTRA_DIST += tests/bench/bulk.py
EXTRA_DIST += tests/bench/backup.py tests/bench/client.py tests/bench/guard.py tests/bench/members.py tests/bench/migrate.py \
	tests/bench/replace.py \
	tests/bench/snapshot_transfer.py tests/bench/plot.py tests/bench/light_load.py tests/bench/large_requests.py \
	tests/bench/holders.py tests/bench/guard_holders/Holder.java \
	tests/bench/guard_holders/holder.c tests/bench/guard_holders/holder.cjs \
	tests/bench/guard_holders/holder.go tests/bench/guard_holders/kazoo_holder.py \
	tests/bench/loop_time.c tests/bench/admin_query_cost.py tests/bench/sessions.py tests/bench/size.py tests/bench/steps.py \
	tests/bench/monitoring_cost.py
EXTRA_DIST += tests/bench/history_costs.py tests/bench/noisy_neighbour.py
EXTRA_DIST += tests/bench/fairness.py tests/bench/resume.py tests/bench/slow.py
EXTRA_DIST += tests/bench/silent_server.py tests/bench/early_moves.py \
	tests/bench/session_load.c
EXTRA_DIST += tests/bench/README tests/bench/benchlib.py

# The drivers of recipes.py and interfaces.py. The tests run the one for libcorral.
check_PROGRAMS += tests/recipes-driver
tests_recipes_driver_SOURCES = tests/bench/recipes_drivers/libcorral_driver.c \
	tests/bench/recipes_drivers/libcorral_driver.h \
	tests/bench/recipes_drivers/libcorral_workloads.c
tests_recipes_driver_CFLAGS = $(AM_CFLAGS)
tests_recipes_driver_LDADD = libcorral.la -lpthread
EXTRA_DIST += tests/bench/recipes.py tests/bench/recipes_against.py \
	tests/bench/recipes_drivers/CuratorDriver.java \
	tests/bench/recipes_drivers/kazoo_driver.py

# The writer of availability.py that uses libcorral.
EXTRA_PROGRAMS += bench/libcorral-writer
bench_libcorral_writer_SOURCES = tests/bench/writers/libcorral_writer.c
bench_libcorral_writer_CFLAGS = $(AM_CFLAGS)
bench_libcorral_writer_LDADD = libcorral.la -lpthread

# The scripts compile floor.c and the Go and Java programs themselves.
EXTRA_DIST += tests/bench/availability.py tests/bench/coordination.py \
	tests/bench/etcd_server.go tests/bench/writers/etcd_writer.go \
	tests/bench/writers/ZooKeeperWriter.java tests/bench/java_load.py \
	tests/bench/writers/ZooKeeperLoad.java
EXTRA_DIST += tests/bench/etcd.py tests/bench/etcd_load.go tests/bench/floor.c \
	tests/bench/measurements.py tests/bench/outages.py \
	tests/bench/page.py tests/bench/report.py \
	tests/bench/results.json tests/bench/sections.py tests/bench/services.py \
	tests/bench/sustained.py tests/bench/targets.py tests/bench/watchers.go \
	tests/bench/watchers.py tests/bench/large_tree.py tests/bench/many_clients.py
dist_check_SCRIPTS += tests/bench/test_report.py
EXTRA_DIST += tests/bench/interfaces.py tests/bench/interface_rows.py \
	tests/bench/test_interfaces.py
