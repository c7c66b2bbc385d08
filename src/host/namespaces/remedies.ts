/** The commands that supply what a machine lacks. They fit its distribution, and their effect survives a reboot. */

import { existsSync } from 'node:fs';

import { readIfPossible } from '../../platform/os/memory-limits.ts';

/** How a remedy inspects the machine. */
export interface MachineView {
  /** Returns '' for a file that cannot be read. */
  read(path: string): string;
  exists(path: string): boolean;
}

export const thisMachine: MachineView = { read: readIfPossible, exists: existsSync };

/** By the values of `ID` and `ID_LIKE` in os-release(5). */
const installers = {
  debian: 'sudo apt install',
  fedora: 'sudo dnf install',
  arch: 'sudo pacman -S',
  suse: 'sudo zypper install',
  alpine: 'sudo apk add',
} as const;
type Family = keyof typeof installers;
const relatives: Readonly<Record<string, Family>> = {
  ubuntu: 'debian',
  rhel: 'fedora',
  centos: 'fedora',
  opensuse: 'suse',
};

const utilLinux = { other: 'util-linux', alpine: 'util-linux-misc' };
const shadow = { debian: 'uidmap', alpine: 'shadow-subids', other: 'shadow' };
/** The package of each program, where it does not have the program's name. */
const packages: Readonly<Record<string, Partial<Record<Family | 'other', string>>>> = {
  unshare: utilLinux,
  nsenter: utilLinux,
  pivot_root: utilLinux,
  mount: { debian: 'mount', alpine: 'mount', other: 'util-linux' },
  ip: { fedora: 'iproute', other: 'iproute2' },
  nft: { other: 'nftables' },
  conntrack: { debian: 'conntrack', other: 'conntrack-tools' },
  newuidmap: { ...shadow, fedora: 'shadow-utils' },
  getsubids: { ...shadow, fedora: 'shadow-utils-subid' },
};

function familyOf({ read }: MachineView): Family | undefined {
  const release = read('/etc/os-release') || read('/usr/lib/os-release');
  const names = ['ID', 'ID_LIKE'].flatMap(
    (key) => new RegExp(`^${key}=(.*)$`, 'm').exec(release)?.[1]?.match(/[\w.-]+/g) ?? [],
  );
  return names.map((name) => relatives[name] ?? name).find((name): name is Family => name in installers);
}

export function installRemedy(programs: readonly string[], machine = thisMachine): string {
  const family = familyOf(machine);
  if (family === undefined)
    return `install ${programs.join(' and ')} with your distribution's package manager`;
  const names = programs.map((program) => packages[program]?.[family] ?? packages[program]?.other ?? program);
  const list = [...new Set(names)].join(' ');
  if (machine.exists('/run/ostree-booted')) return `sudo rpm-ostree install --apply-live ${list}`;
  return `${installers[family]} ${list}`;
}

/** An ordinary user cannot make the kernel load every module. */
export function moduleRemedy(modules: readonly string[]): string {
  const list = modules.join(' ');
  return `sudo modprobe -a ${list} && printf '%s\\n' ${list} | sudo tee -a /etc/modules-load.d/drydock.conf`;
}

/** For a device /dev/net/tun that the user cannot open. */
export function tunRemedy({ exists } = thisMachine): string {
  if (isContainer({ exists })) return 'start this container with `--device /dev/net/tun`';
  if (!exists('/dev/net/tun')) return moduleRemedy(['tun']);
  if (!exists('/etc/udev')) return 'give /dev/net/tun the mode 0666 in the rules of your device manager';
  const rule = `echo 'KERNEL=="tun", MODE="0666"' | sudo tee /etc/udev/rules.d/99-drydock.rules`;
  return `${rule} && sudo chmod 666 /dev/net/tun`;
}

function isContainer({ exists }: Pick<MachineView, 'exists'>): boolean {
  return exists('/.dockerenv') || exists('/run/.containerenv');
}

/** For a user who cannot create cgroups. */
export function cgroupRemedy(user: string, machine = thisMachine): string {
  const { read, exists } = machine;
  const isWsl = /microsoft/i.test(read('/proc/sys/kernel/osrelease'));
  if (!exists('/run/systemd/system')) {
    if (isWsl && !isContainer(machine))
      return 'set `systemd=true` below [boot] in /etc/wsl.conf, and run `wsl --shutdown`';
    const place = isContainer(machine) ? 'outside this container' : 'as root';
    return `run drydock ${place}, because only systemd delegates cgroups to a user`;
  }
  if (!exists('/sys/fs/cgroup/cgroup.controllers')) {
    if (isWsl)
      return 'set `kernelCommandLine = cgroup_no_v1=all` below [wsl2] in .wslconfig, and run `wsl --shutdown`';
    return `${kernelParameterRemedy('systemd.unified_cgroup_hierarchy=1', machine)}, because only cgroup v2 is delegated`;
  }
  const hasUserBus = ['/usr/lib', '/lib'].some((lib) => exists(`${lib}/systemd/user/dbus.socket`));
  if (!hasUserBus && familyOf(machine) === 'debian')
    return `${installers.debian} dbus-user-session, and log in again`;
  return `sudo loginctl enable-linger ${user}, and log in as ${user} directly, because su and sudo start no session`;
}

/** For a controller that the user's cgroup lacks. systemd delegates `cpu` by default only since version 252. */
export function controllerRemedy(name: string, machine = thisMachine): string {
  const offered = machine.read('/sys/fs/cgroup/cgroup.controllers').split(/\s/);
  if (!offered.includes(name)) return kernelParameterRemedy(`cgroup_enable=${name}`, machine);
  const directory = '/etc/systemd/system/user@.service.d';
  const setting = `printf '[Service]\\nDelegate=cpu cpuset io memory pids\\n' | sudo tee ${directory}/delegate.conf`;
  return `sudo mkdir -p ${directory} && ${setting}, and reboot`;
}

function kernelParameterRemedy(parameter: string, machine: MachineView): string {
  if (familyOf(machine) === 'fedora')
    return `sudo grubby --update-kernel=ALL --args='${parameter}', and reboot`;
  return `add ${parameter} to the kernel's command line in your boot loader, and reboot`;
}
