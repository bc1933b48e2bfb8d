if SERVER
program_libraries += server/import/libimport.a
endif
server_import_libimport_a_SOURCES = \
	server/import/as_owner.c server/import/as_owner.h \
	server/import/export.c \
	server/import/fences.c server/import/fences.h \
	server/import/import.c server/import/import.h \
	server/import/load.c server/import/load.h \
	server/import/corral_data.c server/import/corral_data.h \
	server/import/progress.c server/import/progress.h \
	server/import/save.c server/import/save.h
import_libs = server/import/libimport.a session/libsession.a znode/libznode.a \
	$(apache_files_libs) $(store_libs) $(CRYPTO_LIBS)
EXTRA_DIST += server/import/README
