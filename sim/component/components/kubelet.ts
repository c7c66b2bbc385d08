import { mustParseQuantity } from '../../../src/api/formats/quantity.ts';
import { isMirror } from '../../../src/api/pods/annotations.ts';
import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { checkStaticPod } from '../../../src/kubelet/pod/static-pod-validation.ts';
import { probeProgram } from '../../cluster/containers/adapt-pod.ts';
import type { ProbeKind } from '../../cluster/containers/behaviour.ts';
import { choose } from '../actions.ts';
import type { Component } from '../component.ts';
import type { Instance } from '../instance.ts';
import {
  containerOf,
  generateLength,
  generatePods,
  kubeletContract,
  kubeletDefaults,
} from '../kubelet/contract.ts';
import { Machine, timing } from '../kubelet/machine.ts';
import { restartAllCode } from '../kubelet/pod-rules.ts';
import type { Choice, Plan } from '../plan.ts';
import {
  choiceSchema,
  countSchema,
  durationSchema,
  keysSchema,
  mapSchema,
  textSchema,
} from '../value-schemas.ts';

const manifestPath = '/manifests/static.json';
const failures = ['start', 'startup', 'readiness', 'liveness'];

/** The kubelet with probes, hooks, resizes, ephemeral containers, static pods, evictions and shutdowns. */
export const kubeletComponent: Component<void> = {
  ...kubeletDefaults,
  name: 'kubelet',
  weight: 4,
  calls: [
    ...kubeletDefaults.calls,
    'pods:delete',
    'leases',
    'runtime',
    ...['stopContainer', 'containerStats', 'exec'].map((verb) => `runtime:${verb}`),
  ],
  actions: {
    ...kubeletDefaults.actions,
    unhealthy: keysSchema({ kind: { enum: failures }, for: durationSchema }),
    edit: keysSchema({ pod: choiceSchema }, { image: textSchema, resources: mapSchema }),
    debug: choiceSchema,
    'fill-volume': choiceSchema,
    'mark-unready': choiceSchema,
    manifest: textSchema,
    pressure: keysSchema({ bytes: countSchema, for: durationSchema }),
    shutdown: { const: true },
    'lose-sandboxes': { const: true },
  },
  generate(plan) {
    const { random } = plan;
    const any = (): number => random.integer(6);
    const unready = { status: { conditions: [{ type: 'Ready', status: 'Unknown' }] } };
    const mayFail = (at: number, target: string, verb: string): void => {
      if (random.chance(0.3))
        plan.add(at, 'fault', { target, verb, effect: 'fail', for: generateLength(plan) });
    };
    generatePods(plan, () => generateSpec(plan));
    plan.mix(6, [
      (at) =>
        plan.add(at, 'unhealthy', {
          kind: random.pick([...failures, 'liveness']),
          for: `${random.integer(60)}s`,
        }),
      (at) => plan.add(at, 'edit', { pod: any(), image: `app:${random.integer(3)}` }),
      (at) => {
        mayFail(at, 'runtime', 'updateContainerResources');
        plan.add(at, 'edit', {
          pod: any(),
          resources: { requests: { cpu: random.pick(['250m', '1', '1500m']) } },
        });
      },
      (at) => {
        mayFail(at, 'files', 'usage');
        plan.add(at, 'fill-volume', any());
      },
      (at) => {
        plan.delete(at, pods, 'default/a', { gracePeriodSeconds: 60 });
        mayFail(at + 1000, 'runtime', 'stopContainer');
        plan.delete(at + 1000, pods, 'default/a', { gracePeriodSeconds: 2 });
      },
      (at) => plan.add(at, 'debug', any()),
      (at) => plan.add(at, 'mark-unready', any()),
      (at) => plan.add(at, 'manifest', random.pick(['', 'app:1', 'app:1', 'app:2'])),
      (at) => (random.chance(0.5) ? plan.delete(at, nodes, 0) : plan.patch(at, nodes, 0, unready, 'status')),
      (at) => plan.add(at, 'pressure', { bytes: random.pick([50e6, 200e6]), for: generateLength(plan) }),
      (at) => {
        plan.add(at, 'shutdown', true);
        plan.add(at, 'restart', { how: 'stop', after: '1s' });
      },
    ]);
    if (random.chance(0.15)) plan.add(random.integer(plan.durationMillis), 'lose-sandboxes', true);
  },
  setUp(run) {
    const { api, faults, world } = run;
    const machine = new Machine(run);
    let pressure = { bytes: 0, untilMillis: -Infinity };
    let stopping: Instance | undefined;
    let staticImage = '';
    const isShort = (): boolean => world.now < pressure.untilMillis;
    // The kubelet can act on a pod that has been replaced, and on a measurement until it makes the next ones.
    let measuredUntilMillis = -Infinity;
    const allowEvictions = (): void => {
      for (const { metadata } of api.list(pods)) machine.evictable.add(metadata.uid);
    };
    run.onChange(pods, () => {
      if (world.now < measuredUntilMillis || stopping?.incarnation.alive === true) allowEvictions();
    });
    return kubeletContract(machine, {
      options: (instance) => ({
        staticPods: { directory: '/manifests', check: (pod) => Promise.resolve(checkStaticPod(pod)) },
        eviction: {
          hard: { 'memory.available': '100M' },
          soft: { 'memory.available': '300M' },
          softGracePeriodSeconds: 5,
        },
        machineUsage: () => ({
          cpuUsageNanos: 0,
          memoryTotalBytes: 8e9,
          memoryAvailableBytes: isShort() ? pressure.bytes : 4e9,
        }),
        isMachineStopping: () => Promise.resolve(instance === stopping && run.phase !== 'fresh'),
      }),
      actions: {
        unhealthy(step: { kind: ProbeKind | 'start'; for: string }) {
          machine.processes.failsUntilMillis[step.kind] = faults.endOf(step.for);
        },
        edit({ pod, ...change }: { pod: Choice; resources?: object }) {
          const chosen = choose(api, pods, pod);
          const patch = { spec: { containers: [{ name: 'main', ...change }] } };
          if (!isMirror(chosen))
            api.patch(pods, keyOf(chosen), patch, change.resources ? 'resize' : '', 'strategic');
        },
        debug(pod: Choice) {
          const chosen = choose(api, pods, pod);
          const spec = { ephemeralContainers: [containerOf('debug')] };
          if (!isMirror(chosen)) api.patch(pods, keyOf(chosen), { spec }, 'ephemeralcontainers');
        },
        'fill-volume'(pod: Choice) {
          const chosen = choose(api, pods, pod);
          if (!machine.host.disk.fileSystem.exists(scratchOf(chosen))) return;
          machine.writeFile(`${scratchOf(chosen)}/large`, 'x'.repeat(20_000));
          machine.evictable.add(chosen.metadata.uid);
        },
        'mark-unready'(pod: Choice) {
          const status = { conditions: [{ type: 'Ready', status: 'False' }] };
          api.patch(pods, keyOf(choose(api, pods, pod)), { status }, 'status', 'strategic');
        },
        manifest(image: string) {
          staticImage = image;
          machine.writeFile(manifestPath, image && manifestOf(image));
        },
        pressure(step: { bytes: number; for: string }) {
          pressure = { bytes: step.bytes, untilMillis: faults.endOf(step.for) };
          measuredUntilMillis = pressure.untilMillis + 120_000;
          allowEvictions();
        },
        'lose-sandboxes': () => machine.loseSandboxes(),
        shutdown() {
          stopping = run.instances.at(-1);
          allowEvictions();
        },
      },
      *unsettled() {
        const image = api.list(pods).find((pod) => isMirror(pod) && isPodActive(pod))?.spec
          .containers[0]!.image;
        if ((image ?? '') !== staticImage) yield `the mirror pod does not have the image "${staticImage}"`;
        for (const pod of api.list(pods))
          if (machine.host.disk.fileSystem.exists(`${scratchOf(pod)}/large`))
            yield `${keyOf(pod)} exceeds the limit of its volume`;
        yield* resizeProblems(machine);
      },
      // As upstream, a resize that the runtime has rejected is retried by the periodic sync.
      settleMillis: () =>
        machine.wasHit(({ verb }) => verb === 'updateContainerResources') ? timing.syncMillis : 0,
      // Each kubelet process builds the status of a static pod from the beginning.
      isRoutine: ({ after }) => after !== undefined && isMirror(after),
    });
  },
};

