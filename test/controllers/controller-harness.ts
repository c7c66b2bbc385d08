import { formatTime } from '../../src/api/formats/time.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { EventRecorder } from '../../src/client/event-recorder.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { Informers } from '../../src/client/shared-informer.ts';
import type { Controller, ControllerContext } from '../../src/controllers/controller.ts';
import { nodeOf } from '../../src/controllers/workloads/daemonset-decision.ts';
import { ServedObjects } from '../../src/controllers/served-objects.ts';
import { fastControllerTiming } from '../../src/controllers/timing.ts';
import { failure, FakeApiServer } from '../client/fake-api-server.ts';
import { createFakePlatform } from '../client/fake-platform.ts';

/**
 * Runs controllers against a fake API server with a manual clock, and simulates the scheduler and kubelets.
 */
export class ControllerHarness {
  readonly platform = createFakePlatform();
  readonly server = new FakeApiServer();
  /** Whether a pod becomes ready in the next `step`. */
  isHealthy: (pod: Pod) => boolean = () => true;
  /** Decides the outcome of a pod that has started. */
  phaseOf: (pod: Pod) => 'Running' | 'Succeeded' | 'Failed' = () => 'Running';
  /** An invariant that is checked after every step. */
  invariant: () => void = () => {};
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>;

  constructor(...controllers: readonly Controller[]) {
    const { platform, server } = this;
    platform.network.http.handlers.set(1, server.handle);
    const client = createApiClient(platform, {
      servers: [{ host: 's', port: 1 }],
      tls: 'none',
      userAgent: 'test',
    });
    const timing = fastControllerTiming;
    const informers = new Informers(client, platform, timing.informerBackoff);
    const recorder = new EventRecorder(platform, client, { component: 'test' });
    const served = new ServedObjects(client, platform, informers, timing);
    const { logger } = platform;
    const runs = controllers.map((each) =>
      each.start({ platform, client, informers, served, recorder, timing, logger }),
    );
    const { signal } = this.#stop;
    this.#running = Promise.all([
      informers.run(signal),
      recorder.run(signal),
      informers
        .waitForSync()
        .then(() => Promise.all([served.run(signal), ...runs.map((run) => run(signal))])),
    ]);
  }

  pods(): Pod[] {
    return this.server.objects<Pod>('/api/v1/pods');
  }

  /** Rejects every creation of a pod, as an exhausted quota does. */
  refusePods(): void {
    this.server.intercept = ({ method, path }) =>
      method === 'POST' && path.includes('/pods') ? failure(403, 'Forbidden', 'exceeded quota') : undefined;
  }

  /**
   * Advances one second: kubelets finish terminating pods and start new ones, and then the controllers run.
   */
  async step(): Promise<void> {
    for (const pod of this.pods()) {
      const { name, namespace = '', deletionTimestamp } = pod.metadata;
      if (deletionTimestamp !== undefined && (pod.metadata.finalizers ?? []).length === 0) {
        this.server.remove(`/api/v1/namespaces/${namespace}/pods/${name}`);
      } else if (
        deletionTimestamp !== undefined ||
        (pod.status?.phase === 'Running' && this.phaseOf(pod) !== 'Running')
      ) {
        const phase = deletionTimestamp === undefined ? this.phaseOf(pod) : 'Failed';
        if (pod.status?.phase !== phase) {
          const finishedAt = formatTime(this.platform.clock.wallMillis());
          const containerStatuses = [{ name: 'main', state: { terminated: { exitCode: 1, finishedAt } } }];
          this.server.put('/api/v1/pods', { ...pod, status: { phase, containerStatuses } });
        }
      } else if (pod.status?.phase === undefined && this.isHealthy(pod)) {
        this.server.put('/api/v1/pods', {
          ...pod,
          spec: {
            ...pod.spec,
            nodeName: (pod.spec as Pod['spec'] | undefined) === undefined ? 'n1' : (nodeOf(pod) ?? 'n1'),
          },
          status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
        });
      }
    }
    await this.platform.clock.advance(1000);
    this.invariant();
  }

  async advanceSeconds(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) await this.step();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.platform.clock.advance(2000);
    await this.#running;
  }
}

/** Wraps a controller so that it receives additional context. */
export function withContext(controller: Controller, more: Partial<ControllerContext>): Controller {
  return { ...controller, start: (context) => controller.start({ ...context, ...more }) };
}
