program_libraries += proto/libproto.a
proto_libproto_a_SOURCES = \
	proto/acl_expander.c proto/acl_expander.h \
	proto/address.c proto/address.h \
	proto/backup.c proto/backup.h \
	proto/client.c proto/client.h \
	proto/client_codes.def \
	proto/client_op.c proto/client_op.h proto/client_ops.def \
	proto/client_records.def proto/client_records.h \
	proto/cluster_id.h \
	proto/config_keys.def \
	proto/digest_md5.c proto/digest_md5.h \
	proto/epoch_table.c proto/epoch_table.h \
	proto/fence.c proto/fence.h \
	proto/find.c proto/find.h \
	proto/frame.c proto/frame.h \
	proto/keeper.h \
	proto/health.c proto/health.def proto/health.h \
	proto/hello.c proto/hello.h \
	proto/history.c proto/history.h \
	proto/jute.c proto/jute.h \
	proto/lineage.c proto/lineage.h \
	proto/members.c proto/members.h \
	proto/members_location.c proto/members_location.h \
	proto/members_text.c proto/members_text.h \
	proto/owner.c \
	proto/path.c proto/path.h \
	proto/pb.c proto/pb.h \
	proto/pb_quick.c proto/pb_quick.h \
	proto/peer.c proto/peer.h \
	proto/peer_bodies.def proto/peer_body.c proto/peer_body.h \
	proto/redaction.c proto/redaction.h \
	proto/recovery.c proto/recovery.h \
	proto/quorum.c proto/quorum.h \
	proto/quota_limits.c proto/quota_limits.h \
	proto/record.c proto/record.h \
	proto/server_id.h \
	proto/restore_part.c proto/restore_part.h \
	proto/restore_wait.h proto/restore_znode.h \
	proto/resume.c proto/resume.h \
	proto/operator_socket.c proto/operator_socket.h \
	proto/server_line.c proto/server_line.h \
	proto/session_file.c proto/session_file.h \
	proto/store_op.h \
	proto/stored_value.c proto/stored_value.h \
	proto/text.c proto/text.h \
	proto/tick.h \
	proto/txn.c proto/txn.h \
	proto/wait_reason.c proto/wait_reason.h proto/wait_reasons.def \
	proto/zxid.h

# The code that protoc-c generates is built as a separate library, so that the
# strict compiler warnings apply only to handwritten code.
program_libraries += proto/libpb.a
nodist_proto_libpb_a_SOURCES = proto/peer.pb-c.c proto/peer.pb-c.h \
	proto/record.pb-c.c proto/record.pb-c.h
proto_libpb_a_CFLAGS = $(corral_code_cflags)
if PROGRAMS
BUILT_SOURCES += proto/peer.pb-c.h proto/record.pb-c.h
endif
CLEANFILES += proto/peer.pb-c.c proto/peer.pb-c.h \
	proto/record.pb-c.c proto/record.pb-c.h
EXTRA_DIST += proto/peer.proto proto/record.proto

# protoc-c 1.3 prefixes struct tags with an underscore. Remove it, because pb.h
# and pb_quick.h declare some of the tags.
generate_pb = $(MKDIR_P) proto && \
	$(PROTOC_C) --proto_path=$(srcdir) --c_out=. $(@:.pb-c.c=.proto) && \
	$(SED) -i 's/ _\([A-Z][a-z]*__\)/ \1/' $(@:.c=.h)
proto/peer.pb-c.c: proto/peer.proto
	$(AM_V_GEN)$(generate_pb)
proto/record.pb-c.c: proto/record.proto
	$(AM_V_GEN)$(generate_pb)
# protoc-c generates each header together with its .c file. If a header is
# missing, generate both files again.
proto/peer.pb-c.h: proto/peer.pb-c.c
	@test -f $@ || { rm -f proto/peer.pb-c.c && \
	$(MAKE) $(AM_MAKEFLAGS) proto/peer.pb-c.c; }
proto/record.pb-c.h: proto/record.pb-c.c
	@test -f $@ || { rm -f proto/record.pb-c.c && \
	$(MAKE) $(AM_MAKEFLAGS) proto/record.pb-c.c; }
proto/hello.$(OBJEXT) proto/peer.$(OBJEXT) proto/peer_body.$(OBJEXT) \
	proto/pb_quick.$(OBJEXT): proto/peer.pb-c.h
proto/members.$(OBJEXT) proto/pb.$(OBJEXT) proto/pb_quick.$(OBJEXT) \
	proto/record.$(OBJEXT) proto/txn.$(OBJEXT): \
	proto/record.pb-c.h

proto_libs = proto/libproto.a proto/libpb.a $(base_libs) $(PROTOBUF_C_LIBS)
EXTRA_DIST += proto/README
