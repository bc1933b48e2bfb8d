server_loop_sources = \
	server/loop/deferred_timer.c server/loop/deferred_timer.h \
	server/loop/heap.c server/loop/heap.h \
	server/loop/loop.c server/loop/loop.h \
	server/loop/loop_effects.c \
	server/loop/loop_internal.h \
	server/loop/loop_memory.c \
	server/loop/loop_status.c \
	server/loop/memory_monitor.c server/loop/memory_monitor.h \
	server/loop/shutdown.c server/loop/shutdown.h
EXTRA_DIST += server/loop/README
