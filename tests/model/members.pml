/* A model of the rules for membership changes and for servers that join an
 * ensemble, have lost their disk or start from an older copy of it
 * (docs/internals/zab.md#members and #the-restart-wait). A leader can commit
 * without its own disk (#running-ahead-of-the-disk). The README explains why
 * each step can be atomic. check.py sets the parameters. */

/* ---- Parameters. A list is a bitmask of server IDs, which start at 0.
 *
 * MACHINES        The number of machines, at most 5.
 * FOUNDERS        The list in the zoo.cfg of the initial voters. All other
 *                 machines start without data and have joinEnsemble set.
 * JOIN_LIST       The list in the zoo.cfg of those other machines.
 * SHARED_ID       The server ID of the last machine. If another machine has
 *                 this ID too, the last machine is its replacement.
 * FIRST, SECOND   The lists that the first and the second change request, or 0
 *                 to try every list.
 * MIN_VOTERS      The size of the shortest list to try.
 * RECORDED        1 if the initial log has a record with the voters' data IDs.
 * BARE_RECORD     1 if the initial log has a record without data IDs.
 * DATA_IDS        1 if changes record the data IDs of learners.
 * SAME_DISK       1 to let an emptied machine keep its disk number, and to
 *                 forget which machine it was once it has data again. This
 *                 merges equivalent states if no record has a data ID.
 * INTERRUPTS      1 if a synchronization can stop before NEW_LEADER.
 * EARLY_PROMISE   1 to include empty_disk_after_promise().
 * CHANGES         The maximum number of JOINT records.
 * WRITES          1 if a leader can propose one ordinary write.
 * EPOCHS          The highest epoch.
 * WIPES           1 if the disk of any one machine can be emptied.
 * REVERTS         1 if the disk of any one machine can revert to an older copy.
 *                 This requires that WIPES is 0 and no server ID is shared.
 * CHECK_EPOCHS    0 to skip epoch_has_one_leader, which would otherwise end a
 *                 search before it has shown the loss of a transaction.
 * WITHOUT         The rule to remove, or 0. */

#define OwnLog 1
#define JointQuorum 2
#define OneRecordAtATime 3
#define Carried 4
#define NotAlone 5
#define Leaver 6
#define Recovering 7
#define BlankWaits 8
#define BlankObserverWaits 9
#define ConfirmPromises 10
#define NewerHistory 11
#define OwnData 12
#define Joining 13
#define Founders 14
#define KeepCommitted 15
#define RecordFirst 16
#define RestartWaits 20
#define JoinWaits 21
#define Witnesses 22
#define CountStored 23
#define RunningWitnesses 24
#define RULE(name) (WITHOUT != name)

/* ---- State */

/* The values of `emptied` that are not a machine. */
#define FORGOTTEN 6
#define NOBODY 7
/* The initial entry, the proposals, and a repeated FINAL in each new epoch. */
#define ENTRIES (1 + 2 * CHANGES + WRITES + EPOCHS - 1)

/* The kinds of entries. */
#define WRITE 0
#define JOINT 1
#define FINAL 2

/* A transaction. All logs together form a tree of entries, so a log is
 * identified by its last entry. Entry 0 is the committed initial history. */
typedef Entry {
    unsigned epoch : 3;
    unsigned parent : 4;
    unsigned kind : 2;
    /* The lists of the last membership record up to this entry, as sets of
     * disks. A voter without a data ID has all disks with its server ID in the
     * set. An empty set means that there is no such list. */
    unsigned old_list : 10;
    unsigned new_list : 10;
    unsigned history : 16; /* This entry and its ancestors. */
    unsigned acks : 10;    /* The disks whose ACK its leader has received. */
};

/* The phases. A server that does not lead is a LEARNER of any leader. */
#define LEARNER 0
#define DISCOVERY 1
#define SYNC 2
#define LEADING 3

typedef Machine {
    unsigned accepted : 3;
    unsigned current : 3;
    unsigned last : 4;
    unsigned withdrew : 1; /* zab->withdrawn is set. */
    unsigned phase : 2;
    /* The remaining fields are 0 on a learner. */
    unsigned record : 4;    /* The entry whose lists define a quorum. */
    unsigned committed : 4; /* The last entry that this leader committed. */
    unsigned ahead : 1;     /* Its disk may lack that entry. */
    unsigned replies : 10;  /* ACK_EPOCH or ACK_NEW_LEADER, by phase. */
    unsigned pongs : 10;    /* Its followers since the disk was emptied. */
};

Entry entry[ENTRIES];
Machine machine[5];
byte entries = 1, changes, writes;
byte emptied = NOBODY;
#if REVERTS
/* The machine whose disk was copied, and the copy. */
byte copied = NOBODY, copy_accepted, copy_current, copy_last;
/* The machine that has restarted from the copy and has not synchronized since,
 * and the witnesses in the last VOTE before its restart. */
