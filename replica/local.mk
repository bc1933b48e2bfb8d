if SERVER
noinst_LIBRARIES += replica/libreplica.a
endif
replica_libreplica_a_SOURCES = \
	replica/access.c \
	replica/activity.c replica/activity.h \
	replica/activity_report.c \
	replica/admission.c \
	replica/answers.c \
	replica/authenticate.c \
	replica/audit.c \
	replica/backup.c \
	replica/checkpoint.c \
	replica/client.c \
	replica/conn.c \
	replica/containers.c \
	replica/copy.c replica/copy.h \
	replica/counts.c replica/counts.h \
	replica/deliver.c \
	replica/digests.c \
	replica/effects.c \
	replica/prefetch.c \
	replica/expire.c \
	replica/feed.c \
	replica/fences.c replica/fences.h \
	replica/missed_events.c replica/missed_events.h \
	replica/find.c \
	replica/from_leader.c \
	replica/from_learners.c \
	replica/handshake.c \
	replica/history.c \
	replica/redactions.c \
	replica/identities.c \
	replica/inbox.c \
	replica/inspect.c replica/inspect.h \
	replica/members_record.c \
	replica/learner_queue.c \
	replica/linear.c \
	replica/conns.h \
	replica/jobs.h \
	replica/leader.h \
	replica/learner.h \
	replica/disk.h \
	replica/load.c \
	replica/local_sessions.c \
	replica/long_lists.c \
	replica/members.c \
	replica/members_change.c \
	replica/multi.c \
	replica/operators.c \
	replica/owner.c \
	replica/propose.c \
	replica/questions.c \
	replica/read.c \
	replica/read_job.c \
	replica/read_list.c \
	replica/read_page.c \
	replica/read_sessions.c \
	replica/read_usage.c \
	replica/samples.c replica/samples.h \
	replica/read_watches.c \
	replica/readonly.c \
	replica/replica.c replica/replica.h replica/replica_internal.h \
	replica/restore.c \
	replica/role.c \
	replica/route.c \
	replica/scheduler.c replica/scheduler.h \
	replica/slow.c \
	replica/status.c \
	replica/to_clients.c \
	replica/to_leader.c \
	replica/to_peers.c \
	replica/turns.c replica/turns.h \
	replica/wait.c \
	replica/write.c
EXTRA_DIST += replica/README
# The four libraries below do not know one another; what they share comes last.
replica_libs = replica/libreplica.a zab/libzab.a znode/libznode.a \
	session/libsession.a apache/libapache.a $(proto_libs) $(CRYPTO_LIBS)
