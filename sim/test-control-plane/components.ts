import type { ApiServerOptions } from '../../src/apiserver/api-server.ts';
import { runTogether } from '../../src/client/run-together.ts';
import { localPathClass } from '../../src/cluster/server/bootstrap-objects.ts';
import { ControllerManager } from '../../src/controllers/controller-manager.ts';
import type { Controller } from '../../src/controllers/controller.ts';
import { controllers } from '../../src/controllers/registry.ts';
import { fastControllerTiming, type ControllerTiming } from '../../src/controllers/timing.ts';
import { aborted } from '../../src/host/component.ts';
import { runContained } from '../../src/platform/containment.ts';
import type { KeyRing } from '../../src/platform/credentials.ts';
import type { HttpHandler } from '../../src/platform/http.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { Scheduler } from '../../src/scheduler/scheduler.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import { RandomStream } from '../engine/core/random-streams.ts';
import { createDirectClient } from './direct-client.ts';
import { fakeKubelet } from './fake-kubelet.ts';
import { createFakeNodes } from './fake-nodes.ts';

const timing: ControllerTiming = {
  ...fastControllerTiming,
  // Fake nodes send no heartbeats, so a node keeps the conditions that it has or that a test gives it.
  nodeMonitorGraceMillis: Infinity,
  nodeStartupGraceMillis: Infinity,
  // Tests install CRDs and then expect garbage collection at once.
  discoveryMillis: 500,
};

/** What the components need from the options of their API server. */
export const componentServerOptions = {
  bootstrapObjects: [localPathClass(undefined)],
  // Fake nodes have no usage. Clients expect 404 from a cluster without metrics, and not an empty list.
  disabledGroupVersions: new Set(['metrics.k8s.io/v1beta1']),
} satisfies Partial<ApiServerOptions>;

export interface FakeNodes {
  readonly count: number;
  /** Models of containers, as in a scenario. */
  readonly behaviours?: readonly Behaviour[];
  /** Selects the times within the ranges of `behaviours`. */
  readonly seed?: number;
}

export interface ComponentOptions {
  /** The handler of an API server in this thread that has bootstrapped. */
  readonly handle: HttpHandler;
  readonly nodes: FakeNodes;
  /** The CA of the API server's certificate, in PEM. */
  readonly rootCa: string;
  readonly tokenKeys: KeyRing;
}

export interface Components {
  /** Resolves when the nodes exist and the controllers have started. */
  readonly ready: Promise<void>;
  stop(): Promise<void>;
}

/** Starts the controllers, the scheduler and the fake nodes beside an API server. */
export function startComponents(
  host: Platform,
  { handle, nodes, rootCa, tokenKeys }: ComponentOptions,
): Components {
  const platform = { ...host, metrics: undefined };
  const clientOf = (component: string) => createDirectClient(platform, handle, `system:${component}`);
  const started = Promise.withResolvers<void>();
  const readiness: Controller = {
    name: 'readiness',
    start: () => (signal) => {
      started.resolve();
      return aborted(signal);
    },
  };
  const kubelet = fakeKubelet({
    behaviours: nodes.behaviours ?? [],
    random: new RandomStream(`${nodes.seed ?? 1}/containers`),
    originMillis: Math.floor(platform.clock.wallMillis()),
  });
  const alone = { identity: platform.hostname, lease: 'none' } as const;
  const manager = new ControllerManager(platform, {
    ...alone,
    client: clientOf('kube-controller-manager'),
    controllers: [...controllers, kubelet, readiness],
    timing,
    rootCa,
    tokenKeys,
    serviceLb: { reservedPorts: () => Promise.resolve(new Map()) },
  });
  const scheduler = new Scheduler(platform, { ...alone, client: clientOf('kube-scheduler') });
  const run = async (signal: AbortSignal): Promise<void> => {
    await createFakeNodes(platform, clientOf('fake-kubelet'), nodes.count);
    await runTogether([(each) => manager.run(each), (each) => scheduler.run(each)], signal);
  };
  const stop = new AbortController();
  const running = runContained(platform, 'components', run, stop.signal);
  return {
    ready: Promise.race([started.promise, running]),
    stop() {
      stop.abort();
      return running;
    },
  };
}
