# libcorral is built as both a shared and a static library, so libtool compiles
# its own objects for base/ and for the client side of proto/.
client_pure_sources = \
	base/arena.c base/base64.c base/buf.c base/bytes.h base/check.c \
	base/clock.c base/duration.c base/err.c base/hash.c base/hash_table.c \
	base/log.c base/map.c \
	base/mem.c base/mem_util.c base/parse.c base/portable.c base/prng.c \
	base/scan.h base/slice.h base/text_file.c base/utf8.c \
	proto/address.c proto/client.c proto/client_op.c proto/digest_md5.c \
	proto/epoch_table.c proto/frame.c proto/history.c \
	proto/jute.c proto/owner.c proto/path.c proto/quota_limits.c \
	proto/resume.c proto/session_file.c
client_sources = \
	client-lib/complete.c \
	client-lib/api.c client-lib/api.h \
	client-lib/submit.c \
	client-lib/lost_locks.c \
	client-lib/ordered_calls.c \
	client-lib/backup.h \
	client-lib/caller.c client-lib/caller.h \
	client-lib/client.c client-lib/client.h \
	client-lib/code.c \
	client-lib/create.c \
	client-lib/session/credentials.c \
	client-lib/session/receive.c \
	client-lib/history/compare.c \
	client-lib/session/close.c \
	client-lib/session/conn.c client-lib/session/conn.h \
	client-lib/session/dial.c \
	client-lib/drive.c client-lib/drive.h \
	client-lib/net/blocking_job.c client-lib/net/blocking_job.h \
	client-lib/history/entries.c client-lib/history/entries.h \
	client-lib/history/feed.c client-lib/history/feed.h \
	client-lib/net/find_server.c client-lib/net/find_server.h \
	client-lib/find_nodes.h \
	client-lib/queue_reads.h \
	client-lib/guard/guarded.c client-lib/guard/guarded.h \
	client-lib/session/handshake.c \
	client-lib/session/liveness.c client-lib/session/liveness.h \
	client-lib/guard/helper.c client-lib/guard/helper.h \
	client-lib/history/history.c client-lib/history/history.h \
	client-lib/history/page.c client-lib/history/page.h \
	client-lib/net/hosts.c client-lib/net/hosts.h \
	client-lib/session/input.c \
	client-lib/keeper_ops.c client-lib/keeper_ops.h \
	client-lib/restore_znode.c client-lib/restore_znode.h \
	client-lib/session/server_kind.c client-lib/session/server_kind.h \
	client-lib/server_query.c \
	client-lib/auth/library.c client-lib/auth/library.h \
	client-lib/listeners.c \
	client-lib/auth/login.c \
	client-lib/lock_wait.c client-lib/lock_wait.h \
	client-lib/loop.c client-lib/loop.h \
	client-lib/make_path.c client-lib/make_path.h \
	client-lib/history/moment_text.c client-lib/history/moment_text.h \
	client-lib/multi.c \
	client-lib/session/outbox.c client-lib/session/outbox.h \
	client-lib/pinned.h \
	client-lib/lost_locks.h \
	client-lib/ordered_calls.h \
	client-lib/poll_loop.c \
	client-lib/net/deadlines.c client-lib/net/deadlines.h \
	client-lib/net/failover.c client-lib/net/failover.h \
	client-lib/net/failure.c client-lib/net/failure.h \
	client-lib/net/monitor.c client-lib/net/monitor.h \
	client-lib/session/early_move.c client-lib/session/silence.c \
	client-lib/session/set_watches.c client-lib/session/set_watches.h \
	client-lib/net/operator_password.c client-lib/net/operator_password.h \
	client-lib/net/rotation.c client-lib/net/rotation.h \
	client-lib/net/waker.h \
	client-lib/net/names.c client-lib/net/names.h \
	client-lib/guard/own_sessions.c client-lib/guard/own_sessions.h \
	client-lib/history/plan.h client-lib/history/plan_batch.c \
	client-lib/history/deletion.c client-lib/history/deletion.h \
	client-lib/history/plan_apply.c client-lib/history/plan_read.c \
	client-lib/history/plan_steps.c \
	client-lib/acl_text.c client-lib/acl_text.h \
	client-lib/quota_text.c client-lib/quota_text.h \
	client-lib/reason.c client-lib/reason.h client-lib/report.h \
	client-lib/interrupt.c client-lib/session/renewal.c \
	client-lib/session/resume.c client-lib/session/resume.h \
	client-lib/session/resume_tracker.c client-lib/session/resume_tracker.h \
	client-lib/auth/sasl.h \
	client-lib/auth/secure.c client-lib/auth/secure.h \
	client-lib/session/request_queue.c client-lib/session/request_queue.h \
	client-lib/sized.c client-lib/sized.h \
	client-lib/guard/state_file.c client-lib/guard/state_file.h \
	client-lib/inbox.c \
	client-lib/thread.c \
	client-lib/timer.c client-lib/timer.h \
	client-lib/wait.c client-lib/wait.h client-lib/waiter.c \
	client-lib/result.c client-lib/result.h client-lib/result_copy.c \
	client-lib/walk.c client-lib/walk.h \
	client-lib/recipe_support.h \
	client-lib/watches.c client-lib/watches.h \
	client-lib/net/four_letter.c client-lib/net/four_letter.h
