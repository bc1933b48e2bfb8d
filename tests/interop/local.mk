EXTRA_DIST += tests/interop/test_smoke.py
EXTRA_DIST += tests/interop/test_service.py
EXTRA_DIST += tests/interop/test_systemd_protocols.py
EXTRA_DIST += tests/interop/test_zabbix.py
EXTRA_DIST += tests/interop/test_expensive.py tests/interop/expensive_requests.py
EXTRA_DIST += tests/interop/test_recovery.py
EXTRA_DIST += tests/packages/debian.py tests/packages/test_arm64.py \
	tests/packages/test_commands.py tests/packages/test_packages.py
EXTRA_DIST += tests/interop/test_exposure.py
EXTRA_DIST += tests/interop/test_http_consistency.py
EXTRA_DIST += tests/interop/test_corral_json.py
EXTRA_DIST += tests/interop/test_corral_safety.py
EXTRA_DIST += tests/interop/test_corral_sizes.py
EXTRA_DIST += tests/interop/test_foreign_files.py
EXTRA_DIST += tests/interop/test_import.py
EXTRA_DIST += tests/interop/test_lock_quota.py
EXTRA_DIST += tests/interop/test_status.py
EXTRA_DIST += tests/interop/test_quickstart.py

# What test_client_hostile.py runs.
check_PROGRAMS += tests/hostile-client
tests_hostile_client_SOURCES = tests/interop/hostile_client.c
tests_hostile_client_CFLAGS = $(corral_code_cflags) -Wall -Wextra \
	$(CORRAL_WERROR)
tests_hostile_client_LDADD = $(client_libs)
EXTRA_DIST += tests/interop/hostile_server.py \
	tests/interop/test_client_hostile.py

# What client-recipes is told to do.
EXTRA_DIST += tests/interop/proxy.py tests/interop/recipe_agent.py \
	tests/interop/recipe_servers.py \
	tests/interop/test_cache_feed.py \
	tests/interop/test_client_barriers.py \
	tests/interop/test_client_caches.py \
	tests/interop/test_client_counters.py \
	tests/interop/test_client_members.py \
	tests/interop/test_client_queues.py

# The HTTP API.
EXTRA_DIST += tests/interop/test_crowd.py
EXTRA_DIST += tests/interop/corral_web.py tests/interop/test_http.py \
	tests/interop/test_http_fields.py tests/interop/test_http_history.py \
	tests/interop/test_history_status.py

# Fences, for those who use them.
EXTRA_DIST += tests/interop/fenced.py tests/interop/test_fence_commands.py \
	tests/interop/test_console_fences.py tests/interop/test_fenced_clients.py \
	tests/interop/test_fenced_systems.py

# The console.
EXTRA_DIST += tests/interop/browser.py tests/interop/test_console.py \
	tests/interop/test_console_data.py tests/interop/test_console_edit.py \
	tests/interop/test_console_history.py \
	tests/interop/test_console_load.py tests/interop/test_console_nodes.py \
	tests/interop/web_proxy.py

# The command line.
EXTRA_DIST += tests/interop/corral_cli.py \
	tests/interop/test_backup.py \
	tests/interop/test_questions.py \
	tests/interop/test_sessions.py \
	tests/interop/test_tenants.py \
	tests/interop/test_corral.py \
	tests/interop/test_corral_copies.py \
	tests/interop/test_corral_find.py \
	tests/interop/test_corral_history.py \
	tests/interop/test_history_redaction.py \
	tests/interop/test_history_retention.py \
	tests/interop/test_history_troubles.py \
	tests/interop/test_corral_recipes.py \
	tests/interop/test_corral_shell.py \
	tests/interop/test_follow.py \
	tests/interop/guard_holder.py tests/interop/guard_support.py \
	tests/interop/test_history_rights.py \
	tests/interop/test_guard.py tests/interop/test_guard_access.py \
	tests/interop/test_guard_commands.py \
	tests/interop/test_guard_library.py \
	tests/interop/test_letters.py \
	tests/interop/test_top.py

# Many teams.
EXTRA_DIST += tests/interop/outsider_worlds.py tests/interop/test_outsider.py \
	tests/interop/test_usage.py

# Clients by TLS and SASL, with each driver.
check_PROGRAMS += tests/access-client tests/access-mt tests/access-st
access_cflags = $(corral_code_cflags) -Wall -Wextra $(CORRAL_WERROR) \
	$(EVENT_CFLAGS)
tests_access_client_SOURCES = tests/interop/access_client.c
tests_access_client_CFLAGS = $(access_cflags)
tests_access_client_LDADD = libcorral.la $(EVENT_LIBS)
tests_access_mt_SOURCES = tests/interop/access_dropin.c
tests_access_mt_CPPFLAGS = -I$(srcdir)/client-lib/compat -DTHREADED
tests_access_mt_CFLAGS = $(access_cflags)
tests_access_mt_LDADD = libzookeeper_mt.la -lpthread
tests_access_st_SOURCES = tests/interop/access_dropin.c
tests_access_st_CPPFLAGS = -I$(srcdir)/client-lib/compat
tests_access_st_CFLAGS = $(access_cflags)
tests_access_st_LDADD = libzookeeper_st.la
check_PROGRAMS += tests/guarded-client
tests_guarded_client_SOURCES = tests/interop/guarded_client.c
tests_guarded_client_CFLAGS = $(access_cflags)
tests_guarded_client_LDADD = libcorral.la
EXTRA_DIST += tests/interop/test_access.py
EXTRA_DIST += tests/interop/kerberos.py tests/interop/test_sasl.py

# Signals, terminals and job control of the commands that corral runs.
EXTRA_DIST += tests/interop/supervised.py tests/interop/supervised_worker.py \
	tests/interop/test_supervisor_signals.py \
	tests/interop/test_supervisor_terminal.py

# What corral guard promises, at full size.
EXTRA_DIST += tests/interop/test_killed_commands.py \
	tests/interop/test_living.py tests/interop/test_relay.py \
	tests/interop/test_state_file.py

# Moving in from a running ZooKeeper ensemble.
EXTRA_DIST += tests/interop/migration.py tests/interop/test_migrate.py
