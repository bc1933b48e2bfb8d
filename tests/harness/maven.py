"""Downloads Java libraries and programs from the Maven repository."""

import os
import subprocess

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
