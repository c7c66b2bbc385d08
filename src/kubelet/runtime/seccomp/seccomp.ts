/**
 * Restricts a container's system calls (`securityContext.seccompProfile`).
 *
 * An OCI runtime receives the profile and installs it. The other isolation levels must do that themselves, but
 * Node.js cannot install a filter, and a filter applies only to the installing process and its descendants.
 * So the last step before a container's command is a short Perl program (loader.ts) that installs the filter
 * and then executes the command. Debian always includes Perl. profile.ts parses profiles, default-profile.ts
 * defines `RuntimeDefault`, and filter.ts compiles them to BPF.
 *
 * Invariant: a container that specifies a profile runs with its filter or does not run.
 */

import { must } from '../../../base/assert.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import type { Platform } from '../../../platform/platform.ts';
import { readFileIfExists } from '../files.ts';
import { RuntimeError } from '../runtime.ts';
import type { ContainerSecurity } from '../runtime.ts';
import { defaultProfile } from './default-profile.ts';
import { compileFilter } from './filter.ts';
import { lastStepArguments } from './loader.ts';
import type { SeccompFilter } from './loader.ts';
import { parseProfile } from './profile.ts';
import type { SeccompProfile } from './profile.ts';
import { architectures } from './system-calls.ts';
import type { Architecture } from './system-calls.ts';

/** The directory of `Localhost` profiles, as in the upstream kubelet. */
export const defaultProfileDirectory = '/var/lib/kubelet/seccomp';

export class Seccomp {
  /** The numbers of the system calls that perl makes. Undefined if perl is missing or cannot install filters. */
  readonly perlCalls: { readonly capset: number; readonly prctl: number } | undefined;
  readonly #platform: Platform;
  readonly #architecture: Architecture;
  readonly #directory: string;

  /**
   * Checks that perl can install filters, and passes the reason to `reportProblem` if not. Returns undefined on
   * an unknown architecture.
   */
  static async detect(
    platform: Platform,
    toolPath: string,
    reportProblem: (problem: string) => void,
    directory = defaultProfileDirectory,
  ): Promise<Seccomp | undefined> {
    const run = async (...command: readonly [string, ...string[]]) => {
      let text = '';
      const child = await platform.processes.spawn({
        command: ['sh', '-c', 'exec "$@"', 'drydock-seccomp', ...command],
        environment: { PATH: toolPath },
        workingDirectory: '/',
        output: (_stream, bytes) => void (text += decodeUtf8(bytes)),
      });
      return { ...(await child.exited), output: text.trim() };
    };
    const { output: machine } = await run('uname', '-m');
    const architecture = architectures.find((each) => each.machine === machine);
    if (architecture === undefined) {
      reportProblem(`seccomp is not supported on the architecture ${machine}`);
      return undefined;
    }
    const filter = { program: allowAll, prctl: must(architecture.callNumbers.get('prctl')) };
    const perl = ['setpriv', '--no-new-privs', 'perl'] as const;
    const { exitCode, output } = await run(...perl, ...lastStepArguments({ filter }), 'true');
    if (exitCode !== 0)
      reportProblem(exitCode === 127 ? 'perl, which installs the filters, is not installed' : output);
    return new Seccomp(platform, architecture, directory, exitCode === 0);
  }

  private constructor(platform: Platform, architecture: Architecture, directory: string, hasPerl: boolean) {
    const numberOf = (name: string): number => must(architecture.callNumbers.get(name));
    this.perlCalls = hasPerl ? { capset: numberOf('capset'), prctl: numberOf('prctl') } : undefined;
    this.#platform = platform;
    this.#architecture = architecture;
    this.#directory = directory;
  }

  /**
   * Returns the container's profile, or undefined if it is unconfined. Rejects with 'InvalidArgument' if its
   * profile is missing or invalid.
   */
  async profileFor(security: ContainerSecurity): Promise<SeccompProfile | undefined> {
    const { seccompProfile, privileged } = security;
    if (seccompProfile === undefined || privileged === true) return undefined;
    return seccompProfile.startsWith('Localhost/')
      ? await this.#read(seccompProfile.slice('Localhost/'.length))
      : defaultProfile(security, this.#architecture);
  }

  /** Compiles the result of `profileFor`. */
  async filterFor(security: ContainerSecurity = {}): Promise<SeccompFilter | undefined> {
    const profile = await this.profileFor(security);
    if (profile === undefined) return undefined;
    return {
      program: compileFilter(profile, this.#architecture).toHex(),
      prctl: must(this.#architecture.callNumbers.get('prctl')),
    };
  }

  async #read(name: string): Promise<SeccompProfile> {
    const path = `${this.#directory}/${name}`;
    const bytes = await readFileIfExists(this.#platform.disk, path);
    if (bytes === undefined) throw new RuntimeError('InvalidArgument', `seccomp profile ${path} not found`);
    return parseProfile(decodeUtf8(bytes), path);
  }
}

/** A filter that allows every call. Its only instruction returns SECCOMP_RET_ALLOW. */
const allowAll = '060000000000ff7f';
