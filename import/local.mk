if SERVER
noinst_LIBRARIES += import/libimport.a
endif
import_libimport_a_SOURCES = \
	import/as_owner.c import/as_owner.h \
	import/export.c \
	import/fences.c import/fences.h \
	import/import.c import/import.h \
	import/load.c import/load.h \
	import/corral_data.c import/corral_data.h \
	import/progress.c import/progress.h \
	import/save.c import/save.h
import_libs = import/libimport.a session/libsession.a znode/libznode.a \
	$(apache_files_libs) $(store_libs) $(CRYPTO_LIBS)
EXTRA_DIST += import/README
