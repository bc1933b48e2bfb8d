tls_sources = \
	io/tls/ciphers.c \
	io/tls/contents.c \
	io/tls/context.c \
	io/tls/der.c \
	io/tls/errors.c \
	io/tls/host.c \
	io/tls/id_rule.c \
	io/tls/jks.c \
	io/tls/names.c \
	io/tls/pem.c \
	io/tls/revoked.c io/tls/revoked.h \
	io/tls/stream.c \
	io/tls/verify.c \
	io/tls/tls.h io/tls/tls_internal.h
program_libraries += io/tls/libtls.a
io_tls_libtls_a_SOURCES = $(tls_sources)
tls_libs = io/tls/libtls.a $(base_libs) $(SSL_LIBS)
EXTRA_DIST += io/tls/README
