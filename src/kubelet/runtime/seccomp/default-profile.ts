import { hasCapability } from '../isolation/capabilities.ts';
import type { ContainerSecurity } from '../runtime.ts';
import type { SeccompArgument, SeccompProfile, SeccompRule } from './profile.ts';
import type { Architecture } from './system-calls.ts';

/**
 * System calls that require a capability, because namespaces do not isolate them or they have a history of
 * vulnerabilities.
 */
const callsByCapability: Readonly<Record<string, string>> = {
  BPF: 'bpf',
  DAC_READ_SEARCH: 'open_by_handle_at',
  PERFMON: 'perf_event_open',
  SYSLOG: 'syslog',
  SYS_ADMIN: `bpf clone3 fanotify_init fsconfig fsmount fsopen fspick lookup_dcookie mount mount_setattr move_mount open_tree
    perf_event_open quotactl quotactl_fd setdomainname sethostname setns syslog umount2 unshare`,
  SYS_BOOT: 'reboot',
  SYS_CHROOT: 'chroot',
  SYS_MODULE: 'delete_module finit_module init_module',
  SYS_NICE: 'get_mempolicy mbind set_mempolicy set_mempolicy_home_node',
  SYS_PACCT: 'acct',
  SYS_PTRACE: 'kcmp pidfd_getfd process_madvise',
  SYS_RAWIO: 'ioperm iopl',
  SYS_TIME: 'clock_settime settimeofday',
  SYS_TTY_CONFIG: 'vhangup',
};

/**
 * System calls that are always denied. Keyrings and io_uring are not namespaced, and the rest affect the
 * whole machine or are obsolete.
 */
const forbidden = `_sysctl add_key afs_syscall create_module get_kernel_syms getpmsg io_uring_enter io_uring_register
  io_uring_setup kexec_file_load kexec_load keyctl migrate_pages move_pages nfsservctl pivot_root putpmsg query_module request_key
  security swapoff swapon sysfs tuxcall uselib userfaultfd ustat vserver`;

/** CLONE_NEWNS, NEWCGROUP, NEWUTS, NEWIPC, NEWUSER, NEWPID and NEWNET. */
const newNamespaces = 0x7e02_0000;
const noSuchCall = 38;
const addressFamilies = { kernelCrypto: 38, hypervisor: 40 };
/**
 * The allowed arguments of personality(2): PER_LINUX and PER_LINUX32, each with and without UNAME26, and the
 * query value.
 */
const personalities = [0, 0x8, 0x2_0000, 0x2_0008, 0xffff_ffff];

/**
 * Returns the `RuntimeDefault` profile. It allows the same calls as containerd does (contrib/seccomp), but is
 * defined by listing those that are denied. Denied calls fail with EPERM.
 */
export function defaultProfile(security: ContainerSecurity, { callNumbers }: Architecture): SeccompProfile {
  const isAdministrator = hasCapability(security, 'SYS_ADMIN');
  const denied = new Set([...splitWords(forbidden), ...Object.values(callsByCapability).flatMap(splitWords)]);
  for (const [capability, calls] of Object.entries(callsByCapability)) {
    if (hasCapability(security, capability)) for (const call of splitWords(calls)) denied.delete(call);
  }
  const first = (op: string, value: number, valueTwo = 0): readonly SeccompArgument[] => [
    { index: 0, op, value, valueTwo },
  ];
  const allowIf = (name: string, args: readonly SeccompArgument[]): SeccompRule => ({
    names: [name],
    action: 'SCMP_ACT_ALLOW',
    args,
  });
  const { kernelCrypto, hypervisor } = addressFamilies;
  const conditional = [
    ...personalities.map((value) => allowIf('personality', first('SCMP_CMP_EQ', value))),
    ...[
      first('SCMP_CMP_LT', kernelCrypto),
      first('SCMP_CMP_EQ', kernelCrypto + 1),
      first('SCMP_CMP_GT', hypervisor),
    ].map((args) => allowIf('socket', args)),
    ...(isAdministrator ? [] : [allowIf('clone', first('SCMP_CMP_MASKED_EQ', newNamespaces, 0))]),
  ];
  const decided = new Set([...denied, ...conditional.flatMap(({ names }) => names)]);
  return {
    defaultAction: 'SCMP_ACT_ERRNO',
    syscalls: [
      { names: [...callNumbers.keys()].filter((name) => !decided.has(name)), action: 'SCMP_ACT_ALLOW' },
      ...conditional,
      // A filter cannot inspect clone3's flags, which are in memory. ENOSYS makes C libraries fall back to
      // `clone`.
      ...(isAdministrator ? [] : [{ names: ['clone3'], action: 'SCMP_ACT_ERRNO', errnoRet: noSuchCall }]),
    ],
  };
}

function splitWords(text: string): readonly string[] {
  return text.split(/\s+/);
}
