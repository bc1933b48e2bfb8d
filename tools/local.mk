include $(srcdir)/tools/bench/local.mk
include $(srcdir)/tools/corral/local.mk
include $(srcdir)/tools/dump/local.mk
EXTRA_DIST += tools/.clang-tidy tools/README
