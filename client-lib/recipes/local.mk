recipes_sources = \
	client-lib/recipes/barrier.c \
	client-lib/recipes/cache.c \
	client-lib/recipes/cache.h \
	client-lib/recipes/cache_feed.c \
	client-lib/recipes/cache_nodes.c \
	client-lib/recipes/cache_read.c \
	client-lib/recipes/claim.c \
	client-lib/recipes/claim.h \
	client-lib/recipes/claim_api.c \
	client-lib/recipes/claim_queue.c \
	client-lib/recipes/claim_queue.h \
	client-lib/recipes/claim_contenders.c \
	client-lib/recipes/common.c \
	client-lib/recipes/common.h \
	client-lib/recipes/common_node.c \
	client-lib/recipes/common_read.c \
	client-lib/recipes/counter.c \
	client-lib/recipes/double_barrier.c \
	client-lib/recipes/subscription.c \
	client-lib/recipes/gather.c \
	client-lib/recipes/gather.h \
	client-lib/recipes/group.c \
	client-lib/recipes/identity.c \
	client-lib/recipes/identity.h \
	client-lib/recipes/member.c \
	client-lib/recipes/members.c \
	client-lib/recipes/owned_delete.c \
	client-lib/recipes/owned_delete.h \
	client-lib/recipes/partition.c \
	client-lib/recipes/partition.h \
	client-lib/recipes/partition_plan.c \
	client-lib/recipes/partition_plan.h \
	client-lib/recipes/partition_share.c \
	client-lib/recipes/queue.c \
	client-lib/recipes/queue.h \
	client-lib/recipes/queue_item.c \
	client-lib/recipes/queue_order.c \
	client-lib/recipes/queue_order.h \
	client-lib/recipes/queue_put.c \
	client-lib/recipes/queue_take.c \
	client-lib/recipes/retry.c \
	client-lib/recipes/retry.h \
	client-lib/recipes/settled.c \
	client-lib/recipes/settled.h

EXTRA_DIST += client-lib/recipes/README
