tls_sources = \
	tls/ciphers.c \
	tls/contents.c \
	tls/context.c \
	tls/der.c \
	tls/errors.c \
	tls/host.c \
	tls/id_rule.c \
	tls/jks.c \
	tls/names.c \
	tls/pem.c \
	tls/stream.c \
	tls/verify.c \
	tls/tls.h tls/tls_internal.h
noinst_LIBRARIES += tls/libtls.a
tls_libtls_a_SOURCES = $(tls_sources)
tls_libs = tls/libtls.a $(base_libs) $(SSL_LIBS)
EXTRA_DIST += tls/README
