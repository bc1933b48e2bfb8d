if SERVER
program_libraries += proto/apache/libapachefiles.a
endif
proto_apache_libapachefiles_a_SOURCES = \
	server/import/files/directory.c server/import/files/directory.h \
	server/import/files/file.c server/import/files/file.h \
	server/import/files/history.c server/import/files/history.h
apache_files_libs = proto/apache/libapachefiles.a $(apache_libs) $(SNAPPY_LIBS)
EXTRA_DIST += server/import/files/README
