/** What a real run and its stand-in servers share: their orders, the headers of their requests, and their retries. */

import { setTimeout as sleep } from 'node:timers/promises';

import type { Pod } from '../../../src/api/types/pod.ts';
import type { Behaviour, ServiceDependency } from '../../cluster/containers/behaviour.ts';
import { backoffMillisOf, type RequestPolicy } from '../../cluster/load/request-policy.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';

/** Marks a request that only checks whether the server is up. It costs nothing, as in simulation. */
export const checkHeader = 'x-drydock-check';
/** The client's timeout in milliseconds, which calls without a timeout of their own inherit. */
export const timeoutHeader = 'x-drydock-timeout';

/** The file beside the orders that has the Unix time of the timeline's start in milliseconds, from then on. */
export const epochFile = 'epoch.json';

/** What one container has to do. Its file is `POD_UID-CONTAINER.json`. */
export interface Order {
  readonly pod: Pod;
  readonly containerName: string;
  readonly behaviour: Behaviour;
  readonly ports: readonly number[];
  /** `service` is a DNS name, and `port` a number. */
  readonly calls: readonly ServiceDependency[];
  /** The cores of its node, as a list for `taskset`. Undefined if the node has all of them. */
  readonly cores: string | undefined;
  readonly seed: number;
}

/** Returns the failure of the last attempt, or undefined as soon as one succeeds. */
export async function sendWithRetries<Failure>(
  policy: RequestPolicy,
  random: RandomStream,
  attempt: () => Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  for (let retry = 0; ; retry++) {
    const failure = await attempt();
    if (failure === undefined || retry >= policy.retries) return failure;
    await sleep(backoffMillisOf(policy, retry, random));
  }
}
