import type { LimitValues } from '../../../src/base/limits.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { clusterSimplifications } from './cluster-simplifications.ts';
import { simplificationsOf } from './simplifications.ts';

/** A scenario of hosts that form no cluster. */
interface BareScenario {
  readonly instances?: number;
  readonly limits?: LimitValues;
  readonly timeline: readonly object[];
  readonly duration: string;
}

export type Shrinkable = RawScenario | BareScenario;

export function isBare(scenario: Shrinkable): scenario is BareScenario {
  return !('cluster' in scenario);
}

/** Reports whether a candidate scenario still has the failure being shrunk. */
export type StillFails<S> = (candidate: S) => Promise<boolean>;

export interface ShrinkOptions<S> {
  /** Maximum number of candidate runs. */
  readonly runsMax: number;
  /**
   * Keeps the objects, nodes and behaviours. A scenario's own expectation would fail without them for another
   * reason.
   */
  readonly keepsCluster?: boolean;
  /** Keeps the steps that change the desired state, such as `scale`, for the same reason. */
  readonly keepsChanges?: boolean;
  /** Called after each candidate has run. */
  readonly tried?: (smallest: S, runs: number, failed: boolean) => void;
}

export interface Shrunk<S> {
  readonly scenario: S;
  readonly runs: number;
  /** True if no further simplification preserves the failure; false if `runsMax` was reached first. */
  readonly minimal: boolean;
}

/**
 * Returns the smallest failing scenario that it can find. It removes limits, steps and objects by delta
 * debugging (Zeller and Hildebrandt, 2002), then applies each simplification, and repeats until nothing more
 * preserves the failure.
 *
 * `failing` must fail. The candidates depend only on it, so shrinking is deterministic.
 */
export async function shrink<S extends Shrinkable>(
  failing: S,
  stillFails: StillFails<S>,
  { runsMax, keepsCluster = false, keepsChanges = false, tried }: ShrinkOptions<S>,
): Promise<Shrunk<S>> {
  let smallest = failing;
  let runs = 0;
  const attempt = async (candidate: S): Promise<boolean> => {
    if (runs >= runsMax) return false;
    runs++;
    const failed = await stillFails(candidate);
    if (failed) smallest = candidate;
    tried?.(smallest, runs, failed);
    return failed;
  };
  const lists: readonly ListKey[] = keepsCluster ? ['timeline'] : ['timeline', 'objects', 'behaviours'];
  const applicable = (
    isBare(failing)
      ? bareSimplifications
      : [...(keepsCluster ? [] : clusterSimplifications), ...simplificationsOf(failing)]
  ) as readonly ((scenario: Shrinkable) => S | undefined)[];
  for (;;) {
    const before: Shrinkable = smallest;
    const { limits = {} } = isBare(before) ? before : before.cluster;
    await dropItems(Object.entries(limits), (rest) =>
      attempt(
        isBare(before)
          ? withLimits(smallest, rest)
          : { ...smallest, cluster: withLimits(before.cluster, rest) },
      ),
    );
    for (const list of lists) {
      const isKept = (item: object): boolean =>
        keepsChanges && list === 'timeline' && changes.some((action) => action in item);
      const items: Partial<Record<ListKey, readonly object[]>> = smallest;
      await dropItems(items[list] ?? [], (rest) => attempt({ ...smallest, [list]: rest }), isKept);
    }
    for (const simplify of applicable) {
      // Repeat a successful simplification, for example to halve the clients again.
      for (let next = simplify(smallest); next !== undefined; next = simplify(smallest)) {
        if (!(await attempt(next))) break;
      }
    }
    if (smallest === before) break;
  }
  return { scenario: smallest, runs, minimal: runs < runsMax };
}

function withLimits<T extends object>(holder: T, limits: readonly [string, number][]): T {
  const { limits: _, ...rest } = holder as { readonly limits?: unknown };
  return { ...rest, ...(limits.length > 0 && { limits: Object.fromEntries(limits) }) } as T;
}

const bareSimplifications: readonly ((scenario: BareScenario) => BareScenario | undefined)[] = [
  ({ instances, ...rest }) => (instances === undefined ? undefined : rest),
];

/** The actions that change the desired state of the cluster. */
const changes = ['apply', 'patch', 'scale', 'rollout', 'delete', 'join'];

type ListKey = 'timeline' | 'objects' | 'behaviours';

/** Tries to remove halves of a list, then quarters, and so on down to single items. */
async function dropItems<T>(
  list: readonly T[],
  attempt: (rest: readonly T[]) => Promise<boolean>,
  isKept: (item: T) => boolean = () => false,
): Promise<void> {
  let all = list;
  const items = (): readonly number[] => all.flatMap((item, i) => (isKept(item) ? [] : i));
  for (let chunk = Math.ceil(items().length / 2); chunk >= 1; chunk = Math.floor(chunk / 2)) {
    for (let from = 0; from < items().length;) {
      const dropped = new Set(items().slice(from, from + chunk));
      const without = all.filter((_, i) => !dropped.has(i));
      if (await attempt(without)) all = without;
      else from += chunk;
    }
  }
}
