"""Builds programs from the client examples of secure-ensemble.md.

Each program reads paths from its standard input, and creates an ephemeral
znode at each path in the application's subtree. It replies with "ok" or with
an error message."""

import functools
import queue
import re
import shutil
import sys
import tempfile
from pathlib import Path
from typing import List

from harness import SOURCE, jvm
from harness.busy_writers import GO_CLIENT
from harness.java_clients import curator_class_path
from harness.processes import LineProcess, capture
from harness.programs import CORRAL, LIBRARIES, uses_asan
from secure_ensemble_page import PAGE, Site, code_block

JAVA_PROPERTIES = re.findall(r'^    (-D.*)', PAGE, re.M)
# prepare_go() downloads the Go client into this module.
GO_MODULE = Path(SOURCE, 'build-tests', 'real', 'go-client')
PROGRAMS = {
    'c': ('main.c', r'''#include <corral/corral.h>
#include <stdio.h>
int main(void)
{
    EXAMPLE
    struct corral_create_options ephemeral = {.kind = CORRAL_EPHEMERAL};
    char path[100];
    if (code != CORRAL_OK)
        return 1;
    while (scanf("%99s", path) == 1) {
        code = corral_create_wait(client, path, "", 0, &ephemeral, NULL);
        puts(code == CORRAL_OK ? "ok" : corral_code_text(code));
        fflush(stdout);
    }
    corral_close(client);
}
'''),
    'go': ('main.go', '''package main
import ("bufio"; "crypto/tls"; "crypto/x509"; "fmt"; "log"; "net"; "os"
        "time"; "github.com/go-zookeeper/zk")
func main() {
    EXAMPLE
    defer conn.Close()
    for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
        _, err := conn.Create("/billing" + lines.Text(), nil, zk.FlagEphemeral,
                              zk.WorldACL(zk.PermAll))
        if err == nil { fmt.Println("ok") } else { fmt.Println(err) }
    }
}
'''),
    'python': ('main.py', '''import sys
from kazoo.client import KazooClient
EXAMPLE
for line in sys.stdin:
    try:
        client.create(line.strip(), ephemeral=True)
        print('ok', flush=True)
    except Exception as error:
        print(repr(error), flush=True)
client.stop()
'''),
    'java': ('Main.java', '''import org.apache.curator.framework.*;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.CreateMode;
public class Main {
    public static void main(String[] args) {
        EXAMPLE
        for (var paths = new java.util.Scanner(System.in); paths.hasNext();) {
            try {
                client.create().withMode(CreateMode.EPHEMERAL)
                    .forPath(paths.next());
                System.out.println("ok");
            } catch (Exception error) {
                System.out.println(error);
            }
        }
        client.close();
        System.exit(0);
    }
}
'''),
}


def prepare_go() -> None:
    """Needs the network, so call this function before machines.isolate()."""
    GO_MODULE.mkdir(parents=True, exist_ok=True)
    (GO_MODULE / 'go.mod').write_text('module example\n\ngo 1.27\n')
    capture(['go', 'get', GO_CLIENT], 0, timeout=600, cwd=GO_MODULE)


@functools.cache
def build(language: str, application: str) -> List[str]:
    """Returns the command that runs the example for an application."""
    name, template = PROGRAMS[language]
    directory = tempfile.mkdtemp()
    source, program = '%s/%s' % (directory, name), directory + '/main'
    Path(source).write_text(template.replace('EXAMPLE', code_block(language))
                            .replace('billing', application))
    if language == 'python':
        return [sys.executable, source]
    if language == 'java':
        return [*jvm.command(), '-Xmx128m', '-cp', curator_class_path(),
                *(option.replace('billing', application)
                  for option in JAVA_PROPERTIES), source]
    if language == 'go':
        capture(['go', 'build', '-o', program, source], 0, timeout=600,
                cwd=GO_MODULE)
    else:
        compiler = ['clang', '-fsanitize=address,undefined'] \
            if uses_asan(CORRAL) else ['cc']
        capture([*compiler, '-Werror', '-o', program, source,
                 '-I', SOURCE + '/client-lib', '-L', LIBRARIES,
                 '-Wl,-rpath,' + LIBRARIES, '-lcorral'], 0)
    return [program]


class Example(LineProcess):
    """Runs an example with a copy of the application's current files."""

    def __init__(self, site: Site, language: str, application: str) -> None:
        self.language, self.application = language, application
        self.replies: queue.Queue[str] = queue.Queue()
        home = Path(tempfile.mkdtemp())
        shutil.copytree(site.files / 'clients' / application,
                        home / application)
        self.log = home / 'log'
        with self.log.open('w') as log:
            super().__init__(build(language, application), cwd=home,
                             stderr=log)

    def on_line(self, line: str) -> None:
        self.replies.put(line)

    def on_end(self) -> None:
        self.replies.put('exited: ' + self.log.read_text()[-2000:])

    def create(self, path: str) -> str:
        self.send(path)
        return self.replies.get(timeout=120)

    def close(self) -> None:
        self.kill()
