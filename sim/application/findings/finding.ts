/** sim/application/findings groups what the runs of an application showed by cause and object. */

import type { Details } from '../../cluster/causes/details.ts';
import type { Basis } from '../../cluster/causes/entry.ts';
import type { CauseName } from '../../cluster/causes/table.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import type { ObjectName } from '../../manifests/reader-report.ts';
import type { Culprit } from '../../cluster/service-report.ts';
import type { Severity } from '../../search/fail-on.ts';
import type { Origin } from '../trials.ts';

/** What a cause did in one run. */
export interface Effect {
  /** The longest time without a responding pod. */
  readonly outageMillis: number;
  readonly failedRequests: number;
  /** Set if the application did not start or recover, or a Service never answered. */
  readonly stall?: 'start' | 'recovery' | 'response';
}

export interface Remedy {
  readonly text: string;
  /** What must hold for the remedy to do no harm, as a clause that can follow "only if". */
  readonly condition?: string;
  /** Whether the test was repeated with this remedy as a patch. Otherwise it is only advice. */
  readonly isVerified: boolean;
  /** The longest outage of the finding's objects in its run with the patches, whatever the cause. */
  readonly outageMillisAfter?: number;
}

/** One cause at one object, from the run in which it was worst. A finding that the manifests show has no run. */
export interface Finding extends Effect, Partial<Origin> {
  /** `cause/Kind/namespace/name`. It does not depend on seeds, files or lines. */
  readonly id: string;
  readonly cause: CauseName;
  readonly severity: Severity;
  readonly basis: Basis;
  /** Set if the basis is `inferred`. `confirmation` has the lines of a behaviours file that state the guess. */
  readonly guess?: { readonly evidence: string; readonly confirmation: string };
  readonly message: string;
  readonly culprit?: Culprit;
  readonly file?: string;
  readonly line?: number;
  /** The objects involved other than pods, as `Kind namespace/name`. */
  readonly objects: readonly string[];
  /** The Services that failed requests, including those that only depend on the culprit. */
  readonly services: readonly string[];
  readonly details: Partial<Details>;
  readonly remedy?: Remedy | undefined;
  /** Set if the baseline lists it. */
  readonly isAccepted?: true;
  /** Set if it is accepted because the version of `--since` has it too. */
  readonly isExisting?: true;
}

export function findingId(cause: string, culprit: Culprit | undefined): string {
  return [cause, culprit?.kind, culprit?.namespace, culprit?.name]
    .filter((part) => part !== undefined)
    .join('/');
}

/** Reverses `findingId`, which leaves the kind, the namespace and the name in `subject`. A gap may add a detail there. */
export function splitId(id: string): { readonly cause: string; readonly subject: readonly string[] } {
  const [cause = '', ...subject] = id.split('/');
  return { cause, subject };
}

/** Returns what follows the culprit in an ID, or undefined if the ID is about another object. */
export function detailOf(id: string, culprit: Culprit): readonly string[] | undefined {
  const [{ subject }, own] = [splitId(id), splitId(findingId('', culprit)).subject];
  return own.every((part, i) => part === subject[i]) ? subject.slice(own.length) : undefined;
}

export function culpritLabel({ kind, namespace, name }: ObjectName): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

export function isCulprit(manifest: Manifest, culprit: Culprit | undefined): boolean {
  const { kind, metadata } = manifest.object;
  return (
    kind === culprit?.kind && metadata.name === culprit.name && namespaceOf(manifest) === culprit.namespace
  );
}