byte restarted = NOBODY, witnesses;
#define IS_RESTARTED(m) ((m) == restarted)
#else
#define IS_RESTARTED(m) false
#endif
/* These variables record the past for the properties. No server reads them. */
byte top_epoch = 1, commit_epoch = 1, commit_point;

/* The choices within one step. They are 0 between steps. */
byte peer, target;
short supporters, promisers;

/* Temporary variables, which never carry a value out of a d_step. */
hidden byte i, j, k, n, basis, limit;
hidden short set, list, old_set, new_set, pick;
/* The number of different server IDs in each set of disks. It is constant. */
hidden byte id_count[1024];

/* ---- Disks and quorums. A disk stands for a data ID. Machine m starts with
 * disk m, and has disk m + 5 after it has been emptied. */

#define BIT(x) (1 << (x))
#define ID(m) ((m) == MACHINES - 1 -> SHARED_ID : (m))
#define DISK(m) BIT((m) + (!SAME_DISK && (m) == emptied -> 5 : 0))
#define LAST_MACHINE_IF(condition) ((condition) -> BIT(MACHINES - 1) : 0)
#define DISKS_OF(ids) (33 * ((ids) | LAST_MACHINE_IF((ids) & BIT(SHARED_ID))))
#define SAME_ID(m) DISKS_OF(BIT(ID(m)))

#define IS_FOUNDER(m) ((FOUNDERS & BIT(m)) != 0)
#define CONFIGURED(m) DISKS_OF((IS_FOUNDER(m) -> FOUNDERS : JOIN_LIST))
#define HAS_RECORD(e) (entry[e].new_list != 0)
#define NEW_LIST(m, e) (HAS_RECORD(e) -> entry[e].new_list : CONFIGURED(m))
#define CONTAINS(log, e) ((entry[log].history & BIT(e)) != 0)

/* zab_is_recovering() */
#define IS_BLANK(m) (machine[m].current == 0)
/* members_is_joining() */
#define IS_JOINING(m) (!IS_FOUNDER(m) && !HAS_RECORD(machine[m].last))
#define FOLLOWS(m, l) \
    (machine[m].current == machine[l].accepted && \
     machine[m].accepted == machine[l].accepted && !IS_RESTARTED(m))
/* The field `voter`, as rebuild_member_table() sets it on leader l. */
#define IS_VOTER(m, l) \
    (((entry[machine[l].record].old_list | NEW_LIST(l, machine[l].record)) & \
      DISK(m)) != 0)

/* Loads the lists by which machine m counts if entry e is its last record. */
inline load_lists(m, e)
{
    /* JointQuorum: quorum_reached(). */
    old_set = (RULE(JointQuorum) -> entry[e].old_list : 0);
    new_set = NEW_LIST(m, e)
}

/* is_quorum_of_list(). Leaver: it ignores a leader that is not in the list. */
#define MAJORITY(m, l, s) \
    (2 * (id_count[(l) & (s)] + (!RULE(Leaver) && ((l) & DISK(m)) == 0)) > \
     id_count[l])
/* quorum_reached() on machine m, for the loaded lists and the disks in s. */
#define IS_QUORUM(m, s) \
    (MAJORITY(m, new_set, s) && (old_set == 0 || MAJORITY(m, old_set, s)))
/* The same, for m's own disk plus the disks in s. */
#define QUORUM(m, s) IS_QUORUM(m, (s) | DISK(m))

/* ---- The restart wait, which never expires in the model. Other servers may
 * restart too, but that only prevents steps. */

#if REVERTS
#define DISKS_IF(condition, l) \
    (condition(0, l) | condition(1, l) << 1 | condition(2, l) << 2 | \
     condition(3, l) << 3 | condition(4, l) << 4)
#define HAS_NO_DATA(m, unused) IS_BLANK(m)
#define IS_MAJORITY(list, ids) \
    (2 * id_count[(list) & DISKS_OF(ids)] > id_count[list])
#define ABSENT(s) (31 & ~(s) & ~DISKS_IF(HAS_NO_DATA, 0))
/* list_depends_on(), for the supporters s. */
#define DEPENDS(list, s) \
    (((list) & (s) & BIT(restarted)) && !IS_MAJORITY(list, BIT(restarted)) && \
     IS_MAJORITY(list, ABSENT(s) | BIT(restarted)))
/* accounted_voters() */
#define IS_WITNESSED(s) (witnesses != 0 && (witnesses & ~(s)) == 0)
/* must_wait() */
#define WAITS(old, new, s) \
    (restarted < MACHINES && (DEPENDS(old, s) || DEPENDS(new, s)) && \
     !IS_WITNESSED(s))
/* RestartWaits: restart_wait_delays_discovery(), for the loaded lists. */
#define ELECTS(l, s) \
    (QUORUM(l, s) && \
     !(RULE(RestartWaits) && WAITS(old_set, new_set, (s) | DISK(l))))

