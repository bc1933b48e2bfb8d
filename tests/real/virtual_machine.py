"""Runs shell commands on Debian's kernel under QEMU. The guest has cgroup v2,
no network except loopback, and a copy-on-write view of the host's files."""

import os
import platform
import re
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import List

from real_system import PLACE, SOURCE, require, run, skip

KERNEL = Path(PLACE, 'kernel')
MODULES = ('virtio_pci', 'virtio_blk', '9pnet_virtio', '9p', 'crc32c_generic',
           'ext4', 'overlay', 'tcp_diag')
INIT = '''#!/busybox sh
set -e
for module in /*.ko; do insmod $module; done
mkdir -p /dev /host /disk /new
mount -t devtmpfs dev /dev
mount -t 9p -o ro,trans=virtio,cache=loose,msize=512000 host /host
mount -t ext4 /dev/vda /disk
mkdir /disk/upper /disk/work
mount -t overlay -o lowerdir=/host,upperdir=/disk/upper,workdir=/disk/work \\
    root /new
mount -t devtmpfs dev /new/dev
mkdir /dev/shm
mount -t proc proc /new/proc
mount -t sysfs sys /new/sys
mount -t cgroup2 cgroup2 /new/sys/fs/cgroup
echo +memory >/new/sys/fs/cgroup/cgroup.subtree_control
ip link set lo up
cp /commands /busybox /new
exec switch_root /new /bin/bash -c \\
    'bash -e /commands; echo guest status $?; /busybox reboot -nf'
'''


def install() -> None:
    """Installs QEMU, and unpacks the kernel without installing it."""
    require('apt-get')
    if platform.machine() != 'x86_64':
        skip('the guest runs the programs of this machine, and needs x86-64')
    if not all(map(shutil.which, ('qemu-system-x86_64', 'mkfs.ext4'))):
        run(SOURCE + '/scripts/apt_install.sh', 'qemu-system-x86', 'e2fsprogs',
            timeout=3600)
    if KERNEL.exists():
        return
    os.makedirs(PLACE, exist_ok=True)
    image = re.findall(r'Depends: (linux-image-\S+)',
                       run('apt-cache', 'depends', 'linux-image-amd64'))[0]
    with tempfile.TemporaryDirectory(dir=PLACE) as work:
        run('apt-get', 'download', image, 'busybox-static', cwd=work,
            timeout=3600)
        for package in Path(work).glob('*.deb'):
            run('dpkg-deb', '-x', str(package), work + '/files')
        os.rename(work + '/files', KERNEL)


def build_initramfs(root: Path, commands: str) -> None:
    """Writes root.cpio, with the modules numbered in their loading order."""
    added: List[str] = []

    def add_module(name: str) -> None:
        # A module that is built into the kernel has no file.
        for path in KERNEL.rglob(name + '.ko*') if name not in added else ():
            code = subprocess.check_output(['xz', '-dcf', str(path)])
            needs: str = re.findall(rb'depends=([^\0]*)', code)[0].decode()
            for other in filter(None, needs.split(',')):
                add_module(other)
            added.append(name)
            (root / ('%02d.ko' % len(added))).write_bytes(code)

    root.mkdir()
    for name in MODULES:
        add_module(name)
    shutil.copy(next(KERNEL.rglob('bin/busybox')), root)
    for name in 'insmod', 'mkdir', 'mount', 'ip', 'cp', 'switch_root':
        (root / name).symlink_to('busybox')
    (root / 'commands').write_text(
        'export PATH=/usr/sbin:/usr/bin PYTHONPATH=tests\ncd %s\n%s\n' %
        (shlex.quote(SOURCE), commands))
    (root / 'init').write_text(INIT)
    (root / 'init').chmod(0o755)
    run('sh', '-c', 'ls | ./busybox cpio -o -H newc >../root.cpio', cwd=root)


def run_in_guest(commands: str) -> str:
    """Boots a guest, runs commands that must succeed in the source directory,
    and prints and returns their output."""
    output = ''
    with tempfile.TemporaryDirectory(dir=PLACE) as work:
        build_initramfs(Path(work, 'root'), commands)
        run('mkfs.ext4', '-q', work + '/disk', '20G')
        with subprocess.Popen([
            'qemu-system-x86_64', '-nodefaults', '-no-reboot', '-m', '4G',
            '-smp', '2', '-cpu', 'Westmere', '-display', 'none',
            '-serial', 'stdio', '-initrd', 'root.cpio',
            '-kernel', str(next(KERNEL.rglob('vmlinuz-*'))), '-append',
            'console=ttyS0 quiet panic=-1 mitigations=off PATH=/:/usr/bin',
            '-drive', 'file=disk,format=raw,if=virtio,cache=unsafe', '-virtfs',
            'local,path=/,mount_tag=host,security_model=none,readonly=on,'
            'multidevs=remap'
        ], cwd=work, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                text=True, errors='replace') as guest:
            for line in guest.stdout or ():
                print('  guest: ' + line, end='', flush=True)
                output += line
    assert 'guest status 0\n' in output, 'the commands failed in the guest'
    return output
