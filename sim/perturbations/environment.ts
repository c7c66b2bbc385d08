/** What perturbations need from a Host and the World, which both depend on this directory. */

import type { Identity } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { FaultHits } from '../core/fault-hits.ts';
import type { HttpListener } from '../network/http-tap.ts';

export interface PerturbedHost {
  readonly name: string;
  readonly isUp: boolean;
  /** The number of times that the host has booted. */
  readonly epoch: number;
  kill(): void;
  restart(): void;
  platformAs(identity: Identity): Platform;
}

export interface PerturbedWorld {
  readonly now: number;
  readonly hits: FaultHits;
  readonly fabric: { readonly httpListener: HttpListener | undefined };
  schedule(delayMillis: number, kind: string, fire: () => void): unknown;
}
