# Programs that the end-to-end tests run.
check_PROGRAMS += tests/hostile-client
tests_hostile_client_SOURCES = tests/client/hostile_client.c
tests_hostile_client_CFLAGS = $(corral_code_cflags) -Wall -Wextra \
	$(CORRAL_WERROR)
tests_hostile_client_LDADD = $(client_libs)

check_PROGRAMS += tests/access-client tests/access-mt tests/access-st
access_cflags = $(corral_code_cflags) -Wall -Wextra $(CORRAL_WERROR) \
	$(EVENT_CFLAGS)
tests_access_client_SOURCES = tests/client/access_client.c
tests_access_client_CFLAGS = $(access_cflags)
tests_access_client_LDADD = libcorral.la $(EVENT_LIBS)
tests_access_mt_SOURCES = tests/client/access_dropin.c
tests_access_mt_CPPFLAGS = -I$(srcdir)/client-lib/compat -DTHREADED
tests_access_mt_CFLAGS = $(access_cflags)
tests_access_mt_LDADD = libzookeeper_mt.la -lpthread
tests_access_st_SOURCES = tests/client/access_dropin.c
tests_access_st_CPPFLAGS = -I$(srcdir)/client-lib/compat
tests_access_st_CFLAGS = $(access_cflags)
tests_access_st_LDADD = libzookeeper_st.la

check_PROGRAMS += tests/guarded-client
tests_guarded_client_SOURCES = tests/client/guarded_client.c
tests_guarded_client_CFLAGS = $(access_cflags)
tests_guarded_client_LDADD = libcorral.la

check_PROGRAMS += tests/busy-writer
tests_busy_writer_SOURCES = tests/client/busy_writer.c
tests_busy_writer_CFLAGS = $(access_cflags)
tests_busy_writer_LDADD = libcorral.la -lpthread

# The scripts are distributed by directory. These directories must contain no C
# sources, because Automake would also distribute their objects.
EXTRA_DIST += tests/harness tests/system tests/interop tests/packages
dist-hook:
	find $(distdir)/tests -name __pycache__ -prune -exec rm -rf {} +
