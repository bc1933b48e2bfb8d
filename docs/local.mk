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
	docs/history.md \
	docs/http.md \
	docs/install.md \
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
