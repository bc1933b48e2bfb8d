# The code without I/O is a separate library, so that unit tests can link it.
if SERVER
program_libraries += tools/container/libcontainer.a
endif
tools_container_libcontainer_a_SOURCES = \
	tools/container/bitnami.c \
	tools/container/confluent.c \
	tools/container/images.c tools/container/images.h \
	tools/container/java_options.c tools/container/java_options.h \
	tools/container/official.c \
	tools/container/settings.c tools/container/settings.h

# This program is used only in the image, so `make install` skips it.
if SERVER
noinst_PROGRAMS += corral-container
endif
corral_container_SOURCES = \
	tools/container/env_files.c tools/container/env_files.h \
	tools/container/environment.c tools/container/environment.h \
	tools/container/health.c tools/container/health.h \
	tools/container/layout.c tools/container/layout.h \
	tools/container/main.c \
	tools/container/prepare.c tools/container/prepare.h \
	tools/container/program.c tools/container/program.h \
	tools/container/volumes.c tools/container/volumes.h
corral_container_LDADD = tools/container/libcontainer.a $(server_libs)
corral_container_LDFLAGS = $(corral_ldflags) $(CORRAL_LTO)
EXTRA_DIST += tools/container/.clang-tidy tools/container/README tools/container/image.py
