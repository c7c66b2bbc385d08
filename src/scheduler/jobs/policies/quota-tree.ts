import type { Size } from '../queue-policy.ts';
import { resourceNames } from './sizes.ts';

export type Resource = (typeof resourceNames)[number];

/** A weight of 0 counts as this, so that such borrowers rank behind all others but still compare with each other. */
const weightMin = 1e-30;

/** Converts to bytes or thousandths. Integers keep sums exact, and rounding up lets equal shares cover a cluster. */
export function unitsOf(resource: Resource, amount: number): number {
  return Math.ceil(amount * (resource === 'memoryBytes' ? 1 : 1000) - 0.01);
}

/** The quota of one resource in a queue or a cohort, in the units of `unitsOf`. */
export class Quota {
  /** For a cohort, this includes what its members lend. */
  nominal = 0;
  /** For a cohort, this is what its members use beyond the quota that they do not lend. */
  used = 0;
  readonly #parent: Quota | undefined;
  readonly #borrowMax: number;
  readonly #lendMax: number;

  constructor(parent: Quota | undefined, nominal: number, borrowMax: number, lendMax: number) {
    this.#parent = parent;
    this.#borrowMax = borrowMax;
    this.#lendMax = lendMax;
    this.#grant(nominal);
  }

  get #unlent(): number {
    return Math.max(0, this.nominal - this.#lendMax);
  }

  /** The amount that can be added now. */
  get available(): number {
    if (this.#parent === undefined) return this.nominal - this.used;
    const offered = Math.max(0, this.#unlent - this.used) + Math.max(0, this.#parent.available);
    return Math.min(offered, this.nominal + this.#borrowMax - this.used);
  }

  /** The amount that would be available if no job ran. */
  get reachable(): number {
    if (this.#parent === undefined) return this.nominal;
    return Math.min(this.#unlent + this.#parent.reachable, this.nominal + this.#borrowMax);
  }

  /** The borrowed amount, as a fraction of what the cohort can lend. */
  get borrowedShare(): number {
    const lendable = this.#parent?.reachable ?? 0;
    return lendable > 0 ? Math.max(0, this.used - this.nominal) / lendable : 0;
  }

  use(amount: number): void {
    this.#parent?.use(this.#partOfCohort(amount));
    this.used += amount;
  }

  /** Returns the number of levels up to the first nominal quota with room for the amount, or else up to the root. */
  levelsToFit(amount: number): number {
    if (this.#parent === undefined || this.used + amount <= this.nominal) return 0;
    return 1 + this.#parent.levelsToFit(this.#partOfCohort(amount));
  }

  #partOfCohort(amount: number): number {
    const beyond = this.used - this.#unlent;
    return Math.max(0, beyond + amount) - Math.max(0, beyond);
  }

  #grant(amount: number): void {
    const unlent = this.#unlent;
    this.nominal += amount;
    if (this.#parent !== undefined) this.#parent.#grant(amount - (this.#unlent - unlent));
  }
}

/** A tenant's queue, or a cohort of queues and other cohorts. */
export class QuotaNode {
  /** From the root down to this node. */
  readonly path: readonly QuotaNode[];
  readonly quotas: ReadonlyMap<Resource, Quota>;
  readonly #weight: number;
  #share: number | undefined;

  constructor(parent: QuotaNode | undefined, quotas: ReadonlyMap<Resource, Quota>, weight: number) {
    this.path = [...(parent?.path ?? []), this];
    this.quotas = quotas;
    this.#weight = Math.max(weight, weightMin);
  }

  /** The weighted dominant share of what it borrows. */
  get share(): number {
    if (this.#share !== undefined) return this.#share;
    let share = 0;
    for (const { borrowedShare } of this.quotas.values()) share = Math.max(share, borrowedShare);
    return (this.#share = share / this.#weight);
  }

  use(size: Size, sign: 1 | -1): void {
    for (const node of this.path) node.#share = undefined;
    for (const [resource, quota] of this.quotas) quota.use(sign * unitsOf(resource, size[resource]));
  }

  /** Calls `read` while a job of this size is added (1) or removed (-1). */
  supposing<T>(size: Size, sign: 1 | -1, read: () => T): T {
    this.use(size, sign);
    const result = read();
    this.use(size, sign === 1 ? -1 : 1);
    return result;
  }

  /** Returns the resources of a job that have a quota and pass the test. */
  resourcesOf(size: Size, test: (quota: Quota, amount: number) => boolean = () => true): Resource[] {
    return resourceNames.filter((resource) => {
      const quota = this.quotas.get(resource);
      return quota !== undefined && size[resource] > 0 && test(quota, unitsOf(resource, size[resource]));
    });
  }

  lacking(size: Size): Resource[] {
    return this.resourcesOf(size, ({ available }, amount) => amount > available);
  }

  /** Returns 0 if a job fits the nominal quota, 1 if it must borrow from the cohort, and so on up to the root. */
  levelsToFit(size: Size): number {
    let levels = 0;
    for (const [resource, quota] of this.quotas)
      if (size[resource] > 0) levels = Math.max(levels, quota.levelsToFit(unitsOf(resource, size[resource])));
    return levels;
  }

  borrowsAnyOf(resources: readonly Resource[]): boolean {
    return resources.some((resource) => this.quotas.get(resource)!.levelsToFit(0) > 0);
  }

  /** Returns the highest node of this path that does not contain `other`, which must be another queue. */
  sideAgainst(other: QuotaNode): QuotaNode {
    return this.path.find((node, depth) => node !== other.path[depth])!;
  }

  /** Returns the part of this node's path below the cohorts that it shares with `other`. */
  branchFrom(other: QuotaNode): readonly QuotaNode[] {
    return this.path.filter((node, depth) => node !== other.path[depth]);
  }
}

/**
 * Returns the first of some entries, one per queue, as each cohort selects among the winners of its members.
 * `compare` receives the depth of those members.
 */
export function selectByCohort<T extends { readonly queue: QuotaNode }>(
  entries: readonly T[],
  compare: (a: T, b: T, depth: number) => number,
  depth = 0,
): T | undefined {
  if (entries.length <= 1) return entries[0];
  return [...Map.groupBy(entries, ({ queue }) => queue.path[depth]).values()]
    .map((members) => selectByCohort(members, compare, depth + 1)!)
    .reduce((best, each) => (compare(each, best, depth) < 0 ? each : best));
}
