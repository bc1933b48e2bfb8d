"""Shared support code of the end-to-end tests and the benchmarks."""
import os

SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
