if SERVER
noinst_LIBRARIES += apache/libapachefiles.a
endif
apache_libapachefiles_a_SOURCES = \
	apache/files/directory.c apache/files/directory.h \
	apache/files/file.c apache/files/file.h \
	apache/files/history.c apache/files/history.h
apache_files_libs = apache/libapachefiles.a $(apache_libs) $(SNAPPY_LIBS)
EXTRA_DIST += apache/files/README
