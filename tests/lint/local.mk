dist_noinst_SCRIPTS = \
	tests/lint/circles.py \
	tests/lint/docs.sh \
	tests/lint/format.sh \
	tests/lint/headers.py \
	tests/lint/house.py \
	tests/lint/imports.py \
	tests/lint/javascript.sh \
	tests/lint/layers.sh \
	tests/lint/links.py \
	tests/lint/log_events.py \
	tests/lint/openapi.py \
	tests/lint/order.py \
	tests/lint/purity.sh \
	tests/lint/scripts.sh \
	tests/lint/size.sh \
	tests/lint/tables.sh \
	tests/lint/test_layers.sh
EXTRA_DIST += tests/lint/untyped.txt tests/lint/README \
	tests/lint/javascript/.npmrc \
	tests/lint/javascript/eslint.config.mjs \
	tests/lint/javascript/package-lock.json \
	tests/lint/javascript/package.json

# "make check" runs lint-basic, which needs only a shell. lint-sources also
# needs Python, and lint needs further developer tools.
lint: lint-sources
	$(srcdir)/tests/lint/scripts.sh $(srcdir) || test $$? = 77
	$(srcdir)/tests/lint/javascript.sh $(srcdir) || test $$? = 77
lint-basic:
	$(srcdir)/tests/lint/layers.sh $(srcdir)
	$(srcdir)/tests/lint/test_layers.sh $(srcdir)
	$(srcdir)/tests/lint/size.sh $(srcdir)
	$(srcdir)/tests/lint/tables.sh $(srcdir)
	$(srcdir)/tests/lint/docs.sh $(srcdir)
	$(srcdir)/tests/lint/purity.sh $(builddir)
lint-sources: lint-basic
	$(srcdir)/tests/lint/links.py $(srcdir)
	$(srcdir)/tests/lint/imports.py $(srcdir)
	$(srcdir)/tests/lint/log_events.py $(srcdir)
	$(srcdir)/tests/lint/openapi.py $(srcdir)
	$(srcdir)/tests/lint/headers.py $(srcdir)
	$(srcdir)/scripts/c_docs.py --check $(srcdir)
	$(srcdir)/scripts/server_docs.py --check $(srcdir)
	$(srcdir)/scripts/http_docs.py --check $(srcdir)
	$(srcdir)/tests/lint/order.py $(srcdir)
	$(srcdir)/tests/lint/circles.py $(srcdir) $(builddir)
	$(srcdir)/tests/mutants/record.py --check
CHECK_LINT = lint-basic
check-local: $(CHECK_LINT)
.PHONY: lint lint-basic lint-sources
