program_libraries += proto/apache/libapache.a
proto_apache_libapache_a_SOURCES = \
	proto/apache/acl.c proto/apache/acl.h \
	proto/apache/digest.c proto/apache/digest.h \
	proto/apache/error.c proto/apache/error.h \
	proto/apache/log.c proto/apache/log.h \
	proto/apache/normalize.c proto/apache/normalize.h \
	proto/apache/quorum.c proto/apache/quorum.h \
	proto/apache/session.c proto/apache/session.h \
	proto/apache/snapshot.c proto/apache/snapshot.h \
	proto/apache/snapshot_write.c \
	proto/apache/txn.c proto/apache/txn.h
apache_libs = proto/apache/libapache.a $(proto_libs) $(ZLIB_LIBS)
EXTRA_DIST += proto/apache/README
