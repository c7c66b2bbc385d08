import { describe, expect, it } from 'vitest';

import { cgroupRemedy, installRemedy, tunRemedy } from '../../src/host/namespaces/remedies.ts';
import { missingControllers } from '../../src/host/namespaces/support.ts';

const machineWith = (files) => ({ read: (path) => files[path] ?? '', exists: (path) => path in files });
const debian = { '/etc/os-release': 'ID=debian' };
const systemd = { '/run/systemd/system': '' };
const unified = { ...systemd, '/sys/fs/cgroup/cgroup.controllers': 'cpu memory pids\n' };

describe('the remedies of a local cluster', () => {
  it.each([
    ['VERSION_ID="12"\nID=debian', 'sudo apt install iproute2 conntrack uidmap'],
    ['ID=linuxmint\nID_LIKE=ubuntu', 'sudo apt install iproute2 conntrack uidmap'],
    ['ID="rocky"\nID_LIKE="rhel centos fedora"', 'sudo dnf install iproute conntrack-tools shadow-utils'],
    ['ID=manjaro\nID_LIKE=arch', 'sudo pacman -S iproute2 conntrack-tools shadow'],
    ['ID="opensuse-leap"\nID_LIKE="suse opensuse"', 'sudo zypper install iproute2 conntrack-tools shadow'],
    ['ID=alpine', 'sudo apk add iproute2 conntrack-tools shadow-subids'],
    ['ID=nixos', "install ip and conntrack and newuidmap with your distribution's package manager"],
  ])('name the packages of %j', (release, remedy) => {
    const machine = machineWith({ '/etc/os-release': release });
    expect(installRemedy(['ip', 'conntrack', 'newuidmap'], machine)).toBe(remedy);
  });

  it.each([
    [debian, /^run drydock as root/],
    [{ '/.dockerenv': '' }, /outside this container/],
    [{ '/proc/sys/kernel/osrelease': '6.6.87.2-microsoft-standard-WSL2' }, /wsl\.conf/],
    [{ ...debian, ...systemd }, /^add systemd.unified_cgroup_hierarchy=1/],
    [{ '/etc/os-release': 'ID=fedora', ...systemd }, /^sudo grubby/],
    [{ ...debian, ...unified }, /^sudo apt install dbus-user-session/],
    [{ ...debian, ...unified, '/usr/lib/systemd/user/dbus.socket': '' }, /enable-linger ann/],
  ])('follow the cause of missing cgroups: %j', (files, remedy) => {
    expect(cgroupRemedy('ann', machineWith(files))).toMatch(remedy);
  });

  it('list a controller that systemd has not delegated', () => {
    const missingWith = (controllers) =>
      missingControllers(
        [{ directory: '/scope/own', mountPoint: '/sys/fs/cgroup', controllers: undefined }],
        machineWith({ ...unified, '/scope/own/cgroup.controllers': controllers }),
      );
    expect(missingWith('cpu memory pids\n')).toEqual([]);
    expect(missingWith('cpuset memory pids\n')).toMatchObject([
      { what: 'the cgroup controller cpu', remedy: expect.stringContaining('user@.service.d/delegate.conf') },
    ]);
  });

  it('load the module of a missing device at every boot', () => {
    expect(tunRemedy(machineWith({}))).toContain('/etc/modules-load.d/');
  });
});