if SASL
client_sources += client-lib/auth/kerberos.c client-lib/auth/kerberos.h client-lib/auth/sasl.c
else
client_sources += client-lib/sasl_disabled.c
endif
corralinclude_HEADERS += client-lib/corral/codes.h \
	client-lib/corral/barriers.h client-lib/corral/groups.h \
	client-lib/corral/locks.h client-lib/corral/queues.h \
	client-lib/corral/corral.h client-lib/corral/follow.h \
	client-lib/corral/history.h client-lib/corral/loop.h \
	client-lib/corral/recipes.h client-lib/corral/revert.h
EXTRA_DIST += client-lib/README client-lib/auth/README \
	client-lib/corral/README client-lib/guard/README client-lib/history/README \
	client-lib/net/README client-lib/session/README

include $(srcdir)/client-lib/recipes/local.mk

# A convenience library through which the shared libraries, the command-line
# tool and the tests can use the client's internal symbols.
noinst_LTLIBRARIES += client-lib/libclient.la
client_lib_libclient_la_SOURCES = $(client_pure_sources) $(threads_sources) \
	$(tls_sources) $(client_sources) $(recipes_sources)
client_lib_libclient_la_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS) \
	$(GSASL_CFLAGS) $(GSSAPI_CFLAGS) \
	-fvisibility=hidden
client_libs = client-lib/libclient.la $(CLIENT_SASL_LIBS) $(EVENT_LIBS) \
	$(SSL_LIBS) -lpthread

# -version-info is CURRENT:REVISION:AGE. A release that adds symbols increments
# CURRENT and AGE and resets REVISION. Any other release increments REVISION.
# Removing a symbol resets AGE, which changes the soname.
lib_LTLIBRARIES += libcorral.la
libcorral_la_SOURCES =
libcorral_la_LIBADD = $(client_libs)
# OpenSSL keeps a pointer to a cleanup handler, so dlclose() must not unload it.
client_ldflags = -Wl,-z,nodelete
libcorral_la_LDFLAGS = $(AM_LDFLAGS) -version-info 1:0:0 $(client_ldflags) \
	-Wl,--version-script=$(srcdir)/client-lib/corral.map
EXTRA_libcorral_la_DEPENDENCIES = $(srcdir)/client-lib/corral.map
EXTRA_DIST += client-lib/corral.map

# Hide all symbols except corral_* in the static library too, so that names such
# as buf_init() do not conflict with the application's symbols.
install-exec-hook:
	@cd "$(DESTDIR)$(libdir)" && if test -f libcorral.a; then \
		rm -f libcorral-all.o && \
		$(CC) -r -nostdlib -o libcorral-all.o -Wl,--whole-archive \
			libcorral.a -Wl,--no-whole-archive && \
		$(OBJCOPY) --localize-hidden libcorral-all.o && \
		rm -f libcorral.a && $(AR) cr libcorral.a libcorral-all.o && \
		rm -f libcorral-all.o; \
	fi
dist_man_MANS += docs/man/libcorral.3

cmakepackagedir = $(libdir)/cmake/corral
nodist_cmakepackage_DATA = client-lib/corral-config.cmake \
	client-lib/corral-config-version.cmake

include $(srcdir)/client-lib/compat/local.mk
