program_libraries += tools/guard/libguard.a
tools_guard_libguard_a_SOURCES = \
	tools/guard/config_filter.c tools/guard/config_filter.h \
	tools/guard/dial.c tools/guard/dial.h \
	tools/guard/forwarder.c tools/guard/forwarder.h \
	tools/guard/forwarding.c tools/guard/forwarding.h \
	tools/guard/frames.c tools/guard/frames.h \
	tools/guard/endpoint.c tools/guard/endpoint.h \
	tools/guard/heartbeat.c tools/guard/heartbeat.h \
	tools/guard/helper_main.c tools/guard/helper_main.h \
	tools/guard/reaper.c tools/guard/reaper.h tools/guard/reaper_start.c \
	tools/guard/in_flight.c tools/guard/in_flight.h \
	tools/guard/link.c tools/guard/link.h \
	tools/guard/links.c tools/guard/links.h \
	tools/guard/login.c tools/guard/login.h \
	tools/guard/mediator.c tools/guard/mediator.h \
	tools/guard/notify_relay.c tools/guard/notify_relay.h \
	tools/guard/peer_user.c tools/guard/peer_user.h \
	tools/guard/process_tree.c tools/guard/process_tree.h \
	tools/guard/reconnect.c tools/guard/reconnect.h \
	tools/guard/relay.c tools/guard/relay.h \
	tools/guard/service_manager.c tools/guard/service_manager.h \
	tools/guard/splitter.c tools/guard/splitter.h \
	tools/guard/watch_mirror.c tools/guard/watch_mirror.h \
	tools/guard/timer.h
tools_guard_libguard_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS)
guard_libs = tools/guard/libguard.a $(client_libs) proto/libproto.a $(base_libs)
EXTRA_DIST += tools/guard/README
