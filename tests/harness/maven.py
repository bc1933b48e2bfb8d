"""Downloads Java libraries and programs from the Maven repository."""

import os
import shutil
import subprocess

from harness import SOURCE, named_tests

POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>corral</groupId><artifactId>jars</artifactId><version>1</version>
  <dependencies>%s</dependencies>
</project>
"""
PARTS = 'groupId', 'artifactId', 'version', 'classifier'


def dependency(name: str) -> str:
    return '<dependency>%s</dependency>' % ''.join(
        '<%s>%s</%s>' % (tag, text, tag)
        for tag, text in zip(PARTS, name.split(':')))


def jars(directory: str, *names: str) -> str:
    """Copies the jars of names (GROUP:ARTIFACT:VERSION[:CLASSIFIER]) and their
    dependencies into a subdirectory of directory. Returns that subdirectory,
    or '' if Maven fails."""
    os.makedirs(directory, exist_ok=True)
    pom = os.path.join(directory, 'pom.xml')
    with open(pom, 'w') as out:
        out.write(POM % ''.join(map(dependency, names)))
    into = os.path.join(directory, 'jars')
    done = subprocess.run(
        ['mvn', '-q', '-B', '-f', pom, 'dependency:copy-dependencies',
         '-DoutputDirectory=' + into], stdin=subprocess.DEVNULL, timeout=600)
    return into if done.returncode == 0 else ''


def class_path(name: str, *artifacts: str) -> str:
    """Returns the class path of the artifacts, which the first call downloads
    into build-tests/maven/NAME. Skips the test if that fails."""
    directory = os.path.join(SOURCE, 'build-tests', 'maven', name)
    complete = os.path.join(directory, 'complete')
    if not os.path.exists(complete):
        if not shutil.which('mvn') or not jars(directory, *artifacts):
            raise named_tests.Skip('Maven cannot download ' + name)
        open(complete, 'w').close()
    return os.path.join(directory, 'jars', '*')
