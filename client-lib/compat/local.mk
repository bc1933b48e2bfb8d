# Drop-in replacements for Apache's C client: libzookeeper_mt.so.2 and
# libzookeeper_st.so.2. They are always built, because the tests need them, but
# are installed only with --enable-zookeeper-compat.
compat_headers = \
	client-lib/compat/zookeeper/proto.h \
	client-lib/compat/zookeeper/recordio.h \
	client-lib/compat/zookeeper/zookeeper.h \
	client-lib/compat/zookeeper/zookeeper.jute.h \
	client-lib/compat/zookeeper/zookeeper_log.h \
	client-lib/compat/zookeeper/zookeeper_version.h

noinst_LTLIBRARIES += client-lib/compat/libcompat.la
client_lib_compat_libcompat_la_SOURCES = \
	client-lib/compat/access.c \
	client-lib/compat/acls.c \
	client-lib/compat/adaptor.h \
	client-lib/compat/results.c \
	client-lib/compat/async.c \
	client-lib/compat/calls.c client-lib/compat/calls.h \
	client-lib/compat/constants.c \
	client-lib/compat/handle.c client-lib/compat/handle.h \
	client-lib/compat/jute.c client-lib/compat/jute_records.def \
	client-lib/compat/log.c \
	client-lib/compat/multi.c \
	client-lib/compat/recordio.c \
	client-lib/compat/servers.c \
	client-lib/compat/watchers.c
compat_libs = client-lib/compat/libcompat.la $(client_libs)
# Bind calls within the library directly. Data symbols stay interposable,
# because programs may use copy relocations. Static libraries are not built,
# because they would expose internal symbols.
compat_ldflags = $(AM_LDFLAGS) -shared -version-info 2:0:0 \
	-Wl,-Bsymbolic-functions $(client_ldflags)

libzookeeper_mt_la_SOURCES = client-lib/compat/mt.c \
	client-lib/compat/mt_interest.c client-lib/compat/sync.c
libzookeeper_mt_la_LIBADD = $(compat_libs)
libzookeeper_mt_la_LDFLAGS = $(compat_ldflags) $(compat_rpath) \
	-Wl,--version-script=$(srcdir)/client-lib/compat/mt.map
EXTRA_libzookeeper_mt_la_DEPENDENCIES = $(srcdir)/client-lib/compat/mt.map

libzookeeper_st_la_SOURCES = client-lib/compat/st.c
libzookeeper_st_la_LIBADD = $(compat_libs)
libzookeeper_st_la_LDFLAGS = $(compat_ldflags) $(compat_rpath) \
	-Wl,--version-script=$(srcdir)/client-lib/compat/st.map
EXTRA_libzookeeper_st_la_DEPENDENCIES = $(srcdir)/client-lib/compat/st.map
EXTRA_DIST += client-lib/compat/README
EXTRA_DIST += client-lib/compat/mt.map client-lib/compat/st.map

if ZOOKEEPER_COMPAT
compat_rpath =
lib_LTLIBRARIES += libzookeeper_mt.la libzookeeper_st.la
compatincludedir = $(includedir)/zookeeper
compatinclude_HEADERS = $(compat_headers)
else
# Without -rpath, libtool would build only static convenience libraries.
compat_rpath = -rpath $(libdir)
noinst_LTLIBRARIES += libzookeeper_mt.la libzookeeper_st.la
noinst_HEADERS += $(compat_headers)
endif
