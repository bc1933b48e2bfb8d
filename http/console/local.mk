# The web console's files. Each is embedded in the program and served at /NAME.
console_files = \
	http/console/access.js \
	http/console/actions.js \
	http/console/api.js \
	http/console/chart.js \
	http/console/children.js \
	http/console/code.js \
	http/console/connections.js \
	http/console/copies.js \
	http/console/data.js \
	http/console/deleted_nodes.js \
	http/console/deletion.js \
	http/console/dialogs.js \
	http/console/difference.js \
	http/console/dom.js \
	http/console/ensemble.js \
	http/console/fences.js \
	http/console/health.js \
	http/console/history.js \
	http/console/icon.svg \
	http/console/index.html \
	http/console/json.js \
	http/console/live.js \
	http/console/load.js \
	http/console/login.js \
	http/console/main.js \
	http/console/menu.js \
	http/console/node.js \
	http/console/panel.js \
	http/console/paths.js \
	http/console/plans.js \
	http/console/quota.js \
	http/console/recipe.js \
	http/console/request.js \
	http/console/rows.js \
	http/console/saving.js \
	http/console/search.js \
	http/console/sessions.js \
	http/console/shown.js \
	http/console/sizes.js \
	http/console/style.css \
	http/console/text.js \
	http/console/timeline.js \
	http/console/tree.js \
	http/console/unsaved.js \
	http/console/updater.js \
	http/console/usage.js
EXTRA_DIST += $(console_files) http/console/embed.sh http/console/README
http/console_files.c: $(console_files) http/console/embed.sh
	@$(MKDIR_P) http
	$(AM_V_GEN)$(srcdir)/http/console/embed.sh $(srcdir) $(console_files) \
		>$@.part && mv $@.part $@
CLEANFILES += http/console_files.c
