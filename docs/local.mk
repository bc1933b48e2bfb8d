# All in one folder: its README.md is that of docs/.
dist_doc_DATA = \
	docs/README.md \
	docs/ARCHITECTURE.md \
	docs/backup.md \
	docs/bench.md \
	docs/client.md \
	docs/compat.md \
	docs/configuration.md \
	docs/container.md \
	docs/decisions.md \
	docs/differences.md \
	docs/disk-format.md \
	docs/drop-in.md \
	docs/ensembles.md \
	docs/glossary.md \
	docs/history.md \
	docs/http.md \
	docs/install.md \
	docs/kubernetes.md \
	docs/life-of-a-write.md \
	docs/locks.md \
	docs/members.md \
	docs/migrate.md \
	docs/operations.md \
	docs/peer-protocol.md \
	docs/recipes.md \
	docs/security.md \
	docs/size.svg \
	docs/tenants.md \
	docs/testing.md \
	docs/troubleshooting.md \
	docs/upgrading.md \
	docs/wire-protocol.md \
	docs/zab.md

# The files that the manual links to are installed next to it.
doc_companions = cd $(srcdir) && find contrib examples -type f ! -name local.mk \
	\( -path 'contrib/*' -o -name '*.c' \)
EXTRA_DIST += docs/installed-links.sed

install-data-local: install-dist_docDATA
	@for page in $(filter %.md,$(notdir $(dist_doc_DATA))); do \
		$(SED) -E -i -f $(srcdir)/docs/installed-links.sed \
			"$(DESTDIR)$(docdir)/$$page" || exit; \
	done
	@for file in $$($(doc_companions)); do \
		install="$(INSTALL_DATA)"; \
		test ! -x "$(srcdir)/$$file" || install="$(INSTALL_SCRIPT)"; \
		$(MKDIR_P) "$(DESTDIR)$(docdir)/$${file%/*}" && \
		$$install "$(srcdir)/$$file" "$(DESTDIR)$(docdir)/$$file" || exit; \
	done

uninstall-local:
	@for file in $$($(doc_companions)); do \
		rm -f "$(DESTDIR)$(docdir)/$$file"; \
	done
