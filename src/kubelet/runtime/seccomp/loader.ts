import { embedFile } from '../../../embed/embed-file.ts';

/** A compiled filter. It must be small, because it is passed as a command-line argument. */
export interface SeccompFilter {
  /** The BPF program, in hexadecimal. */
  readonly program: string;
  /** The system call number of prctl(2) on this architecture. */
  readonly prctl: number;
}

interface LastStep {
  /** The filter to install, which requires CAP_SYS_ADMIN or no_new_privs. */
  readonly filter: SeccompFilter | undefined;
  /** The system call number of capset(2). If set, only the permitted capabilities are kept. */
  readonly capset?: number | undefined;
  /** If set, the environment is replaced by the values (`NAME=VALUE`) of that many variables E0, E1, ... */
  readonly variableCount?: number;
}

/**
 * Returns the arguments of perl that precede the command. perl makes the system calls that a shell cannot.
 * `file` contains `lastStepProgram`. Without it perl opens /dev/null, which a container may have removed.
 */
export function lastStepArguments(
  { filter, capset, variableCount }: LastStep,
  file?: string,
): readonly string[] {
  const values = [filter?.prctl, filter?.program, capset, variableCount];
  return [
    // -f keeps perl from loading a sitecustomize.pl of the image.
    '-f',
    ...(file === undefined ? ['-e', lastStepProgram, '--'] : [file]),
    ...values.map((value) => String(value ?? '')),
  ];
}

/**
 * The Perl program that runs last before the container's command. It first closes the descriptors that the
 * agent leaked, which a shell can do only up to 9. capget(2) is the call before capset(2), and 0x20080522 is
 * the version of their structures. PR_SET_SECCOMP is 22 and SECCOMP_MODE_FILTER is 2. `struct sock_fprog` is
 * a length and a pointer. Only execve is called once the filter is installed, so a profile does not need to
 * allow more than its program uses.
 */
export const lastStepProgram = embedFile(import.meta, 'last-step.pl');
