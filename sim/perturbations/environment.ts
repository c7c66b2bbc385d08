/** What perturbations need from a Host and the World, which both depend on this directory. */

import type { Identity } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { FaultHits } from '../core/fault-hits.ts';
import type { HttpListener } from '../network/http-tap.ts';

/** The process that sends a request: a host's main process, or a container. */
export interface Sender {
  readonly isUp: boolean;
  /** The number of times that it has started. */
  readonly epoch: number;
  kill(): void;
  restart(): void;
}

export interface PerturbedHost extends Sender {
  readonly name: string;
  platformAs(identity: Identity): Platform;
}

export interface PerturbedWorld {
  readonly now: number;
  readonly hits: FaultHits;
  readonly fabric: { readonly httpListener: HttpListener | undefined };
  schedule(delayMillis: number, kind: string, fire: () => void): unknown;
}
