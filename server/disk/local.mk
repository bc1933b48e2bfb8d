server_disk_sources = \
	server/disk/archive.c server/disk/archive.h \
	server/disk/deleter.c server/disk/deleter.h \
	server/disk/disk.c server/disk/disk.h \
	server/disk/disk_inline.c \
	server/disk/disk_internal.h \
	server/disk/history_thread.c server/disk/history_thread.h
EXTRA_DIST += server/disk/README
