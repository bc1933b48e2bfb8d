"""The parts of test_continuity.py. See README."""
