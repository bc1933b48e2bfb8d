EXTRA_DIST += \
	tests/model/README.md \
	tests/model/check.py \
	tests/model/members.pml \
	tests/model/searches.py
