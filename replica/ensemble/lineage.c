/* Decides whether a fresh import belongs to the same ensemble as another server
 * (docs/internals/zab.md#replacing-zookeeper).
 *
 * Two copies of one history either share a child of the root, or the later copy
 * has deleted all children that the earlier copy has. */
#include "replica/inspect.h"
#include "replica/replica_internal.h"

/* Every handshake samples the root's children, of which there may be many. */
#define SAMPLED_MAX 1024

/* Returns true if the root's child can serve as evidence. An import can
 * delete ephemeral znodes without a transaction, and /zookeeper is the same in
 * every ensemble. */
static bool describe_child(const struct znode *node,
                           struct lineage_znode *znode)
{
    struct zk_stat stat;

    znode_stat(node, &stat);
    *znode = (struct lineage_znode){stat.czxid, stat.ctime};
    return stat.czxid != 0 &&
           zk_owner_kind(znode_owner(node)) != ZK_NODE_EPHEMERAL;
}

/* cversion counts each creation and deletion of a child. It starts at -1,
 * because /zookeeper was never created. */
static uint32_t count_deleted_children(const struct znode *root)
{
    struct zk_stat stat;

    znode_stat(root, &stat);
    return ((uint32_t)stat.cversion + 2 - (uint32_t)stat.num_children) / 2;
}

/* Inserts the znode in order of age, and drops the newest if the list is
 * full. */
static void keep_if_old(struct lineage *lineage, struct lineage_znode znode)
{
    for (size_t i = 0; i < lineage->znodes_count; i++) {
        struct lineage_znode kept = lineage->znodes[i];

        if (znode.czxid < kept.czxid) {
            lineage->znodes[i] = znode;
            znode = kept;
        }
    }
    if (lineage->znodes_count < LINEAGE_ZNODES_MAX) {
        lineage->znodes[lineage->znodes_count++] = znode;
    }
}

struct lineage inspect_lineage(const struct replica *r)
{
    struct lineage lineage = {.known = true,
                              .fresh = zab_is_fresh_import(r->zab),
                              .epoch = zab_epoch(r->zab),
                              .zxid = zab_last_logged_zxid(r->zab),
                              .loaded = zab_has_tree(r->zab) &&
                                        !r->load.active &&
                                        r->zxid_delivered != 0};
    const struct znode *root, *node;
    struct lineage_znode znode;

    if (!lineage.loaded) {
        return lineage;
    }
    lineage.first_epoch =
        epoch_table_first_epoch(epoch_table_bytes(&r->epochs));
    root = tree_find(r->tree, SLICE_LITERAL("/"));
    node = znode_child_next(root, NULL);
    for (size_t i = 0; i < SAMPLED_MAX && node != NULL; i++) {
        if (describe_child(node, &znode)) {
            keep_if_old(&lineage, znode);
        }
        node = znode_child_next(root, node);
    }
    lineage.deleted = node == NULL ? count_deleted_children(root) : UINT32_MAX;
    return lineage;
}

/* Returns true if the peer's data can be a later state of this server's data,
 * which ends at zxid. */
static bool can_lead_to(const struct replica *r, zxid_t zxid,
                        const struct lineage *theirs)
{
    const struct znode *root = tree_find(r->tree, SLICE_LITERAL("/"));
    uint64_t deleted = count_deleted_children(root);
    const struct znode *node = NULL;
    struct lineage_znode ours;

    while ((node = znode_child_next(root, node)) != NULL) {
        if (!describe_child(node, &ours)) {
            continue;
        }
        for (size_t i = 0; i < theirs->znodes_count; i++) {
            if (ours.czxid == theirs->znodes[i].czxid &&
                ours.ctime_ms == theirs->znodes[i].ctime_ms) {
                return true;
            }
        }
        deleted++;
    }
    return theirs->deleted >= deleted &&
           (theirs->znodes_count == 0 || theirs->znodes[0].czxid > zxid);
}

/* Returns true if ZooKeeper reached an epoch that Corral has used too. Both
 * have then continued separately, and neither history contains the other. */
static bool epochs_overlap(const struct lineage *import,
                           const struct lineage *other)
{
    return import->fresh && other->first_epoch != 0 &&
           other->first_epoch <= import->epoch;
}

/* Returns true if the other server would win an election although it lacks the
 * import's last transactions. That server has raised its epoch in a switchover
 * that failed, and ZooKeeper may have acknowledged them after an undo. */
static bool is_ahead(const struct lineage *import, const struct lineage *other)
{
    return import->fresh && !other->fresh && other->epoch > import->epoch &&
           other->zxid != 0 && other->zxid < import->zxid;
}

/* Returns true if the import's data would be replaced with the other's. */
static bool gives_way(const struct lineage *import, const struct lineage *other)
{
    return import->fresh &&
           (!other->fresh || import->epoch < other->epoch ||
            (import->epoch == other->epoch && import->zxid <= other->zxid));
}

enum lineage_relation inspect_relation(const struct replica *r,
                                       const struct lineage *theirs,
                                       bool same_cluster_id)
{
    const struct lineage ours = inspect_lineage(r);

    if (epochs_overlap(&ours, theirs) || epochs_overlap(theirs, &ours)) {
        return LINEAGE_UNRELATED;
    }
    if (is_ahead(&ours, theirs) || is_ahead(theirs, &ours)) {
        return LINEAGE_IMPORT_AHEAD;
    }
    if (same_cluster_id) {
        return LINEAGE_RELATED;
    }
    if (!theirs->known || (!ours.fresh && !theirs->fresh)) {
        return LINEAGE_UNRELATED;
    }
    if (!ours.loaded || !theirs->loaded) {
        return LINEAGE_UNDECIDED;
    }
    /* Only the earlier server can find a contradiction. It then refuses the
     * link, whichever server has opened it. */
    return gives_way(&ours, theirs) && !can_lead_to(r, ours.zxid, theirs)
               ? LINEAGE_UNRELATED
               : LINEAGE_RELATED;
}