#define MAY_FOLLOW(m, l) (machine[m].accepted <= machine[l].accepted)
#define UNTRUSTED(l) (ABSENT(DISKS_IF(MAY_FOLLOW, l)) | BIT(restarted))
/* JoinWaits: restart_wait_on_late_learner() and sync_needs_ping_round() on
 * leader l. Machine m's own check, restart_wait_delays_join(), is omitted
 * because the flag enforces_wait can disable that check. */
#define JOIN_WAITS(m, l) \
    (RULE(JoinWaits) && IS_RESTARTED(m) && \
     (!IS_VOTER(m, l) || \
      WAITS(entry[machine[l].record].old_list, NEW_LIST(l, machine[l].record), \
            DISKS_IF(MAY_FOLLOW, l))) && \
     (IS_MAJORITY(entry[machine[l].record].old_list, UNTRUSTED(l)) || \
      IS_MAJORITY(NEW_LIST(l, machine[l].record), UNTRUSTED(l))))

/* restart_wait_update(). Machine m has the history of a leader. */
inline end_restart(m)
{
    if
    :: IS_RESTARTED(m) -> restarted = FORGOTTEN; witnesses = 0
    :: else
    fi
}

/* RunningWitnesses: trusted_among() excludes a witness that has restarted. */
inline restart_witness(m)
{
    witnesses = (RULE(RunningWitnesses) && (witnesses & DISK(m)) -> 0 :
                 witnesses)
}
#else
#define ELECTS(l, s) QUORUM(l, s)
#define JOIN_WAITS(m, l) false
#define end_restart(m) skip
#define restart_witness(m) skip
#endif

/* ---- Properties */

hidden byte committed_transactions_survive, epoch_has_one_leader;
hidden byte no_second_ensemble;

#define REQUIRE(property, condition) property = (condition); assert(property)

