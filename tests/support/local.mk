# Text and hashes of zab and its messages, for traces.
check_LIBRARIES += tests/support/libtext.a
tests_support_libtext_a_SOURCES = \
	tests/support/peer_text.c tests/support/peer_text.h \
	tests/support/zab_hash.c \
	tests/support/zab_text.c tests/support/zab_text.h
text_libs = tests/support/libtext.a

# The preload library of the power-cut tests.
tests/shim.so: tests/support/shim.c tests/support/shim_journal.h
	$(AM_V_CC)$(MKDIR_P) tests && $(CC) -std=c11 -D_GNU_SOURCE -O2 -Wall \
	-Wextra -shared -fPIC -o $@ $(srcdir)/tests/support/shim.c -ldl -lpthread
CLEANFILES += tests/shim.so

# The preload library that crashes a server while it applies a transaction.
tests/poison.so: tests/support/poison.c
	$(AM_V_CC)$(MKDIR_P) tests && $(CC) -std=c11 -D_GNU_SOURCE -O2 -Wall \
	-Wextra -shared -fPIC -o $@ $(srcdir)/tests/support/poison.c
CLEANFILES += tests/poison.so
