"""Java libraries and programs from Maven's registry."""

import os
import subprocess

POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>corral</groupId><artifactId>jars</artifactId><version>1</version>
  <dependencies>%s</dependencies>
</project>
"""
DEPENDENCY = ('<dependency><groupId>%s</groupId><artifactId>%s</artifactId>'
              '<version>%s</version></dependency>')


def jars(directory: str, *names: str) -> str:
    """Copies the jars of names (GROUP:ARTIFACT:VERSION) and all that they need
    into a folder of directory. Returns it, or '' if Maven fails."""
    os.makedirs(directory, exist_ok=True)
    pom = os.path.join(directory, 'pom.xml')
    with open(pom, 'w') as out:
        out.write(POM % ''.join(DEPENDENCY % tuple(name.split(':'))
                                for name in names))
    into = os.path.join(directory, 'jars')
    done = subprocess.run(
        ['mvn', '-q', '-B', '-f', pom, 'dependency:copy-dependencies',
         '-DoutputDirectory=' + into], stdin=subprocess.DEVNULL, timeout=600)
    return into if done.returncode == 0 else ''
