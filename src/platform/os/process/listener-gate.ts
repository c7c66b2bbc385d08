/**
 * The gate keeps other machines from reaching a program that shares the host's network, without any privilege. It is
 * a Perl process that runs the program's shim under a seccomp filter, which pauses each `bind` and `listen`. The gate
 * then binds that socket to the device `lo`, unless its port is exposed, and lets the call continue. The socket keeps
 * its address, so every loopback address still reaches it.
 *
 * The gate is the shim's parent, because Yama lets a process take the descriptors only of its descendants. It is no
 * security boundary: a program can leave the device again, or hide its descriptors.
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import type { ExposedPort } from '../../processes.ts';

/** The numbers of prctl(2), seccomp(2), bind(2) and listen(2). */
const callNumbers: Partial<Record<NodeJS.Architecture, string>> = {
  x64: '157 317 49 50',
  arm64: '167 277 200 201',
};
const probeMillisMax = 30_000;

/**
 * The numbers are Linux's: PR_SET_CHILD_SUBREAPER is 36, PR_SET_NO_NEW_PRIVS 38, SECCOMP_RET_USER_NOTIF 0x7fc00000,
 * pidfd_open(2) 434, pidfd_getfd(2) 438, SO_TYPE 3 and SO_BINDTODEVICE 25. The two ioctls receive a notification and
 * continue its call. A TCP socket has its port by `listen`. A UDP socket is reachable from `bind` on, and counts as a
 * client's if its port is ephemeral.
 */
const gateProgram = String.raw`
my ($prctl, $seccomp, $bind, $listen) = map $_ + 0, split / /, shift;
my %exposed = map { $_ => 1 } split /,/, shift;
my $filter = pack "(S C C L)*", 0x20, 0, 0, 0, 0x15, 2, 0, $bind, 0x15, 1, 0, $listen, 6, 0, 0, 0x7fff0000, 6, 0, 0, 0x7fc00000;
my $program = pack "S x6 P", length($filter) / 8, $filter;
my $calls = syscall $seccomp, 1, 8, $program;
$calls = syscall $seccomp, 1, 8, $program if $calls < 0 && syscall($prctl, 38, 1, 0, 0, 0) == 0;
open my $notices, "+<&=", $calls or die "cannot install the seccomp filter: $!\n";
syscall $prctl, 36, 1, 0, 0, 0;
my $shim = fork // die "cannot fork: $!\n";
exec { $ARGV[0] } @ARGV or die "cannot execute $ARGV[0]: $!\n" if !$shim;
@SIG{qw(HUP INT TERM)} = ("IGNORE") x 3;
$SIG{CHLD} = sub {};
sub confine {
  my ($thread, $call, $descriptor, $address) = unpack "x8 L x4 l x12 l x4 Q", shift;
  open my $status, "<", "/proc/$thread/status" or return;
  my ($pid) = map /^Tgid:\s*(\d+)/, <$status>;
  open my $owner, "<&=", syscall(434, $pid + 0, 0) or return;
  open my $socket, "+<&=", syscall(438, fileno $owner, $descriptor, 0) or return;
  my ($family, $port) = unpack "S n", getsockname $socket;
  return if $family != 2 && $family != 10;
  if ($call == $bind) {
    return if unpack("l", getsockopt $socket, 1, 3) != 2;
    open my $memory, "<", "/proc/$thread/mem" or return;
    sysseek $memory, $address + 2, 0 and sysread $memory, my $bytes, 2 or return;
    open my $range, "<", "/proc/sys/net/ipv4/ip_local_port_range" or return;
    my ($first, $last) = split " ", <$range>;
    $port = unpack "n", $bytes;
    return if $port == 0 || $port >= $first && $port <= $last;
  }
  setsockopt $socket, 1, 25, "lo" if !$exposed{($call == $bind ? "UDP" : "TCP") . $port};
}
for (;;) {
  while ((my $child = waitpid -1, 1) > 0) { exit if $child == $shim }
  vec(my $ready, $calls, 1) = 1;
  my $notice = "\0" x 80;
  select($ready, undef, undef, 5) > 0 and ioctl $notices, 0xc0502100, $notice or next;
  confine($notice);
  ioctl $notices, 0xc0182101, my $response = pack "a8 x12 L", $notice, 1;
}`;

/** Returns `command` under the gate. */
export function underGate(
  command: readonly string[],
  exposed: readonly ExposedPort[],
): [string, ...string[]] {
  const ports = exposed.map(({ protocol, port }) => `${protocol}${port}`).join(',');
  return ['perl', '-e', gateProgram, '--', callNumbers[process.arch] ?? '', ports, ...command];
}

/** Reports whether the gate works, which needs perl and Linux 5.7. Container runtimes often forbid pidfd_getfd(2). */
export async function canGate(): Promise<boolean> {
  if (callNumbers[process.arch] === undefined) return false;
  const check =
    'socket S, 2, 1, 0; bind S, pack "S x2 C4 x8", 2, 127, 0, 0, 1; listen S, 1; print getsockopt S, 1, 25';
  const [program, ...args] = underGate(['perl', '-e', check], []);
  const options = {
    env: { PATH: process.env['PATH'] },
    timeout: probeMillisMax,
    killSignal: 'SIGKILL',
  } as const;
  return await promisify(execFile)(program, args, options).then(
    ({ stdout }) => stdout.startsWith('lo'),
    () => false,
  );
}
