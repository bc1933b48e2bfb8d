# Installs the systemd unit, the service user and an initial zoo.cfg, with the
# installation paths substituted. An existing zoo.cfg is never overwritten.
service_files = contrib/systemd/corral.service contrib/systemd/corral.conf contrib/systemd/zoo.cfg
EXTRA_DIST += $(service_files:=.in) contrib/systemd/README
CLEANFILES += $(service_files)
sysusersdir = $(prefix)/lib/sysusers.d
if SERVER
systemdsystemunit_DATA = contrib/systemd/corral.service
sysusers_DATA = contrib/systemd/corral.conf
noinst_DATA = contrib/systemd/zoo.cfg
dist_pkglibexec_SCRIPTS = contrib/systemd/corral-ports
endif

$(service_files): Makefile
	$(AM_V_GEN)$(MKDIR_P) contrib/systemd && $(SED) -e 's|@bindir[@]|$(bindir)|' \
		-e 's|@sysconfdir[@]|$(sysconfdir)|' \
		-e 's|@docdir[@]|$(docdir)|' \
		-e 's|@pkglibexecdir[@]|$(pkglibexecdir)|' $(srcdir)/$@.in >$@.tmp && \
		mv $@.tmp $@
contrib/systemd/corral.service: contrib/systemd/corral.service.in
contrib/systemd/corral.conf: contrib/systemd/corral.conf.in
contrib/systemd/zoo.cfg: contrib/systemd/zoo.cfg.in

zoo_cfg = $(DESTDIR)$(sysconfdir)/corral/zoo.cfg
if SERVER
install-data-hook:
	@test -f "$(zoo_cfg)" || { $(MKDIR_P) "$(DESTDIR)$(sysconfdir)/corral" && \
		$(INSTALL_DATA) contrib/systemd/zoo.cfg "$(zoo_cfg)"; }
# Remove zoo.cfg only if it is unmodified.
uninstall-hook:
	@if cmp -s contrib/systemd/zoo.cfg "$(zoo_cfg)"; then rm -f "$(zoo_cfg)"; fi
endif
