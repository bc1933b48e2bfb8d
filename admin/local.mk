program_libraries += admin/libadmin.a
admin_libadmin_a_SOURCES = \
	admin/config_file.c admin/config_file.h \
	admin/export_json.c admin/export_json.h \
	admin/fence_change.c admin/fence_change.h \
	admin/fence_list.c admin/fence_list.h \
	admin/find_conditions.c admin/find_conditions.h \
	admin/non_members.c admin/non_members.h \
	admin/recovery.c admin/recovery.h \
	admin/redact.c admin/redact.h \
	admin/find_results.c admin/find_results.h \
	admin/health/assess.c \
	admin/health/causes.c admin/health/causes.h \
	admin/health/discover.c admin/health/discover.h \
	admin/health/failover.c admin/health/failover.h \
	admin/health/findings.c admin/health/findings.h \
	admin/health/findings.def \
	admin/health/replacement.c admin/health/replacement.h \
	admin/health/rules.c admin/health/rules.h \
	admin/health/servers.h admin/health/servers_json.c \
	admin/health/state.c admin/health/state.h \
	admin/health/verdict.c admin/health/verdict.h \
	admin/history_json.c admin/history_json.h \
	admin/import/copy.c \
	admin/import/export_format.c admin/import/export_format.h \
	admin/import/import.c admin/import/import.h \
	admin/import/import_atomic.c \
	admin/import/import_batch.c \
	admin/import/import_fences.c \
	admin/import/import_internal.h \
	admin/import/import_memory.c \
	admin/import/import_nodes.c \
	admin/import/import_parents.c \
	admin/import/import_servers.c \
	admin/import/input.c admin/import/input.h \
	admin/import/long_strings.c admin/import/long_strings.h \
	admin/import/move.c admin/import/move.h \
	admin/import/parents.c admin/import/parents.h \
	admin/json.c admin/json.h \
	admin/line_reader.c admin/line_reader.h \
	admin/load_merge.c admin/load_merge.h \
	admin/recipe.c admin/recipe.h admin/recipe_json.c \
	admin/recipe_znodes.c admin/recipe_znodes.h \
	admin/requeue.c admin/requeue.h \
	admin/members.c admin/members.h \
	admin/pagers.c admin/pagers.h \
	admin/password.c admin/password.h \
	admin/path_text.c admin/path_text.h \
	admin/pipeline.c admin/pipeline.h \
	admin/plan_json.c admin/plan_json.h \
	admin/quota.c admin/quota.h \
	admin/reports.c admin/reports.h \
	admin/search.c admin/search.h \
	admin/security_options.c admin/security_options.h \
	admin/operator_link.c admin/operator_link.h \
	admin/task.c admin/task.h \
	admin/tls_probe.c admin/tls_probe.h \
	admin/tls_upgrade.c admin/tls_upgrade.h \
	admin/usage_sums.c admin/usage_sums.h \
	admin/server_client.c admin/server_client.h \
	admin/session_list.c admin/session_list.h
admin_libadmin_a_CFLAGS = $(AM_CFLAGS) $(EVENT_CFLAGS) \
	$(CJSON_CFLAGS)
admin_libs = admin/libadmin.a $(client_libs) $(proto_libs) \
	$(CJSON_LIBS)
EXTRA_DIST += admin/README admin/health/README admin/import/README
