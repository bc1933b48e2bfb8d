if UNIT_TESTS
check_PROGRAMS += tests/unit-container
TESTS += tests/unit-container
tests_unit_container_SOURCES = \
	tests/unit/container/rig.c tests/unit/container/rig.h \
	tests/unit/container/test_bitnami.c \
	tests/unit/container/test_confluent.c \
	tests/unit/container/test_images.c \
	tests/unit/container/test_official.c
tests_unit_container_CFLAGS = $(test_cflags)
tests_unit_container_LDADD = tools/container/libcontainer.a server/libserver.a \
	$(threads_libs) $(tls_libs) $(proto_libs) $(unit_libs)
endif
