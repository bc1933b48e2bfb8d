program_libraries += base/libbase.a
base_libbase_a_SOURCES = \
	base/arena.c base/arena.h \
	base/array_size.h \
	base/base64.c base/base64.h \
	base/blob.c base/blob.h \
	base/budget.h \
	base/buf.c base/buf.h \
	base/byte_size.c base/byte_size.h \
	base/bytes.h \
	base/check.c base/check.h \
	base/clock.c base/clock.h \
	base/crc32c.c base/crc32c.h \
	base/duration.c base/duration.h \
	base/edit_distance.c base/edit_distance.h \
	base/err.c base/err.h \
	base/hash.c base/hash.h \
	base/hash_table.c base/hash_table.h \
	base/heavy_hitters.c base/heavy_hitters.h \
	base/histogram.c base/histogram.h \
	base/json.c base/json.h \
	base/line.c base/line.h \
	base/list.h \
	base/log.c base/log.h \
	base/map.c base/map.h \
	base/mem.c base/mem.h \
	base/mem_util.c \
	base/parse.c base/parse.h \
	base/prefetch.h \
	base/portable.c base/portable.h \
	base/prng.c base/prng.h \
	base/ring.c base/ring.h \
	base/scan.h \
	base/slice.h \
	base/text.h \
	base/text_file.c base/text_file.h \
	base/utf8.c base/utf8.h \
	base/zookeeper_version.h
base_libs = base/libbase.a
EXTRA_DIST += base/README
