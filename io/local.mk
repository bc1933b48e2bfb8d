threads_sources = \
	io/blocking.c io/blocking.h \
	io/mailbox.c io/mailbox.h \
	io/resolver.c io/resolver.h \
	io/socket.c io/socket.h \
	io/stream.h \
	io/thread.c io/thread.h \
	io/unix_socket.c io/unix_socket.h
program_libraries += io/libthreads.a
io_libthreads_a_SOURCES = $(threads_sources)
# Programs that use blocking.h or stream.h must list $(tls_libs) after this.
threads_libs = io/libthreads.a $(base_libs)
EXTRA_DIST += io/README
