EXTRA_DIST += \
	tests/runner/budget.py \
	tests/runner/execution.py \
	tests/runner/job.py \
	tests/runner/jobs.py \
	tests/runner/leftovers.py \
	tests/runner/main.py \
	tests/runner/progress.py \
	tests/runner/schedule.py \
	tests/runner/selection.py \
	tests/runner/sources.py \
	tests/runner/suites.py \
	tests/runner/test_interrupted_build.py \
	tests/runner/test_runner.py \
	tests/fuzz/run.sh \
	tests/seconds \
	tests/seconds-long \
	scripts/coverage.sh \
	scripts/distcheck.sh
