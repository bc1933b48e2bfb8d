"""Shared support code of the end-to-end tests and the benchmarks."""
import os

SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))

# The tests must not use the developer's configuration file for corral.
os.environ['CORRAL_CONFIG'] = os.devnull
