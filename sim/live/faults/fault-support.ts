/** Finds out what this machine lacks for the faults of a scenario, by trying each in a namespace of its own. */

import { spawn, type ChildProcess } from 'node:child_process';

import { UserError } from '../../../src/base/user-error.ts';
import { embedFile } from '../../../src/embed/embed-file.ts';
import { failureOf, isInstalled, outputOf, toolEnvironment } from '../../../src/host/namespaces/commands.ts';
import { installRemedy, moduleRemedy } from '../../../src/host/namespaces/remedies.ts';
import { optionalParts } from '../../../src/host/namespaces/support.ts';
import { spawnInUserNamespace, type IdMapping } from '../../../src/host/namespaces/user-namespace.ts';
import type { MachineFeature } from '../../scenario/actions/action.ts';
import type { Scenario, Step } from '../../scenario/scenario.ts';
import { relayNetworkScript } from './delay-relay.ts';
import { shapingScript, type Disciplines, type LineKind, type Shape } from './shaping-script.ts';

const sample: Shape = { latencyMillis: [1, 2], bytesPerSecond: 1e6, loss: 0.1 };

/** Exits with 0 if `ss` can close a connection. Without kernel support, `ss` itself reports no error. */
const resetProgram = embedFile(import.meta, 'can-reset-connections.cjs');

/**
 * Checks the features that the steps of a scenario need. `known` has the problems that the caller has found.
 * Returns the notes that the report needs because of those features.
 *
 * @throws UserError with exit code 2 that lists each step that the machine cannot perform, with its remedy
 */
export async function requireFaults(
  { file, timeline }: Pick<Scenario, 'file' | 'timeline'>,
  support: Pick<FaultSupport, 'checkResets' | 'checkShaping'>,
  known: Partial<Record<MachineFeature, string | undefined>>,
): Promise<readonly string[]> {
  const needed = new Set(timeline.flatMap(needsOf));
  const problems = {
    ...known,
    shaping: needed.has('shaping') ? await support.checkShaping() : undefined,
    resets: needed.has('resets') ? await support.checkResets() : undefined,
  };
  const errors = timeline.flatMap((step) => {
    const problem = needsOf(step)
      .map((feature) => problems[feature])
      .find(Boolean);
    return problem === undefined ? [] : `${file}:${step.line}: ${step.action.name} ${problem}`;
  });
  if (errors.length > 0) throw new UserError(errors.join('\n'), { exitCode: 2 });
  return needed.has('volumes')
    ? ['claims are in memory because a step fills one, so a crash keeps their unsynced writes']
    : [];
}

export function needsOf({ action, value }: Step): readonly MachineFeature[] {
  return action.real?.needs?.(value) ?? [];
}

type Spawn = (command: readonly string[]) => ChildProcess | Promise<ChildProcess>;

export class FaultSupport {
  readonly #spawn: Spawn;

  private constructor(spawnAsRoot: Spawn) {
    this.#spawn = spawnAsRoot;
  }

  /** Without `ids`, it needs root. */
  static of(ids: IdMapping | undefined): FaultSupport {
    return ids === undefined
      ? this.behind([])
      : new FaultSupport((command) => spawnInUserNamespace(ids, command));
  }

  /** `prefix` makes a command run as root, or as the root of a user namespace. */
  static behind(prefix: readonly string[]): FaultSupport {
    return new FaultSupport((command) => {
      const [program, ...args] = [...prefix, ...command];
      return spawn(program!, args, { env: toolEnvironment() });
    });
  }

  /** Returns why the switch cannot drop packets, or undefined if it can. */
  async checkFilter(): Promise<string | undefined> {
    const failure = await this.#try('nft add table bridge probe');
    return failure && `needs nftables (${failure}): ${optionalParts.nftables.remedy}`;
  }

  async checkResets(): Promise<string | undefined> {
    if (!isInstalled('ss')) return `needs the program ss: ${installRemedy(['ip'])}`;
    const failure = await this.#try('ip link set lo up; "$1" -e "$2"', process.execPath, resetProgram);
    return (
      failure &&
      `needs a kernel with CONFIG_INET_DIAG_DESTROY (${failure}): ${moduleRemedy(['tcp_diag'])}, or use \`cut\``
    );
  }

  async findDisciplines(): Promise<Disciplines> {
    const [netem, tbf] = await Promise.all([this.#tryLine('netem'), this.#tryLine('tbf')]);
    return { netem: netem === undefined, tbf: tbf === undefined };
  }

  /** Returns why packets cannot be delayed, or undefined if they can. */
  async checkShaping(): Promise<string | undefined> {
    const failure = (await this.#tryLine('netem')) && (await this.#tryLine('relay'));
    const remedy = isInstalled('nft')
      ? moduleRemedy(['nft_fwd_netdev', 'nft_numgen', 'sch_netem'])
      : installRemedy(['nft']);
    return (
      failure && `needs Linux 5.16 and nftables 1.0.1 or later, with netem or VXLAN (${failure}): ${remedy}`
    );
  }

  #tryLine(kind: LineKind): Promise<string | undefined> {
    const line = { kind, id: 1, device: 'lo' };
    const script = shapingScript([[{ key: '', device: 'lo', slot: 0, shape: sample }, line]], [line]);
    return this.#try(
      kind === 'relay' ? `${relayNetworkScript}\nexec 3</proc/self/ns/net\n${script}` : script,
    );
  }

  /** Returns the failure of a script, or undefined. */
  async #try(script: string, ...args: readonly string[]): Promise<string | undefined> {
    return failureOf(
      await outputOf(await this.#spawn(['unshare', '--net', 'sh', '-ec', script, 'sh', ...args])),
    );
  }
}