function generateSpec({ random }: Plan): object {
  const maybe = <T>(chance: number, value: T): T | undefined => (random.chance(chance) ? value : undefined);
  const probe = (kind: ProbeKind, successThreshold = 1) =>
    maybe(0.35, {
      ...random.pick<object>([
        { exec: { command: [probeProgram, kind] } },
        { httpGet: { port: 8080, path: `/${kind}` } },
        { grpc: { port: 8082, service: kind } },
      ]),
      periodSeconds: 8,
      timeoutSeconds: 3600,
      failureThreshold: 2,
      successThreshold,
    });
  const hook = () => maybe(0.2, { exec: { command: ['sleep', random.pick(['1', '15'])] } });
  const restartAll = {
    action: 'RestartAllContainers',
    exitCodes: { operator: 'In', values: [restartAllCode] },
  };
  const restartPolicy = random.pick(['Always', 'OnFailure', 'Never']);
  const volumes = maybe(0.4, [{ name: 'scratch', emptyDir: { sizeLimit: '10Ki' } }]);
  const main = {
    ...containerOf('main', {
      HTTP_PORT: 8080,
      GRPC_PORT: 8082,
      STOP_MILLIS: random.pick([0, 3000, 3_600_000]),
    }),
    ...maybe(0.25, { restartPolicy, restartPolicyRules: [restartAll] }),
    resources: {
      requests: { cpu: random.pick(['250m', '250m', '1']) },
      limits: maybe(0.15, { 'ephemeral-storage': '1Gi' }),
    },
    volumeMounts: volumes && [{ name: 'scratch', mountPath: '/scratch' }],
    startupProbe: probe('startup'),
    readinessProbe: probe('readiness', 2),
    livenessProbe: probe('liveness'),
    lifecycle: { postStart: hook(), preStop: hook() },
    terminationMessagePolicy: maybe(0.3, 'FallbackToLogsOnError'),
  };
  const second = {
    ...containerOf('second', { TCP_PORT: 8081 }),
    readinessProbe: maybe(0.5, { tcpSocket: { port: 8081 } }),
  };
  const init = maybe(0.3, containerOf('init', { RUN_MILLIS: 1000 }));
  const sidecar = maybe(0.25, { ...containerOf('sidecar'), restartPolicy: 'Always' });
  return {
    restartPolicy,
    volumes,
    activeDeadlineSeconds: maybe(0.1, 20),
    initContainers: [init, sidecar].filter(Boolean),
    containers: [main, maybe(0.25, second)].filter(Boolean),
  };
}

function scratchOf({ metadata }: Pod): string {
  return `/data/volumes/${metadata.uid}/scratch`;
}

function manifestOf(image: string): string {
  const spec = { containers: [{ ...containerOf('main', { STOP_MILLIS: 25_000 }), image }] };
  return JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'static' }, spec });
}

/** If all requests fit the node, every container has what it requests. */
function* resizeProblems({ run, processes }: Machine): Iterable<string> {
  const sharesOf = ({ spec }: Pod): number =>
    (Number(mustParseQuantity(spec.containers[0]!.resources?.requests?.['cpu'] ?? '0').nanos) * 1024) / 1e9;
  const active = run.api.list(pods).filter(isPodActive);
  if (active.reduce((sum, pod) => sum + sharesOf(pod), 0) > 2048) return;
  for (const pod of active)
    for (const { uid, resources } of processes.running(pod.metadata.uid, 'main'))
      if (resources?.cpuShares !== sharesOf(pod)) yield `${uid} is not resized`;
}
