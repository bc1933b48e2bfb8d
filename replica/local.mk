if SERVER
program_libraries += replica/libreplica.a
endif
replica_libreplica_a_SOURCES = \
	replica/clients/authorize.c \
	replica/stats/activity.c replica/stats/activity.h \
	replica/stats/activity_report.c \
	replica/clients/admission.c \
	replica/clients/replies.c \
	replica/clients/authenticate.c \
	replica/clients/audit.c \
	replica/snapshot/backup.c \
	replica/snapshot/checkpoint.c \
	replica/snapshot/cleanup.c \
	replica/clients/dispatch.c \
	replica/clients/advice.c \
	replica/clients/drain.c replica/clients/drain.h \
	replica/clients/confirm.c replica/clients/confirm.h \
	replica/clients/conn.c \
	replica/clients/replay.c \
	replica/clients/resume.c replica/clients/resume.h \
	replica/write/replay_buffer.c replica/write/replay_buffer.h \
	replica/write/containers.c \
	replica/snapshot/builder.c replica/snapshot/builder.h \
	replica/stats/counts.c replica/stats/counts.h \
	replica/write/deliver.c replica/write/deliver.h \
	replica/ensemble/digests.c \
	replica/ensemble/own_digests.c \
	replica/ensemble/dispute.c \
	replica/effects.c \
	replica/wait.c replica/wait.h \
	replica/clients/prefetch.c \
	replica/clients/expire.c \
	replica/ensemble/observer_master.c \
	replica/tenants/fences.c replica/tenants/fences.h \
	replica/clients/missed_events.c replica/clients/missed_events.h \
	replica/read/find.c \
	replica/ensemble/from_leader.c \
	replica/ensemble/from_learners.c \
	replica/clients/handshake.c \
	replica/read/history_query.c \
	replica/write/redactions.c \
	replica/tenants/identities.c \
	replica/clients/inbox.c \
	replica/clients/lock_wait.c \
	replica/clients/keeper_mode.c \
	replica/costs.h \
	replica/inspect.c replica/inspect.h \
	replica/ensemble/members_record.c \
	replica/ensemble/learner_queue.c \
	replica/read/linearizable.c \
	replica/clients/conns.h \
	replica/read/jobs.h \
	replica/ensemble/leader.h \
	replica/ensemble/learner.h \
	replica/snapshot/disk.h \
	replica/snapshot/load.c \
	replica/clients/local_sessions.c \
	replica/read/long_lists.c \
	replica/ensemble/lineage.c \
	replica/ensemble/lost_txns.c \
	replica/ensemble/members.c \
	replica/ensemble/members_auto.c \
	replica/ensemble/members_change.c \
	replica/write/multi.c \
	replica/clients/operators.c \
	replica/clients/owner.c \
	replica/write/propose.c \
	replica/tenants/admin_budget.c \
	replica/read/read.c \
	replica/read/job.c \
	replica/read/list.c \
	replica/read/child_list.c \
	replica/read/multi_read.c \
	replica/read/page.c \
	replica/read/reply_memory.c \
	replica/stats/sessions.c \
	replica/stats/usage.c \
	replica/stats/samples.c replica/stats/samples.h \
	replica/read/watches.c \
	replica/read/readonly.c \
	replica/read/report.c replica/read/report.h \
	replica/replica.c replica/replica.h replica/replica_internal.h \
	replica/snapshot/part_queue.c replica/snapshot/part_queue.h \
	replica/snapshot/restore.c replica/snapshot/restore_apply.c \
	replica/ensemble/role.c \
	replica/ensemble/route.c \
	replica/scheduler.c replica/scheduler.h \
	replica/stats/slow.c \
	replica/ensemble/snapshot_check.c \
	replica/ensemble/status.c \
	replica/clients/to_clients.c \
	replica/ensemble/to_leader.c \
	replica/ensemble/to_peers.c \
	replica/tenants/fair_queue.c replica/tenants/fair_queue.h \
	replica/write/forwarded.c \
	replica/write/lost_replies.c \
	replica/write/resend.c replica/write/resend.h \
	replica/write/root_acl.c \
	replica/write/space.c replica/write/space.h \
	replica/write/txn_reply.c \
	replica/write/write.c
EXTRA_DIST += replica/README
# zab, znode, session and apache do not depend on one another. The libraries
# that they share are listed last.
replica_libs = replica/libreplica.a zab/libzab.a znode/libznode.a \
	session/libsession.a proto/apache/libapache.a $(proto_libs) $(CRYPTO_LIBS)
