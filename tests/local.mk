# One Criterion program per folder: tests/unit-FOLDER, which links its layer and
# those below, so that a call upwards does not link.
unit_libs = $(CRITERION_LIBS) tests/libunit.a
if UNIT_TESTS
check_LIBRARIES += tests/libunit.a
tests_libunit_a_SOURCES = tests/support/criterion_start.c
tests_libunit_a_CFLAGS = $(test_cflags)
endif

include $(srcdir)/tests/support/local.mk
include $(srcdir)/tests/unit/base/local.mk
include $(srcdir)/tests/unit/proto/local.mk
include $(srcdir)/tests/unit/io/local.mk
include $(srcdir)/tests/unit/tls/local.mk
include $(srcdir)/tests/unit/guard/local.mk
include $(srcdir)/tests/unit/http/local.mk
include $(srcdir)/tests/unit/apache/local.mk
include $(srcdir)/tests/unit/zab/local.mk
include $(srcdir)/tests/unit/znode/local.mk
include $(srcdir)/tests/unit/session/local.mk
include $(srcdir)/tests/unit/store/local.mk
include $(srcdir)/tests/unit/history/local.mk
include $(srcdir)/tests/unit/replica/local.mk
include $(srcdir)/tests/unit/server/local.mk
include $(srcdir)/tests/unit/container/local.mk
include $(srcdir)/tests/unit/client/local.mk
include $(srcdir)/tests/unit/recipes/local.mk
include $(srcdir)/tests/unit/tools/local.mk
include $(srcdir)/tests/sim/local.mk
include $(srcdir)/tests/unit/sim/local.mk
include $(srcdir)/tests/unit/scenarios/local.mk
include $(srcdir)/tests/client/local.mk
include $(srcdir)/tests/released/local.mk
include $(srcdir)/tests/threads/local.mk
include $(srcdir)/tests/fuzz/local.mk
include $(srcdir)/tests/harness/local.mk
include $(srcdir)/tests/real/local.mk
include $(srcdir)/tests/lint/local.mk
include $(srcdir)/tests/model/local.mk
include $(srcdir)/tests/runner/local.mk

# Assertions take long to optimise and no time to run: what only has tests is
# compiled as it stands. (Then gcc knows less of what snprintf() may write; clang
# does not know the warning.)
unit_objects = $(foreach program,$(filter tests/unit-%,$(check_PROGRAMS)),\
	$($(subst -,_,$(subst /,_,$(program)))_OBJECTS))
test_objects = $(foreach object,$(unit_objects),\
	$(if $(findstring -test_,$(object)),$(object)))
$(test_objects): CFLAGS += -O0 -g1 -U_FORTIFY_SOURCE \
	-Wno-unknown-warning-option -Wno-format-truncation

# Everything that the tests need. It starts a second make after "all", because
# both would otherwise write the libraries at the same time.
check-programs: all
	$(MAKE) $(AM_MAKEFLAGS) check-programs-am
check-programs-am: $(check_PROGRAMS) tests/shim.so tests/poison.so
# What the end-to-end tests need in addition to "all".
system-programs: tests/shim.so tests/poison.so \
	$(filter-out tests/unit-% tests/corral-sim tests/exhaust,$(check_PROGRAMS))
print-unit-tests:
	@echo $(filter tests/unit-%,$(check_PROGRAMS))
.PHONY: check-programs check-programs-am system-programs print-unit-tests

# Those who judge the chaos runs, judged.
dist_check_SCRIPTS += tests/chaos/test_checkers.py \
	tests/chaos/test_recipes_check.py tests/chaos/test_campaign_check.py

dist_check_SCRIPTS += tests/mutants/test_record.py

dist_check_SCRIPTS += tests/bench/test_builds.py

EXTRA_DIST += \
	tests/bench/builds.py \
	tests/bench/catchup.py \
	tests/bench/compare.py \
	tests/bench/failover.py \
	tests/bench/groups.py \
	tests/bench/idle_locks.py \
	tests/bench/import.py \
	tests/bench/instructions.py \
	tests/bench/moved.py \
	tests/bench/names.py \
	tests/bench/rig.py \
	tests/bench/threads.py \
	tests/bench/tls.py \
	tests/mutants/README.md \
	tests/unit/scenarios/README.md \
	tests/chaos/bitflip.py \
	tests/chaos/campaign_check.py \
	tests/chaos/campaign_clients.py \
	tests/chaos/campaign_faults.py \
	tests/chaos/campaign_kazoo.py \
	tests/chaos/campaign_proxied.py \
	tests/chaos/chaos.py \
	tests/chaos/checkers.py \
	tests/chaos/checkers_cases.py \
	tests/chaos/checkers_cases_session.py \
	tests/chaos/checkers_linear.py \
	tests/chaos/checkers_nodes.py \
	tests/chaos/checkers_order.py \
	tests/chaos/checkers_session.py \
	tests/chaos/checkers_watch.py \
	tests/chaos/cluster.py \
	tests/chaos/continuity/AppCurator.java \
	tests/chaos/continuity/README \
	tests/chaos/continuity/__init__.py \
	tests/chaos/continuity/app.c \
	tests/chaos/continuity/app.h \
	tests/chaos/continuity/app.py \
	tests/chaos/continuity/app_cli.py \
	tests/chaos/continuity/app_dropin.c \
	tests/chaos/continuity/app_kazoo.py \
	tests/chaos/continuity/app_libcorral.c \
	tests/chaos/continuity/applications.py \
	tests/chaos/continuity/cells.py \
	tests/chaos/continuity/events.py \
	tests/chaos/continuity/expected.txt \
	tests/chaos/continuity/producer.py \
	tests/chaos/continuity/sick.py \
	tests/chaos/continuity/trial.py \
	tests/chaos/continuity/verdict.py \
	tests/chaos/history.py \
	tests/chaos/history_model.py \
	tests/chaos/load.py \
	tests/chaos/member_faults.py \
	tests/chaos/nemesis.py \
	tests/chaos/netns.py \
	tests/chaos/porcupine/__init__.py \
	tests/chaos/porcupine/go.mod \
	tests/chaos/porcupine/go.sum \
	tests/chaos/porcupine/main.go \
	tests/chaos/powercut.py \
	tests/chaos/recipe_campaign.py \
	tests/chaos/recipes.py \
	tests/chaos/recipes_renewal.py \
	tests/chaos/recipes_check.py \
	tests/chaos/recipes_faults.py \
	tests/chaos/recipes_guard.py \
	tests/chaos/recipes_kazoo.py \
	tests/chaos/recipes_mixed.py \
	tests/chaos/recipes_proxy.py \
	tests/chaos/recipes_run.py \
	tests/chaos/history_faults.py \
	tests/chaos/recover.py \
	tests/chaos/slowlink.py \
	tests/chaos/store_mutants.py \
	tests/chaos/test_continuity.py \
	tests/chaos/test_continuity_check.py \
	tests/chaos/test_porcupine.py \
	tests/chaos/trees.py \
	tests/chaos/workload.py \
	tests/chaos/workload_actors.py \
	tests/chaos/workload_kazoo.py \
	tests/chaos/workload_loop.py \
	tests/mutants/mutant.py \
	tests/mutants/patches \
	tests/mutants/record.py \
	tests/sim/mutants.py \
	tests/lint/tidy.sh \
	tests/portable/test_platforms.py \
	tests/portable/toolchains.py \
	tests/support/poison.c \
	tests/support/shim.c \
	tests/support/shim_journal.h \
	tests/support/step.h
