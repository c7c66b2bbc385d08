import type { Size } from '../queue-policy.ts';
import { invalid, parseByTenant, type ByTenant } from './parameters.ts';
import { resourceNames, sizeTolerance } from './sizes.ts';
import type { Tenant } from './tenants.ts';

export const quotaRuleParameters = { nominal: '', borrow: '', lend: '', cohorts: '' };

type Resource = (typeof resourceNames)[number];

/** Amounts of some resources, or a fraction of the cluster's capacity in every resource. */
type Amount = Partial<Size> | number;

/** One tenant's quota of one resource. */
interface Quota {
  readonly nominal: number;
  /** The nominal quota plus the borrowing limit. */
  readonly ceiling: number;
  /** The part of the nominal quota that is not lent. */
  readonly guaranteed: number;
}

interface Member {
  readonly usage: Size | undefined;
  /** In the order of the covered resources. */
  readonly quotas: readonly Quota[];
  /** All members of the cohort, including this one. */
  readonly cohort: readonly Member[];
}

/** The quotas of Kueue's ClusterQueues, with one queue for each tenant. */
export class QuotaRules {
  readonly #nominal: ReadonlyMap<string, Amount>;
  readonly #borrow: ByTenant<Amount>;
  readonly #lend: ByTenant<Amount>;
  readonly #cohorts: ByTenant<string>;
  /** The resources that any nominal quota names, or all if there is none. The others have no quota. */
  readonly #covered: readonly Resource[];
  #members = new Map<string, Member>();

  constructor({ nominal, borrow, lend, cohorts }: typeof quotaRuleParameters) {
    const { listed, others } = parseAmounts('nominal', nominal);
    if (others !== undefined)
      throw invalid('nominal', nominal, 'a tenant in every entry, such as research=16gpu:web=25%');
    this.#nominal = listed;
    this.#borrow = parseAmounts('borrow', borrow);
    this.#lend = parseAmounts('lend', lend);
    this.#cohorts = parseByTenant('cohorts', cohorts, (cohort) => cohort);
    const names = (resource: Resource, amount: Amount | undefined): boolean =>
      typeof amount === 'number' ? amount > 0 : amount?.[resource] !== undefined;
    const named = resourceNames.filter((resource) =>
      [...listed.values()].some((amount) => names(resource, amount)),
    );
    this.#covered = named.length > 0 ? named : resourceNames;
    for (const [name, text, limits] of [
      ['borrow', borrow, this.#borrow],
      ['lend', lend, this.#lend],
    ] as const) {
      const amounts = [...limits.listed.values(), limits.others].filter(
        (amount) => typeof amount === 'object',
      );
      if (
        resourceNames.some(
          (resource) =>
            !this.#covered.includes(resource) && amounts.some((amount) => names(resource, amount)),
        )
      )
        throw invalid(name, text, 'only resources that have a nominal quota');
    }
  }

  /** Recomputes the quotas. The tenants without a nominal quota share equally what the others leave. */
  update(tenants: ReadonlyMap<string, Tenant>, capacity: Size): void {
    const names = new Set([...this.#nominal.keys(), ...tenants.keys()]);
    const resolve = (amount: Amount | undefined, resource: Resource): number | undefined =>
      typeof amount === 'number' ? amount * capacity[resource] : amount?.[resource];
    const equalShares = this.#covered.map((resource) => {
      let left = capacity[resource];
      for (const amount of this.#nominal.values()) left -= resolve(amount, resource) ?? 0;
      return Math.max(0, left) / (names.size - this.#nominal.size);
    });
    const cohorts = new Map<string, Member[]>();
    this.#members = new Map();
    for (const name of names) {
      const quotas = this.#covered.map((resource, i): Quota => {
        const limit = ({ listed, others }: ByTenant<Amount>): number =>
          resolve(listed.get(name) ?? others, resource) ?? Infinity;
        const nominal = this.#nominal.has(name)
          ? (resolve(this.#nominal.get(name), resource) ?? 0)
          : equalShares[i]!;
        return {
          nominal,
          ceiling: nominal + limit(this.#borrow),
          guaranteed: Math.max(0, nominal - limit(this.#lend)),
        };
      });
      const cohortName = this.#cohorts.listed.get(name) ?? this.#cohorts.others ?? '';
      const cohort = cohorts.get(cohortName) ?? [];
      const member = { usage: tenants.get(name)?.usage, quotas, cohort };
      cohort.push(member);
      cohorts.set(cohortName, cohort);
      this.#members.set(name, member);
    }
  }

  /** Reports whether the tenant could add a job of this size without borrowing. */
  isWithinNominal(tenant: string, size: Size): boolean {
    const { usage, quotas } = this.#members.get(tenant)!;
    return this.#covered.every(
      (resource, i) =>
        size[resource] === 0 || !exceeds(usage![resource] + size[resource], quotas[i]!.nominal),
    );
  }

  /** Reports whether the tenant is above its nominal quota in a resource that both sizes include. */
  borrowsAnyOf(tenant: string, size: Size, other: Size): boolean {
    const { usage, quotas } = this.#members.get(tenant)!;
    return this.#covered.some(
      (resource, i) =>
        size[resource] > 0 && other[resource] > 0 && exceeds(usage![resource], quotas[i]!.nominal),
    );
  }

  /** Reports whether the tenant's borrowing limit and the unused quota of its cohort allow a job of this size. */
  admits(tenant: string, size: Size): boolean {
    const member = this.#members.get(tenant)!;
    return this.#covered.every((resource, i) => {
      if (size[resource] === 0) return true;
      const wanted = member.usage![resource] + size[resource];
      if (exceeds(wanted, member.quotas[i]!.ceiling)) return false;
      if (!exceeds(wanted, member.quotas[i]!.guaranteed)) return true;
      let lent = 0;
      let drawn = 0;
      for (const other of member.cohort) {
        const { nominal, guaranteed } = other.quotas[i]!;
        lent += nominal - guaranteed;
        drawn += Math.max(0, (other === member ? wanted : (other.usage?.[resource] ?? 0)) - guaranteed);
      }
      return !exceeds(drawn, lent);
    });
  }

  sharesCohort(a: string, b: string): boolean {
    return this.#members.get(a)!.cohort === this.#members.get(b)!.cohort;
  }
}

/** Equal shares of a capacity may add up to slightly less than that capacity. */
function exceeds(amount: number, limit: number): boolean {
  return amount > limit * (1 + 1e-12) + sizeTolerance;
}

function parseAmounts(name: string, text: string): ByTenant<Amount> {
  return parseByTenant(name, text, (value): Amount => {
    if (value === '0') return 0;
    const percent = /^(\d+(?:\.\d+)?)%$/.exec(value)?.[1];
    if (percent !== undefined) return Number(percent) / 100;
    const [all, cpus, gib, gpus] =
      /^(?:(\d+(?:\.\d+)?)c)?(?:(\d+(?:\.\d+)?)g)?(?:(\d+(?:\.\d+)?)gpu)?$/.exec(value) ?? [];
    if (!all) throw invalid(name, text, 'amounts by tenant, such as research=64c256g8gpu:web=16c:batch=25%');
    return {
      ...(cpus !== undefined && { cpus: Number(cpus) }),
      ...(gib !== undefined && { memoryBytes: Number(gib) * 2 ** 30 }),
      ...(gpus !== undefined && { gpus: Number(gpus) }),
    };
  });
}
