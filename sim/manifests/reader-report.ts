/** What reading an input shows without a run. The parts that could not be read are `Unsimulated` instead. */

import type { Release } from './manifest.ts';

/** The real deployment would fail at this object, release or file. */
export interface ReaderFinding extends Release {
  readonly cause: 'deploy-failure' | 'invalid-object';
  readonly message: string;
  readonly remedy: string;
}

export interface ObjectName {
  readonly kind: string;
  /** Undefined if the object is cluster-scoped, or may be applied to any namespace. */
  readonly namespace?: string | undefined;
  readonly name: string;
}

/** An object without which Flux or Argo CD cannot deploy a release. It may exist outside the input. */
export interface ReleaseReference extends ObjectName {
  readonly from: Release;
}

export interface ReaderReport {
  readonly findings: readonly ReaderFinding[];
  readonly references: readonly ReleaseReference[];
  /** The objects that references can resolve to, including those that are not applied. */
  readonly defined: readonly ObjectName[];
}
