# The build is non-recursive: each directory lists its files in a local.mk.
ACLOCAL_AMFLAGS = -I scripts/m4

corral_includes = -I$(top_srcdir) -I$(top_builddir) -I$(top_srcdir)/client-lib
AM_CPPFLAGS = $(corral_includes) -D_GNU_SOURCE $(CORRAL_FORTIFY) \
	$(EVENT_CFLAGS) $(PROTOBUF_C_CFLAGS) $(SSL_CFLAGS) $(ZLIB_CFLAGS)
# These flags apply to every object, whereas the strict warnings do not apply to
# tests or generated code.
corral_code_cflags = $(CORRAL_CODE) $(CORRAL_HARDEN_CFLAGS) \
	$(CORRAL_SANITIZE) $(CORRAL_COVERAGE) $(CORRAL_FUZZ)
AM_CFLAGS = $(corral_code_cflags) $(CORRAL_WARNINGS) $(CORRAL_WERROR)
corral_ldflags = $(CORRAL_HARDEN_LDFLAGS) $(CORRAL_SANITIZE) $(CORRAL_COVERAGE)
AM_LDFLAGS = $(corral_ldflags) $(CORRAL_NO_LTO)
test_cflags = $(corral_code_cflags) -Wall -Wextra $(CORRAL_WERROR) \
	$(CRITERION_CFLAGS)

# Compile the code on the request path with link-time optimization.
base/%.$(OBJEXT) proto/%.$(OBJEXT) zab/%.$(OBJEXT) znode/%.$(OBJEXT) \
session/%.$(OBJEXT) replica/%.$(OBJEXT): AM_CFLAGS += $(CORRAL_LTO_OBJECTS)

BUILT_SOURCES =
CLEANFILES =
MOSTLYCLEANFILES =
EXTRA_DIST = LICENSE README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md \
	quickstart runtests .python-version tests/requirements.txt \
	contrib/docker/sidecar.yaml \
	contrib/grafana/corral.json contrib/kubernetes \
	contrib/prometheus/alerts.yml contrib/prometheus/alerts-test.yml \
	contrib/test-suites/java \
	contrib/test-suites/TestingServer.java \
	scripts/README scripts/common.sh scripts/ensemble.sh scripts/packages \
	scripts/c_docs.py scripts/c_source.py scripts/server_docs.py \
	scripts/cli_docs.py scripts/http_docs.py scripts/generated_files.py \
	scripts/apt_install.sh scripts/release \
	scripts/screenshots.py \
	scripts/requirements scripts/same_code scripts/testbuild.sh \
	Dockerfile .dockerignore compose.yaml .clang-format .clang-tidy \
	.git-blame-ignore-revs
# The static libraries from which the programs are linked.
program_libraries =
if PROGRAMS
noinst_LIBRARIES = $(program_libraries)
endif
noinst_LTLIBRARIES =
lib_LTLIBRARIES =
noinst_PROGRAMS =
EXTRA_PROGRAMS =
noinst_HEADERS =
bin_PROGRAMS =
dist_man_MANS =
check_PROGRAMS =
check_LIBRARIES =
check_LTLIBRARIES =
TESTS =
fuzz_programs =
pkgconfigdir = $(libdir)/pkgconfig
pkgconfig_DATA = libcorral.pc
if SERVER
pkgconfig_DATA += corral.pc
endif
corralincludedir = $(includedir)/corral
corralinclude_HEADERS =
dist_check_SCRIPTS =

include $(srcdir)/base/local.mk
include $(srcdir)/io/local.mk
include $(srcdir)/io/tls/local.mk
include $(srcdir)/proto/local.mk
include $(srcdir)/proto/apache/local.mk
include $(srcdir)/server/import/files/local.mk
include $(srcdir)/zab/local.mk
include $(srcdir)/znode/local.mk
include $(srcdir)/session/local.mk
include $(srcdir)/store/local.mk
include $(srcdir)/server/history/local.mk
include $(srcdir)/replica/local.mk
include $(srcdir)/server/import/local.mk
include $(srcdir)/server/local.mk
include $(srcdir)/client-lib/local.mk
include $(srcdir)/admin/local.mk
include $(srcdir)/http/local.mk
include $(srcdir)/tools/guard/local.mk
include $(srcdir)/tools/proxy/local.mk
include $(srcdir)/tools/container/local.mk
include $(srcdir)/tools/local.mk
include $(srcdir)/tests/bench/local.mk
include $(srcdir)/examples/local.mk
include $(srcdir)/tests/local.mk
include $(srcdir)/docs/local.mk
include $(srcdir)/contrib/systemd/local.mk
