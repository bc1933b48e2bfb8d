noinst_LIBRARIES += guard/libguard.a
guard_libguard_a_SOURCES = \
	guard/dial.c guard/dial.h \
	guard/forwarder.c guard/forwarder.h \
	guard/frames.c guard/frames.h \
	guard/half.c guard/half.h \
	guard/helper_main.c guard/helper_main.h \
	guard/keeper.c guard/keeper.h guard/keeper_start.c \
	guard/link.c guard/link.h \
	guard/login.c guard/login.h \
	guard/notify_relay.c guard/notify_relay.h \
	guard/peer_user.c guard/peer_user.h \
	guard/process_tree.c guard/process_tree.h \
	guard/relay.c guard/relay.h \
	guard/service_manager.c guard/service_manager.h \
	guard/timer.h
guard_libguard_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS)
guard_libs = guard/libguard.a $(client_libs) proto/libproto.a $(base_libs)
EXTRA_DIST += guard/README
