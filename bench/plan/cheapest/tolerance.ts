/**
 * The obstacles that a search accepts, because the present cluster or every cluster has them.
 *
 * Invariants:
 * - A tolerance never changes, and `including` accepts at least what it did.
 * - Each list that it is given comes from one situation, such as the steps or one loss, so extents are never summed
 *   over situations.
 */

import type { Obstacle } from '../plan-types.ts';

/** What an obstacle affects. */
export type Subject =
  | { readonly application: string }
  | {
      readonly resource: string;
      /** Set for a load that the dump already has, which is accepted on that node only. */
      readonly node?: string;
    };

export interface Finding extends Omit<Obstacle, 'application'> {
  readonly subject: Subject;
}

/** The findings of one kind, about one subject, in one situation. */
interface Group {
  readonly findings: readonly Finding[];
  readonly kind: Finding['kind'];
  /** Groups are compared only within a scope. */
  readonly scope: string | undefined;
  /** The highest load in percent, or else the number of findings. */
  readonly extent: number;
}

export class Tolerance {
  static readonly none = new Tolerance([]);

  /** By the name of their subject. */
  readonly #accepted: ReadonlyMap<string, readonly Group[]>;
  /** The only domains in whose loss `no-room` is accepted, so that no further loss fails. */
  readonly #failingDomains: ReadonlySet<string | undefined>;

  private constructor(groups: readonly Group[]) {
    this.#accepted = Map.groupBy(groups, ({ findings }) => nameOfSubject(findings[0]!.subject));
    const losses = groups.filter(({ kind }) => kind === 'no-room');
    this.#failingDomains = new Set(losses.map(({ findings }) => findings[0]!.domain));
  }

  get isEmpty(): boolean {
    return this.#accepted.size === 0;
  }

  including(lists: readonly (readonly Finding[])[]): Tolerance {
    return new Tolerance([...[...this.#accepted.values()].flat(), ...lists.flatMap(groupsOf)]);
  }

  /** Returns the largest accepted extent in any scope, or 0. */
  extentOf(kind: Finding['kind'], subject: Subject): number {
    return this.#largest(subject, (group) => group.kind === kind);
  }

  /** Returns the findings of each group that exceeds what is accepted. */
  excessOf(list: readonly Finding[]): readonly Finding[] {
    return groupsOf(list).flatMap(({ findings, kind, scope, extent }) => {
      const { subject, domain } = findings[0]!;
      const accepted = this.#largest(subject, (group) => group.kind === kind && group.scope === scope);
      return extent > accepted || (kind === 'no-room' && !this.#failingDomains.has(domain)) ? findings : [];
    });
  }

  #largest(subject: Subject, counts: (group: Group) => boolean): number {
    const groups = this.#accepted.get(nameOfSubject(subject)) ?? [];
    return groups.filter(counts).reduce((most, { extent }) => Math.max(most, extent), 0);
  }
}

/** Returns the `application` of the public obstacle. */
export function nameOfSubject(subject: Subject): string {
  if ('application' in subject) return subject.application;
  return `${subject.resource} usage${subject.node === undefined ? '' : ` of ${subject.node}`}`;
}

function groupsOf(list: readonly Finding[]): readonly Group[] {
  const bySubject = [...Map.groupBy(list, ({ subject }) => nameOfSubject(subject)).values()];
  return bySubject
    .flatMap((some) => [...Map.groupBy(some, ({ kind }) => kind)])
    .map(([kind, findings]) => ({
      findings,
      kind,
      scope: scopeOf(findings[0]!),
      extent: findings.reduce((most, { percent = findings.length }) => Math.max(most, percent), 0),
    }));
}

function scopeOf({ kind, domain }: Finding): string | undefined {
  if (kind === 'overload') return domain;
  // After a restart, chance decides which domain has a pod.
  return kind === 'restart' && domain !== undefined ? 'any loss' : undefined;
}
