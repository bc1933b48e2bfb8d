EXTRA_DIST += \
	tests/runner/execution.py \
	tests/runner/job.py \
	tests/runner/jobs.py \
	tests/runner/main.py \
	tests/runner/progress.py \
	tests/runner/schedule.py \
	tests/runner/selection.py \
	tests/runner/sources.py \
	tests/runner/test_runner.py \
	tests/fuzz/run.sh \
	tests/seconds \
	scripts/coverage.sh \
	scripts/distcheck.sh
