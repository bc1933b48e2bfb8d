# The pure part is a library of its own, for its tests.
if SERVER
noinst_LIBRARIES += container/libcontainer.a
endif
container_libcontainer_a_SOURCES = \
	container/bitnami.c \
	container/confluent.c \
	container/images.c container/images.h \
	container/official.c \
	container/settings.c container/settings.h

# In the image alone: `make install` leaves it out.
if SERVER
noinst_PROGRAMS += corral-container
endif
corral_container_SOURCES = \
	container/health.c container/health.h \
	container/layout.c container/layout.h \
	container/main.c \
	container/prepare.c container/prepare.h \
	container/program.c container/program.h \
	container/volumes.c container/volumes.h
corral_container_LDADD = container/libcontainer.a $(server_libs)
corral_container_LDFLAGS = $(CORRAL_SANITIZE) $(CORRAL_COVERAGE) $(CORRAL_LTO)
EXTRA_DIST += container/.clang-tidy container/README container/image.py
