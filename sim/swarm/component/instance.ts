import type { ApiClient } from '../../../src/client/api-client.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Incarnation } from '../../engine/core/incarnation.ts';
import type { Host } from '../../engine/host.ts';
import type { Request } from './api/connection.ts';
import type { Effect } from './call-faults.ts';
import type { Seen } from './seen.ts';

/** One process lifetime of the component. Its host, with the disk and the clock, outlives it. */
export interface Instance {
  readonly host: Host;
  readonly incarnation: Incarnation;
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly seen: Seen;
  /** Its calls, oldest first. */
  readonly calls: Call[];
  readonly startedAtMillis: number;
}

export interface Call extends Request {
  readonly instance: Instance;
  readonly sentAtMillis: number;
  readonly fault: Effect | undefined;
  /** Set when the instance receives the result or the error. */
  outcome?: { readonly atMillis: number; readonly result?: unknown; readonly error?: unknown };
}

export function callText({ verb, target, subresource, key }: Request): string {
  return `${verb} ${target}${subresource === undefined ? '' : `/${subresource}`} ${key}`;
}
