import type { DetailKey } from './details.ts';

/** Whether a run showed a finding, it rests on a guess about the application, or the manifests alone show it. */
export type Basis = 'simulated' | 'inferred' | 'static';

export type Trait =
  /** A replacement pod would not repair it. */
  | 'broken-route'
  /** It would turn any loss of a pod into an outage, so it is reported instead of that loss. */
  | 'decisive'
  /** Kubernetes needs time to notice it, so no manifest prevents a partial outage. */
  | 'detected-late'
  /** Another finding about the same object can explain it. */
  | 'symptom'
  | 'host-failure'
  /** It cannot explain why a wait failed. */
  | 'incidental';

export interface CauseEntry {
  /** The highest severity that a finding can have. */
  readonly severity: 'error' | 'warning';
  /** The basis of a finding whose diagnosis does not set one. */
  readonly basis: Basis;
  /** The field to change, or '' for the object. `pod` is the pod's spec, and `container` the finding's container. */
  readonly field: string;
  /** The file in sim/application/remedies that must have its patches. */
  readonly patch: 'route' | 'container' | 'replica' | 'none';
  /** The details that every diagnosis must have, and on which its patches may rely. */
  readonly details: readonly DetailKey[];
  /** The key of a behaviour on which it can depend. If that key is guessed, the basis is `inferred`. */
  readonly restsOn?: 'depends-on' | 'port' | 'memory' | 'exit' | 'start' | 'quorum';
  readonly traits?: readonly Trait[];
  /** The explanation in docs/reference/causes.md and in SARIF rules. */
  readonly text: string;
}

export type CauseEntries = Readonly<Record<string, CauseEntry>>;

/** Unless its entry differs, a cause points to the whole object, has no patch and requires no details. */
const defaults = { field: '', patch: 'none', details: [] } as const;

export const simulatedError = { ...defaults, severity: 'error', basis: 'simulated' } as const;
export const simulatedWarning = { ...defaults, severity: 'warning', basis: 'simulated' } as const;
export const staticError = { ...defaults, severity: 'error', basis: 'static' } as const;
export const staticWarning = { ...defaults, severity: 'warning', basis: 'static' } as const;
