import { fakePodStatus } from '../../../../sim/cluster/containers/fake-status.ts';
import type { NewObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { must } from '../../../../src/base/assert.ts';
import { pods } from '../../../../src/client/resources.ts';
import type { ClusterAccess } from './fake-cluster.ts';
import type { Requests } from './requests.ts';

/** Writes one attempt's pods, as a job controller and the kubelets would. Each step waits for the previous one. */
export class PodGroup {
  readonly #access: ClusterAccess;
  readonly #requests: Requests;
  readonly #pods: readonly NewObject<Pod>[];
  #written: Promise<unknown>;
  #isEnding = false;
  #startMillis: number | undefined;

  /** The first step waits for `after`. */
  constructor(
    access: ClusterAccess,
    requests: Requests,
    objects: readonly NewObject<Pod>[],
    after: Promise<unknown>,
  ) {
    this.#access = access;
    this.#requests = requests;
    this.#pods = objects;
    this.#written = after;
  }

  create(): Promise<unknown> {
    return this.#forEachPod((pod, name) => {
      const send = (): Promise<Pod> => this.#access.client.resource(pods).create(pod);
      return this.#requests.send(`create pod ${name}`, send, 'AlreadyExists');
    });
  }

  markRunning(): Promise<unknown> {
    this.#startMillis = this.#access.platform.clock.wallMillis();
    return this.#forEachPod(async (pod, name) => {
      if (!this.#isEnding) await this.#setStatus(pod, name, 'ready');
    });
  }

  /** Deletes the pods without a grace period, which also completes a graceful deletion. Waits for `after` first. */
  end(hasSucceeded: boolean, after: Promise<unknown>): Promise<unknown> {
    this.#isEnding = true;
    this.#written = Promise.all([this.#written, after]);
    if (hasSucceeded) void this.#forEachPod((pod, name) => this.#setStatus(pod, name, 'succeeded'));
    return this.#forEachPod((_, name) => deletePod(this.#access, this.#requests, name));
  }

  #setStatus(pod: NewObject<Pod>, name: string, state: 'ready' | 'succeeded'): Promise<unknown> {
    const { platform, client, scope } = this.#access;
    const nowMillis = platform.clock.wallMillis();
    // The API server has assigned the UID and the QoS class, so the name stands in for one and the other is omitted.
    const named = { ...pod, metadata: { ...pod.metadata, uid: name } } as Pod;
    const { qosClass: _, ...status } = fakePodStatus(named, state, this.#startMillis ?? nowMillis, nowMillis);
    const options = { type: 'strategic', namespace: scope.namespace, subresource: 'status' } as const;
    const send = (): Promise<Pod> => client.resource(pods).patch(name, { status }, options);
    return this.#requests.send(`update the status of pod ${name}`, send, 'NotFound');
  }

  #forEachPod(write: (pod: NewObject<Pod>, name: string) => Promise<unknown>): Promise<unknown> {
    const writeAll = (): Promise<unknown> =>
      Promise.all(this.#pods.map((pod) => write(pod, must(pod.metadata.name))));
    this.#written = this.#written.then(writeAll);
    return this.#written;
  }
}

export function deletePod({ client, scope }: ClusterAccess, requests: Requests, name: string): Promise<void> {
  const options = { namespace: scope.namespace, gracePeriodSeconds: 0 };
  return requests.send(`delete pod ${name}`, () => client.resource(pods).delete(name, options), 'NotFound');
}
