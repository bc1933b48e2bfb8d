"""Turns the names on the command line into the list of jobs to run."""

import dataclasses
import difflib
import fnmatch
import os
from typing import Dict, Iterable, List, Sequence

import sources
import suites
from job import ROOT, Job
from jobs import EVERYTHING, Table

# Accept the former name of the stage with the end-to-end tests.
STAGE_ALIASES = {'interop': 'system'}


class SelectionError(Exception):
    """A name selects nothing. The text is meant for the user."""


def suggest(name: str, known: Iterable[str]) -> str:
    known = sorted(set(known))
    near = difflib.get_close_matches(name, known, 5, 0.7)
    near += [other for other in known if name in other and other not in near]
    return '; did you mean %s?' % ', '.join(near[:5]) if near else ''


def source_path(name: str) -> str:
    """Returns the path of a file relative to the source tree. The name is
    relative to the current directory or, failing that, to the source tree."""
    path = name if os.path.exists(name) else os.path.join(ROOT, name)
    return os.path.relpath(os.path.realpath(path), os.path.realpath(ROOT))


def with_criterion_filter(job: Job, label: str, patterns: List[str]) -> Job:
    return dataclasses.replace(
        job, name='%s::%s' % (job.name, label.replace('/', '.')),
        command=[*job.command, '--filter', '@(%s)' % '|'.join(patterns)])


def jobs_of_path(jobs: List[Job], path: str) -> List[Job]:
    """Returns the jobs that run a test file, or the files of a directory."""
    found = [job for job in jobs
             if any((file + '/').startswith(path + '/') for file in job.files)]
    # Omit the repetitions in other builds, which take long to compile.
    return [job for job in found if job.build == 'gcc'] or found


def only_file(job: Job, path: str) -> Job:
    """Restricts a Criterion program to the suites of one of its files."""
    if job.cases != 'criterion' or path not in job.files:
        return job
    suites = {case.split('/')[0] + '/*'
              for case in sources.criterion_cases(path)}
    if not suites:  # The file is a fixture, which any test may use.
        return job
    return with_criterion_filter(job, os.path.basename(path), sorted(suites))


def only_case(job: Job, path: str, case: str) -> Job:
    """Restricts a job to one case, which must exist."""
    if job.cases == 'criterion':
        files = [path] if path in job.files else job.files
        known = [name for file in files
                 for name in sources.criterion_cases(file)]
        found = [name for name in known if case in (name, name.split('/')[1])]
        if found:
            return with_criterion_filter(job, case, found)
    else:
        known = sources.script_cases(job.files[0]) if job.cases else []
        if case in known:
            script = job.command[:job.command.index(job.files[0]) + 1]
            return dataclasses.replace(job, name=job.name + '::' + case,
                                       command=[*script, case])
    if not known:
        raise SelectionError('cannot run a single case of %s, because it has '
                             'no named cases; omit "::%s"' % (job.name, case))
    raise SelectionError('%s has no case "%s"%s' % (
        job.name, case, suggest(case, known)))


def resolve(table: Table, argument: str) -> List[Job]:
    """Returns the jobs for a stage, job, glob or path, with optional ::CASE.
    """
    name, _, case = argument.partition('::')
    stage = STAGE_ALIASES.get(name, name)
    path = source_path(name)
    found = ([job for job in table.jobs if job.stage == stage or
              fnmatch.fnmatchcase(job.name, name)] or
             jobs_of_path(table.jobs, path))
    if not found:
        known = ['build'] + [word for job in table.jobs
                             for word in (job.name, job.stage, *job.files)]
        raise SelectionError(
            'no stage, job or test file matches "%s"%s\n'
            '"./runtests --list" prints the jobs.' % (
                name, suggest(name, known)))
    found = [job for job in found if table.long or not job.long_only]
    if not found:
        raise SelectionError('"%s" runs only with --long' % name)
    if not case:
        return [only_file(job, path) for job in found]
    if any(job.files != found[0].files and path not in job.files
           for job in found):
        raise SelectionError('cannot select a case of "%s", which matches '
                             'several tests; name one job or file' % name)
    listing = [job for job in table.jobs if case in job.command and
               (job.files, job.build) == (found[0].files, found[0].build)]
    return [only_case((listing or found)[0], path, case)]


def is_default(job: Job) -> bool:
    """Returns true if the job, or the selected case, is in the default run."""
    return suites.contains(suites.DEFAULT, job.name.partition('::')[0])


def suite_jobs(table: Table, full: bool) -> List[Job]:
    """Returns the jobs that run if the command line names none."""
    if table.long:
        return [job for job in table.jobs
                if not suites.contains(suites.REPEATED, job.name)]
    if not full:
        return list(filter(is_default, table.jobs))
    return [job for job in table.jobs
            if not job.long_only and job.stage != 'coverage' and
            not suites.contains(suites.SLOW, job.name)]


def select(table: Table, names: Sequence[str], full: bool = False,
           skip_default: bool = False) -> List[Job]:
    """Returns the builds that the named jobs need, followed by these jobs."""
    targets: Dict[str, List[str]] = {}
    found = [] if names else suite_jobs(table, full)
    for name in names:
        if name in ('build', 'build-gcc'):
            targets['gcc'] = list(EVERYTHING)
        else:
            found = found + resolve(table, name)
    if skip_default:
        found = [job for job in found if not is_default(job)]
        if not found and not targets:
            raise SelectionError('--skip-default excludes all of the selected '
                                 'jobs; omit the option to run them')
    needed = {name for job in found for name in job.needs}
    found = [job for job in table.jobs if job.name in needed] + found

    selected = {}
    for job in found:
        if job.targets:
            targets.setdefault(job.build, []).extend(job.targets)
            job = dataclasses.replace(
                job, needs=[*job.needs, 'build-' + job.build])
        selected[job.name] = job
    builds = [table.build_job(build, targets[build], first=index == 0)
              for index, build in enumerate(targets)]
    return builds + list(selected.values())
