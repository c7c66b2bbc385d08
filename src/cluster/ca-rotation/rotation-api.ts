/** The requests and responses of `drydock certs rotate-ca`, and what nodes read and report. */

import type { Stage } from './root-keys.ts';

/** GET returns a RotationStatus. POST starts or resumes a rotation, with the parameters `grace` and `pause`. */
export const rotationPath = '/drydock/ca-rotation';
/** POST stops waiting for the nodes and objects that have not caught up with the stage in the parameter `stage`. */
export const skipPath = `${rotationPath}/skip`;
/** GET returns a NodeTrust. It is not a ConfigMap, because the permission to write that would give every kubelet. */
export const nodeTrustPath = '/drydock/cluster-ca';

/** client-go reads its token file once a minute. */
export const graceSecondsDefault = 60;
export const graceSecondsMax = 86_400;

/** The annotation in which an agent reports its progress. */
export const progressAnnotation = 'drydock.dev/cluster-ca';
/** The progress of a node whose cluster has its first CA. */
export const unrotated = 'initial';

/** Returns what a host reports once it has completed a stage of the rotation to the CA with the pin `pin`. */
export function progressOf(pin: string, stage: Stage): string {
  return `${pin.slice(0, 16)}/${stage}`;
}

export interface NodeTrust {
  /** Absent until the first rotation. */
  readonly rotation?: {
    readonly pin: string;
    readonly stage: Stage;
    /** The CAs to trust, as PEM. */
    readonly bundle: string;
    /** The cluster CA and the kubelet serving CA that sign now, as PEM. */
    readonly issuers: string;
  };
}

/** A host or an object that has not caught up with the current stage. */
export interface Straggler {
  readonly kind: 'server' | 'node' | 'ConfigMap' | 'Secret' | 'keyring';
  readonly name: string;
  readonly problem?: string;
}

export function labelOf({ kind, name }: Straggler): string {
  return `${kind} ${name}`;
}

export function describeStragglers(stragglers: readonly Straggler[]): string {
  return stragglers
    .map((one) => labelOf(one) + (one.problem === undefined ? '' : ` (${one.problem})`))
    .join(', ');
}

/** The store would still count a server that cannot connect, and the old key would still decrypt Secrets. */
export function isSkippable({ kind }: Straggler): boolean {
  return kind !== 'server' && kind !== 'keyring';
}

/** The field names appear in `drydock certs rotate-ca --status --json`. */
export interface RotationStatus {
  readonly stage: 'none' | Stage | 'complete';
  /** The pin of the newest CA. */
  readonly pin: string;
  /** Whether the rotation stays in the stage `trust` until it is resumed. */
  readonly paused: boolean;
  readonly waitingFor: readonly Straggler[];
  /** Revoked nodes, and the nodes and objects that `--force` has skipped, unless they have caught up. */
  readonly leftBehind: readonly Straggler[];
}