/* Reports that the search has reached a situation, once for each name. */
#define GOAL(name, condition) \
    if \
    :: condition -> \
        c_code { static int seen; if (!seen++) puts("reached " #name); } \
    :: else \
    fi

/* Records that leader l has committed its log up to entry e. */
inline commit(l, e)
{
    machine[l].committed = e;
    if
    :: machine[l].accepted >= commit_epoch ->
        REQUIRE(committed_transactions_survive, CONTAINS(e, commit_point));
        commit_point = e;
        commit_epoch = machine[l].accepted
    :: else ->
        /* A later leader is already established. */
        REQUIRE(committed_transactions_survive, CONTAINS(commit_point, e))
    fi
}

/* ---- Election and discovery */

/* Rule Recovering is zab_may_vote(), and rule Joining is in
 * rebuild_member_table(). The code also requires an active record to list the
 * candidate, which the model does not. */
#define MAY_LEAD(m) (!IS_BLANK(m) && !(RULE(Joining) && IS_JOINING(m)))

#define ZXID(e) (16 * entry[e].epoch + (e))
/* members_effective_last_zxid() */
#define EFFECTIVE_ZXID(m) \
    (machine[m].withdrew -> 16 * machine[m].current + 15 : \
     ZXID(machine[m].last))
/* NewerHistory: learner_history_is_newer() */
#define IS_NEWER(m, l) \
    (machine[m].current > machine[l].current || \
     (machine[m].current == machine[l].current && \
      ZXID(machine[m].last) > EFFECTIVE_ZXID(l)))
/* on_new_epoch() and discovery_on_ack_epoch(). By WhoIsAsked, the learner's own
 * member list does not matter. */
#define MAY_PROMISE(m, l) \
    (ID(m) != ID(l) && !(RULE(Recovering) && IS_BLANK(m)) && \
     !(RULE(NewerHistory) && IS_NEWER(m, l)))

/* Sets `basis` to the entry whose lists candidate l uses, and loads them. */
inline load_candidate_lists(l)
{
    /* OwnLog: members_append() and members_truncate(). */
    basis = machine[l].last;
#if !RULE(OwnLog)
    /* The candidate ignores its last entry, which may be uncommitted. */
    basis = entry[basis].parent;
#elif !RULE(Carried)
    /* Carried: members_init() and members_replace(). Without it, the records
     * are lost when the committed log is purged. */
    basis = (CONTAINS(commit_point, basis) -> 0 : basis);
#elif !RULE(NotAlone)
    /* NotAlone: members_has_single_voter() uses the log and not zoo.cfg. */
    basis = (CONFIGURED(l) == SAME_ID(l) -> 0 : basis);
#endif
    /* Removing one of these rules must not also bypass the rule Joining. */
    basis = (IS_FOUNDER(l) || HAS_RECORD(basis) -> basis : machine[l].last);
    load_lists(l, basis)
}

/* Sets `set` to the disks that would promise the epoch to candidate l. */
inline find_supporters(l, new_epoch)
{
    set = 0;
    for (k : 0 .. MACHINES - 1) {
        /* is_first_promise() */
        set = set | (machine[k].accepted < new_epoch && MAY_PROMISE(k, l) ->
                     DISK(k) : 0)
    }
}

/* Requires a condition if the disks in `set` can elect candidate l. */
#define IF_ELECTED(l, property, condition) \
    if \
    :: ELECTS(l, set) && !(condition) -> \
        printf("%d can be elected by the disks %x\n", l, set); \
        REQUIRE(property, false) \
    :: else \
    fi

/* Checks every election that could complete in this state, even if it would
 * exceed EPOCHS. */
inline check_possible_elections()
{
    for (i : 0 .. MACHINES - 1) {
        if
        :: MAY_LEAD(i) && machine[i].phase != DISCOVERY &&
           (machine[i].accepted < top_epoch ||
            !CONTAINS(machine[i].last, commit_point)) ->
            load_candidate_lists(i);
            find_supporters(i, top_epoch + 1);
            IF_ELECTED(i, committed_transactions_survive,
                       CONTAINS(machine[i].last, commit_point));
            find_supporters(i, top_epoch);
            IF_ELECTED(i, epoch_has_one_leader,
                       !CHECK_EPOCHS || machine[i].accepted >= top_epoch)
        :: machine[i].phase == DISCOVERY ->
            /* ConfirmPromises: ping_to_confirm_promises(). The machine that
             * promised has been emptied, so it sends no PONG. */
            load_candidate_lists(i);
            find_supporters(i, machine[i].accepted);
            set = set | (RULE(ConfirmPromises) -> 0 : machine[i].replies);
            IF_ELECTED(i, committed_transactions_survive,
                       CONTAINS(machine[i].last, commit_point))
        :: else
        fi
    }
}

/* leader_end(), or a crash that loses nothing from the log. */
inline stop_leading(m)
{
    if
    :: machine[m].phase == LEADING ->
        for (n : 1 .. entries - 1) {
            entry[n].acks =
                (entry[n].epoch == machine[m].accepted -> 0 : entry[n].acks)
        }
    :: else
    fi;
    machine[m].phase = LEARNER;
    machine[m].record = 0;
    machine[m].committed = 0;
    machine[m].ahead = 0;
    machine[m].replies = 0;
    machine[m].pongs = 0
}

/* Advances `promisers` to the next subset of `supporters` that is a minimal
 * quorum together with candidate l. Sets it to -1 if there is none. */
inline next_minimal_quorum(l)
{
    load_candidate_lists(l);
    do
    :: promisers == supporters -> promisers = -1; break
    :: else ->
        promisers =
            (promisers < 0 -> 0 : (promisers - supporters) & supporters);
        j = ELECTS(l, promisers);
        for (k : 0 .. MACHINES - 1) {
            j = j && !((promisers & DISK(k)) && ELECTS(l, promisers & ~DISK(k)))
        }
        if
        :: j -> break
        :: else
        fi
    od;
    skip
}

/* Everything from choose_epoch() to end_discovery(). */
inline discover(l)
{
    load_candidate_lists(l);
    top_epoch++;
    printf("%d is elected in epoch %d by the disks %x\n", l, top_epoch,
           promisers);
    for (k : 0 .. MACHINES - 1) {
        if
        :: k == l || (promisers & DISK(k)) ->
            stop_leading(k);
            machine[k].accepted = top_epoch
        :: else
        fi
    }
#if REVERTS
    GOAL(reverted_server_promises, promisers & BIT(restarted));
    GOAL(witnesses_end_wait,
         restarted < MACHINES && DEPENDS(new_set, promisers | DISK(l)));
#endif
    end_restart(l);
    machine[l].phase = SYNC;
    machine[l].record = basis;
    machine[l].withdrew = 0
}

/* ---- Synchronization and broadcast */

/* leader_establish() */
inline try_to_establish(l)
{
    load_lists(l, machine[l].record);
    if
    :: machine[l].phase == SYNC && FOLLOWS(l, l) &&
       QUORUM(l, machine[l].replies) ->
        printf("%d is established\n", l);
        machine[l].phase = LEADING;
        machine[l].replies = 0;
        commit(l, machine[l].last);
        GOAL(emptied_server_leads, l == emptied);
        GOAL(joined_server_leads, !IS_FOUNDER(l));
        GOAL(replacement_leads, l != ID(l))
    :: else
    fi
}

/* last_sendable_zxid() */
#define SENDABLE(m, l) \
    (IS_VOTER(m, l) -> machine[l].last : machine[l].committed)
/* on_new_epoch() rejects an epoch below the accepted epoch. The leader sends
 * nothing to an observer before it is established. */
#define MAY_CONNECT(m, l) \
    (ID(m) != ID(l) && machine[l].phase >= SYNC && \
     machine[m].accepted <= machine[l].accepted && \
     (machine[l].phase == LEADING || IS_VOTER(m, l)))

/* BlankWaits: sync_needs_ping_round() and may_send_new_leader(). */
#define MUST_WAIT(m, l) \
    (IS_BLANK(m) && RULE(BlankWaits) && \
     (RULE(BlankObserverWaits) || IS_VOTER(m, l)))
/* ping_round_is_complete() */
#define LIST_ANSWERED(l, s) MAJORITY(l, s, machine[l].pongs | DISK(l))
#define ROUND_IS_COMPLETE(l) \
    (LIST_ANSWERED(l, NEW_LIST(l, machine[l].record)) && \
     (entry[machine[l].record].old_list == 0 || \
      LIST_ANSWERED(l, entry[machine[l].record].old_list)))
/* A machine that never had data may have connected at any earlier time, so the
 * model assumes that its round is complete. */
#define IS_CONFIRMED(m, l) \
    (MAY_CONNECT(m, l) && !FOLLOWS(m, l) && !JOIN_WAITS(m, l) && \
     (!MUST_WAIT(m, l) || \
      (machine[l].phase == LEADING && (m != emptied || ROUND_IS_COMPLETE(l)))))

#define LACKS_DATA_ID(m, s) (((s) & SAME_ID(m) & ~DISK(m)) != 0)
/* RecordFirst: needs_record() */
#define NEEDS_RECORD(m, l) \
    (RULE(RecordFirst) && RULE(OwnData) && DATA_IDS && IS_BLANK(m) && \
     (LACKS_DATA_ID(m, entry[machine[l].record].old_list) || \
      LACKS_DATA_ID(m, NEW_LIST(l, machine[l].record))))
#define MAY_SYNCHRONIZE(m, l) (IS_CONFIRMED(m, l) && !NEEDS_RECORD(m, l))

#define MAY_RECEIVE(m, l) \
    (MAY_CONNECT(m, l) && (FOLLOWS(m, l) || (INTERRUPTS && !IS_BLANK(m))) && \
     !(CONTAINS(machine[m].last, SENDABLE(m, l)) && \
       CONTAINS(machine[l].last, machine[m].last)))

/* last_common_zxid() and on_trunc() */
inline truncate_to_common(m, l)
{
    stop_leading(m);
    machine[m].accepted = machine[l].accepted;
    machine[m].withdrew = 0; /* enter_syncing_phase() */
    do
    :: !CONTAINS(machine[l].last, machine[m].last) ->
        machine[m].last = entry[machine[m].last].parent
    :: else -> break
    od;
    skip
}

/* leader_on_ack() and sync_on_ack_new_leader() */
inline acknowledge(m, l)
{
    /* sync_reset_learner() discards the ACKs of any other disk with this server
     * ID when the learner connects. */
    set = SAME_ID(m);
    for (n : machine[l].committed + 1 .. entries - 1) {
        if
        :: entry[n].epoch == machine[l].accepted ->
            entry[n].acks = (entry[n].acks & ~set) |
                            (CONTAINS(machine[m].last, n) -> DISK(m) : 0)
        :: else
        fi
    }
    if
    :: machine[l].phase == SYNC ->
        machine[l].replies = (machine[l].replies & ~set) | DISK(m)
    :: else
    fi
}

/* Everything from sync_start() to sync_on_ack_new_leader(). */
inline synchronize(m, l)
{
    truncate_to_common(m, l);
    limit = SENDABLE(m, l);
    machine[m].last = (machine[m].last > limit -> machine[m].last : limit);
    machine[m].current = machine[l].accepted;
    printf("%d synchronizes with %d up to entry %d\n", m, l, machine[m].last);
    GOAL(reverted_server_synchronizes, IS_RESTARTED(m));
    end_restart(m);
    acknowledge(m, l);
    if
    :: emptied < MACHINES && IS_BLANK(emptied) ->
        machine[l].pongs = machine[l].pongs | DISK(m)
    :: else ->
        for (k : 0 .. MACHINES - 1) {
            machine[k].pongs = 0
        }
        emptied = (SAME_DISK && m == emptied -> FORGOTTEN : emptied)
    fi;
    try_to_establish(l)
}

/* Applies the TRUNC, or else stores one entry (follower_on_propose()). */
inline receive(m, l)
{
    j = machine[m].last;
    truncate_to_common(m, l);
    if
    :: j == machine[m].last ->
        limit = SENDABLE(m, l);
        do
        :: entry[limit].parent != j -> limit = entry[limit].parent
        :: else -> break
        od;
        machine[m].last = limit
    :: else
    fi;
    printf("%d has the log of %d up to entry %d\n", m, l, machine[m].last);
    if
    :: FOLLOWS(m, l) -> acknowledge(m, l)
    :: else
    fi
}

/* Sets `limit` to the first entry that leader l has not committed. */
inline find_first_uncommitted(l)
{
    limit = machine[l].last;
    do
    :: entry[limit].parent != machine[l].committed ->
        limit = entry[limit].parent
    :: else -> break
    od;
    skip
}

/* zab_may_run_ahead(): no membership record is undelivered. A log has at most
 * one write, so the leader is never ahead by more than one entry. */
#define MAY_RUN_AHEAD(l, e) (entry[e].kind == WRITE && (e) == machine[l].last)

/* advance_commit_point(). CountStored: the leader stores its log up to the
 * entry if the quorum needs the leader's disk. */
inline try_to_commit(l)
{
    find_first_uncommitted(l);
    load_lists(l, machine[l].record);
    if
    :: QUORUM(l, entry[limit].acks) ->
        machine[l].ahead =
            MAY_RUN_AHEAD(l, limit) &&
            (!RULE(CountStored) || IS_QUORUM(l, entry[limit].acks));
        printf("%d commits entry %d, and is ahead of its disk by %d\n", l, limit,
               machine[l].ahead);
        GOAL(leader_commits_without_its_disk, machine[l].ahead);
        GOAL(commit_needs_ack_of_emptied_disk,
             emptied < MACHINES && IS_BLANK(emptied) &&
             !QUORUM(l, entry[limit].acks & ~BIT(emptied)));
        GOAL(deposed_leader_commits, machine[l].accepted < top_epoch);
        entry[limit].acks = 0;
        commit(l, limit);
        j = 0;
        for (n : 1 .. entries - 1) {
            j = j + (entry[n].kind == FINAL && CONTAINS(limit, n))
        }
        GOAL(all_changes_commit, j == CHANGES);
        GOAL(emptied_server_completes_changes,
             j == CHANGES && entry[limit].kind == FINAL && l == emptied);
        GOAL(next_leader_completes_change,
             entry[limit].kind == FINAL &&
             entry[entry[limit].parent].epoch < entry[limit].epoch)
    :: else
    fi
}

/* leader_on_propose() */
inline propose(l, entry_kind, old_disks, new_disks)
{
    entry[entries].epoch = machine[l].accepted;
    entry[entries].parent = machine[l].last;
    entry[entries].kind = entry_kind;
    entry[entries].old_list = old_disks;
    entry[entries].new_list = new_disks;
    entry[entries].history = entry[machine[l].last].history | BIT(entries);
    printf("%d proposes entry %d of kind %d with the lists %x and %x\n", l,
           entries, entry_kind, entry[entries].old_list,
           entry[entries].new_list);
    machine[l].last = entries;
    machine[l].record = entries; /* propose_membership_record() */
    entries++
}

/* ---- Membership changes */

#define LAST(l) entry[machine[l].last]
/* OneRecordAtATime: zab_can_change_members() and zab_must_finalize_members()
 * require that the last record has been delivered. */
#define MAY_PROPOSE_RECORD(l) \
    (machine[l].phase == LEADING && \
     (!RULE(OneRecordAtATime) || machine[l].committed == machine[l].last || \
      (LAST(l).kind == WRITE && LAST(l).parent == machine[l].committed)))

/* members_begin_change(), for the server IDs in `target`. */
inline begin_change(l)
{
    list = 0;
    old_set = NEW_LIST(l, machine[l].last);
    for (j : 0 .. MACHINES - 1) {
        if
        :: target & BIT(j) ->
            /* OwnData: choose_data_id() chooses the disk, and
             * data_id_matches() excludes all others. */
            set = old_set & SAME_ID(j);
            pick = (set != 0 -> set : SAME_ID(j));
            for (k : 0 .. MACHINES - 1) {
                pick = (RULE(OwnData) && DATA_IDS && ID(k) == j &&
                        FOLLOWS(k, l) && DISK(k) != set -> DISK(k) : pick)
            }
            list = list | pick
        :: else
        fi
    }
    changes++;
    propose(l, JOINT, old_set, list)
}

#define MAY_BEGIN_CHANGE(l) \
    (MAY_PROPOSE_RECORD(l) && LAST(l).old_list == 0 && changes < CHANGES)
/* sync_awaits_record() and members_tick() */
#define MAY_BE_RECORDED(m, l) \
    (NEEDS_RECORD(m, l) && IS_CONFIRMED(m, l) && MAY_BEGIN_CHANGE(l))

/* plan_change(), for the waiting machine m. */
inline record_data_id(m, l)
{
    old_set = NEW_LIST(l, machine[l].last);
    list = (old_set & ~SAME_ID(m)) | DISK(m);
    changes++;
    GOAL(waiting_voter_is_recorded, list != old_set);
    propose(l, JOINT, old_set, list)
}

/* Steps down and removes the entry `target` and all later entries. If that
 * entry is a JOINT record, this is TakenBack (withdraw_membership_change()).
 * Otherwise, the leader crashes before it has stored what it has sent, or even
 * what it has committed. A crash that loses a JOINT record needs no case of its
 * own, because `withdrew` only adds supporters. */
inline step_down_and_truncate(l)
{
    printf("%d steps down and loses entry %d\n", l, target);
    machine[l].last = entry[target].parent;
    machine[l].withdrew = entry[target].kind == JOINT;
    GOAL(stored_change_is_withdrawn, machine[l].withdrew && entry[target].acks);
    if
    :: machine[l].ahead && target == machine[l].committed ->
        GOAL(leader_loses_committed_entry, true);
        restart_witness(l)
    :: else
    fi;
    stop_leading(l)
}

/* KeepCommitted: withdraw_membership_change() keeps a committed JOINT. */
#define MAY_TRUNCATE(l, e) \
    (entry[e].epoch == machine[l].accepted && \
     (e > machine[l].committed || \
      (e == machine[l].committed && machine[l].ahead) || \
      (!RULE(KeepCommitted) && entry[e].kind == JOINT && e == machine[l].last)))

/* ---- Losing a disk */

/* is_first_election(), for an empty server whose configuration has the list s.
 * Founders: a configuration that came from a record prevents the election. */
#define MAY_FOUND(s, of_record) \
    (id_count[(s) & set] == id_count[s] && !(RULE(Founders) && (of_record)))

inline empty_disk(m)
{
    printf("%d loses its disk\n", m);
    limit = machine[m].last;
    stop_leading(m);
    machine[m].accepted = 0;
    machine[m].current = 0;
    machine[m].last = 0;
    machine[m].withdrew = 0;
    emptied = m;
    set = 0;
    for (k : 0 .. MACHINES - 1) {
        set = set | (IS_BLANK(k) -> DISK(k) : 0);
        for (j : 0 .. MACHINES - 1) {
            machine[k].pongs = machine[k].pongs |
                (machine[k].phase >= SYNC && j != k && FOLLOWS(j, k) ->
                 DISK(j) : 0)
        }
    }
    /* The server restarts with its original configuration, or with the members
     * that it saved from a FINAL record. No more servers are empty later. */
    REQUIRE(no_second_ensemble,
            !(IS_FOUNDER(m) && MAY_FOUND(CONFIGURED(m), false)) &&
            !(entry[limit].kind == FINAL && (entry[limit].new_list & DISK(m)) &&
              MAY_FOUND(entry[limit].new_list, true)))
}

/* Machine m promises a new epoch to candidate l, and is emptied while l is
 * still in discovery. check_possible_elections() completes that discovery. */
inline empty_disk_after_promise(m, l)
{
    printf("%d promises epoch %d to %d\n", m, top_epoch + 1, l);
    stop_leading(l);
    machine[l].phase = DISCOVERY;
    machine[l].accepted = top_epoch + 1;
    machine[l].replies = DISK(m);
    empty_disk(m)
}

#define MAY_PROMISE_EARLY(m, l) \
    (l < MACHINES && MAY_LEAD(l) && MAY_PROMISE(m, l))

/* ---- Reverting to an older copy of a disk */

#if REVERTS
inline copy_disk(m)
{
    printf("%d has its disk copied\n", m);
    copied = m;
    copy_accepted = machine[m].accepted;
    copy_current = machine[m].current;
    copy_last = machine[m].last
}

#define HOLDS_COMMITS(m, l) \
    (FOLLOWS(m, l) && CONTAINS(machine[m].last, machine[l].committed))
#define IS_LEADER_OF(l, m) (machine[l].phase == LEADING && FOLLOWS(m, l))

/* Restarts machine m from the copy, with the same data ID. The servers in
 * `target` are those that it could reach. Witnesses: update_witnesses() names
 * only them if connected_voters_hold_commits(). */
inline revert_disk(m)
{
    load_lists(m, machine[m].record);
    if
    :: machine[m].phase == LEADING ->
        j = QUORUM(m, target &
                      (RULE(Witnesses) -> DISKS_IF(HOLDS_COMMITS, m) : 31))
    :: else -> j = (target & DISKS_IF(IS_LEADER_OF, m)) != 0
    fi;
    witnesses = (j -> target & ~DISK(m) : 0);
    printf("%d reverts to the copy, with the witnesses %x\n", m, witnesses);
    GOAL(committed_entry_is_reverted,
         CONTAINS(machine[m].last, commit_point) &&
         !CONTAINS(copy_last, commit_point));
    stop_leading(m);
    machine[m].accepted = copy_accepted;
    machine[m].current = copy_current;
    machine[m].last = copy_last;
    machine[m].withdrew = 0;
    restarted = m;
    copied = FORGOTTEN;
    copy_accepted = 0;
    copy_current = 0;
    copy_last = 0
}
#endif

/* ---- The steps of a machine */

#define CHOOSE_PEER(condition) \
    if \
    :: condition(me, 0) -> peer = 0 \
    :: condition(me, 1) -> peer = 1 \
    :: condition(me, 2) -> peer = 2 \
    :: condition(me, 3) -> peer = 3 \
    :: condition(me, 4) -> peer = 4 \
    fi

#define MAY_BE_EMPTIED(m) (WIPES && emptied == NOBODY && !IS_BLANK(m))
#define ALL_IDS (BIT(MACHINES - (SHARED_ID != MACHINES - 1)) - 1)

proctype server(byte me)
{
end:
    do
    :: atomic {
        top_epoch < EPOCHS && MAY_LEAD(me) && machine[me].phase != DISCOVERY ->
        d_step {
            find_supporters(me, top_epoch + 1);
            supporters = set;
            promisers = -1
        }
        do
        :: d_step { next_minimal_quorum(me) }
            if
            :: promisers >= 0 -> d_step { discover(me); skip }; break
            :: promisers >= 0
            :: else -> break
            fi
        od;
        supporters = 0;
        promisers = 0
    }
    :: d_step {
        /* discovery_on_epochs_stored() */
        machine[me].phase == SYNC && !FOLLOWS(me, me) ->
        printf("%d stores its current epoch\n", me);
        machine[me].current = machine[me].accepted;
        try_to_establish(me)
    }
    :: atomic {
        CHOOSE_PEER(MAY_SYNCHRONIZE);
        d_step { synchronize(me, peer); peer = 0 }
    }
    :: atomic {
        CHOOSE_PEER(MAY_RECEIVE);
        d_step { receive(me, peer); peer = 0 }
    }
    :: d_step {
        machine[me].phase == LEADING &&
        machine[me].committed != machine[me].last ->
        try_to_commit(me)
    }
    :: d_step {
        machine[me].phase == LEADING && writes < WRITES ->
        writes++;
        propose(me, WRITE, LAST(me).old_list, LAST(me).new_list)
    }
    :: atomic {
        MAY_BEGIN_CHANGE(me) ->
        target = (changes == 0 -> FIRST : SECOND);
        if
        :: target == 0 ->
            do
            :: target < ALL_IDS -> target++
            :: id_count[DISKS_OF(target)] >= MIN_VOTERS -> break
            od
        :: else
        fi;
        target > 0;
        d_step { begin_change(me); target = 0 }
    }
#if DATA_IDS
    :: atomic {
        CHOOSE_PEER(MAY_BE_RECORDED);
        d_step { record_data_id(me, peer); peer = 0 }
    }
#endif
    :: d_step {
        /* members_finalize_change() */
        MAY_PROPOSE_RECORD(me) && LAST(me).old_list != 0 ->
        propose(me, FINAL, 0, LAST(me).new_list)
    }
    :: atomic {
        machine[me].phase == LEADING && machine[me].last != 0 &&
        MAY_TRUNCATE(me, machine[me].last) ->
        target = machine[me].last;
        do
        :: entry[target].parent != 0 &&
           MAY_TRUNCATE(me, entry[target].parent) ->
            target = entry[target].parent
        :: break
        od;
        target > 0;
        d_step { step_down_and_truncate(me); target = 0 }
    }
    :: d_step { MAY_BE_EMPTIED(me) -> empty_disk(me) }
#if REVERTS
    :: d_step { copied == NOBODY && !IS_BLANK(me) -> copy_disk(me) }
    :: atomic {
        copied == me ->
        do
        :: target < ALL_IDS -> target++
        :: break
        od;
        skip;
        d_step { revert_disk(me); target = 0 }
    }
#endif
#if EARLY_PROMISE
    :: atomic {
        MAY_BE_EMPTIED(me) ->
        if
        :: CHOOSE_PEER(MAY_PROMISE_EARLY);
            d_step { empty_disk_after_promise(me, peer); peer = 0 }
        :: else
        fi
    }
#endif
    od
}

proctype checker()
{
end:
    do
    :: d_step { check_possible_elections(); skip }
    od
}

/* Starts with machine 0 as the leader of all founders in epoch 1. */
init
{
    atomic {
        d_step {
            for (set : 0 .. 1023) {
                id_count[set] = 0;
                for (j : 0 .. MACHINES - 1) {
                    id_count[set] = id_count[set] +
                        (j == ID(j) && (set & SAME_ID(j)) != 0)
                }
            }
            entry[0].epoch = 1;
            entry[0].history = 1;
            entry[0].new_list =
                (RECORDED && RULE(OwnData) -> FOUNDERS :
                 (RECORDED || BARE_RECORD) * DISKS_OF(FOUNDERS));
            for (j : 0 .. MACHINES - 1) {
                machine[j].accepted = IS_FOUNDER(j);
                machine[j].current = IS_FOUNDER(j)
            }
            machine[0].phase = LEADING
        }
        for (peer : 0 .. MACHINES - 1) {
            run server(peer)
        }
        peer = 0;
        /* The verifier tries the last process first, so a counterexample ends
         * at the first state that violates a property. */
        run checker()
    }
}
