import { equalJson } from '../../../../src/api/formats/json.ts';
import { isMirror } from '../../../../src/api/pods/annotations.ts';
import { isPodActive, isPodReady } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { leases, nodes, pods } from '../../../../src/client/resources.ts';
import { checkStaticPod } from '../../../../src/kubelet/pod/static-pod-validation.ts';
import { causeOfEnd } from '../../../checks/checkers/cluster/convergence/containers.ts';
import { isCritical } from '../../../checks/checkers/cluster/pod-policies.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { ProbeKind } from '../../../cluster/containers/behaviour.ts';
import { choose } from '../actions.ts';
import type { Component } from '../component.ts';
import type { Instance } from '../instance.ts';
import {
  generateContainer,
  generateLength,
  generatePods,
  kubeletContract,
  kubeletDefaults,
} from '../kubelet/contract.ts';
import { Machine } from '../kubelet/machine.ts';
import { populate } from '../objects/population.ts';
import type { Choice, Plan } from '../plan.ts';
import {
  choiceSchema,
  countSchema,
  durationSchema,
  keysSchema,
  mapSchema,
  textSchema,
} from '../value-schemas.ts';

const rules = defineRules('kubelet', {
  'static-pods-mirrored': 'A static pod and its mirror follow the manifest.',
  'evicts-in-time': 'Pods are evicted while they exceed the limit of a volume, or the node lacks memory.',
});
const manifestPath = '/manifests/static.json';
const scratch = { name: 'scratch', emptyDir: { sizeLimit: '10Ki' } };
const lifecycleFields = [
  'startupProbe',
  'readinessProbe',
  'livenessProbe',
  'lifecycle',
  'restartPolicyRules',
];
const focus = [
  ...lifecycleFields.flatMap((one) => [`containers.${one}`, `containers.${one}`, `initContainers.${one}`]),
  ...['resources', 'resizePolicy', 'terminationMessagePolicy'].map((one) => `containers.${one}`),
  ...'initContainers initContainers.image activeDeadlineSeconds readinessGates priority'.split(' '),
].map((path) => `spec.${path}`);
const handoverCalls = [
  ...['delete', 'delete', 'patch'].map((verb) => `pods:${verb}`),
  ...['runPodSandbox', 'createContainer', 'startContainer'].map((verb) => `runtime:${verb}`),
];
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
    shutdown: { enum: [true, 'withdrawing'] },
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
    generatePods(plan, () => generateSpec(plan), { focus, values: valuesOf(plan), handoverCalls });
    if (random.chance(0.2))
      plan.mix(
        2,
        [nodes, leases].flatMap((ref) => populate(plan, { ref })),
      );
    const fail = (at: number): void =>
      plan.add(at, 'unhealthy', {
        kind: random.pick([...failures, 'liveness']),
        for: `${random.integer(60)}s`,
      });
    if (random.chance(0.3)) fail(plan.time());
    plan.mix(6, [
      fail,
      (at) => plan.add(at, 'edit', { pod: any(), image: `app:${random.integer(3)}` }),
      (at) => {
        mayFail(at, 'runtime', 'updateContainerResources');
        plan.add(at, 'edit', {
          pod: any(),
          resources: { requests: { cpu: random.pick(['250m', '1500m', '2']) } },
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
      (at) => plan.patch(at, pods, any(), { status: { phase: 'Failed' } }, 'status'),
      (at) => plan.add(at, 'mark-unready', any()),
      (at) => plan.add(at, 'manifest', random.pick(['', 'app:1', 'app:1', 'app:2'])),
      (at) => plan.patch(at, nodes, 0, unready, 'status'),
      (at) => plan.add(at, 'pressure', { bytes: random.pick([50e6, 200e6]), for: generateLength(plan) }),
      (at) => {
        plan.add(at, 'shutdown', plan.random.pick([true, 'withdrawing']));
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
    const fileSystem = () => machine.host.disk.fileSystem;
    machine.addGoal({ ...rules['static-pods-mirrored'], appliesTo: isMirror }, 60_000, function* (snapshot) {
      const mirror = snapshot.pods.find(isMirror);
      if (mirror?.metadata.deletionTimestamp && mirror.metadata.finalizers?.length) return;
      const image = mirror && isPodActive(mirror) ? mirror.spec.containers[0]!.image : '';
      if (image !== staticImage) yield `the mirror pod does not have the image "${staticImage}"`;
      for (const { pod, plan } of machine.processes.running())
        if (pod === undefined && plan.config.image !== staticImage) yield 'an old static pod still runs';
    });
    machine.addGoal(rules['evicts-in-time'], 20_000, function* (snapshot) {
      const candidates = snapshot.pods.filter(
        (pod) => isPodActive(pod) && !isMirror(pod) && !isCritical(pod) && !causeOfEnd(pod, snapshot),
      );
      for (const pod of candidates)
        if (fileSystem().exists(`${scratchOf(pod)}/large`)) yield `${keyOf(pod)} exceeds its limit`;
      const running = candidates.filter(isPodReady).map(keyOf);
      if (isShort() && pressure.bytes < 100e6 && running.length > 0)
        yield `none of ${candidates.map(keyOf)} is evicted`;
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
        ...(run.scenario.timeline.some((step) => step['shutdown'] === 'withdrawing') && {
          isWithdrawn: (own) =>
            !api.list(pods).some((pod) => isPodReady(pod) && own.map(keyOf).includes(keyOf(pod))),
        }),
        isMachineStopping: () => Promise.resolve(instance === stopping && run.phase !== 'fresh'),
      }),
      actions: {
        unhealthy(step: { kind: ProbeKind | 'start'; for: string }) {
          machine.processes.failsUntilMillis[step.kind] = machine.obstruct(step.for);
        },
        edit({ pod, ...change }: { pod: Choice; resources?: object }) {
          const chosen = choose(api, pods, pod);
          const patch = { spec: { containers: [{ name: chosen.spec.containers[0]!.name, ...change }] } };
          if (!isMirror(chosen))
            api.patch(pods, keyOf(chosen), patch, change.resources ? 'resize' : '', 'strategic');
        },
        debug(pod: Choice) {
          const chosen = choose(api, pods, pod);
          const spec = { ephemeralContainers: [{ name: 'debug', image: 'app:1' }] };
          if (!isMirror(chosen)) api.patch(pods, keyOf(chosen), { spec }, 'ephemeralcontainers');
        },
        'fill-volume'(pod: Choice) {
          const chosen = choose(api, pods, pod);
          const hasLimit = chosen.spec.volumes?.some((volume) => equalJson(volume, scratch));
          if (!hasLimit || !fileSystem().exists(scratchOf(chosen))) return;
          machine.writeFile(`${scratchOf(chosen)}/large`, 'x'.repeat(20_000));
          machine.evictable.add(chosen.metadata.uid);
        },
        'mark-unready'(pod: Choice) {
          const status = { conditions: [{ type: 'Ready', status: 'False' }] };
          api.patch(pods, keyOf(choose(api, pods, pod)), { status }, 'status', 'strategic');
        },
        manifest(image: string) {
          staticImage = image;
          machine.obstruct('20s');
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
      // Each kubelet process builds the status of a static pod from the beginning.
      isRoutine: ({ after }) => after !== undefined && isMirror(after),
    });
  },
};

/** Returns what the actions need: requests that fill the node, a volume, and a reaction to a failure. */
function generateSpec(plan: Plan): object {
  const { random } = plan;
  const restartAll = { action: 'RestartAllContainers', exitCodes: { operator: 'In', values: [1, 2] } };
  const features = [
    { resources: { requests: { cpu: random.pick(['250m', '1']) } } },
    { resources: { requests: { cpu: '750m' } }, volumeMounts: [{ name: 'scratch', mountPath: '/scratch' }] },
    { [`${random.pick(failures.slice(1))}Probe`]: random.pick(valuesOf(plan).Probe) },
    random.pick([{}, { restartPolicy: 'Never', restartPolicyRules: [restartAll] }]),
  ].filter(() => random.chance(0.5));
  return { volumes: [scratch], containers: [Object.assign(generateContainer(plan), ...features)] };
}

function valuesOf(plan: Plan) {
  const sidecar = (name: string) => ({ ...generateContainer(plan, name), restartPolicy: 'Always' });
  const handlers = [{ exec: { command: ['true'] } }, { httpGet: { port: 80 } }];
  return {
    initContainers: [generateContainer(plan, 'init'), sidecar('setup'), sidecar('proxy')],
    Probe: handlers.flatMap((handler) =>
      [1, 2].map((failureThreshold) => ({ ...handler, failureThreshold })),
    ),
    LifecycleHandler: [...handlers, { exec: { command: ['sleep', '15'] } }, { sleep: { seconds: 2 } }],
    conditionType: ['example.com/Checked'],
    priority: [1, 2e9],
  };
}

function scratchOf({ metadata }: Pod): string {
  return `/data/volumes/${metadata.uid}/scratch`;
}

function manifestOf(image: string): string {
  const spec = { containers: [{ name: 'main', image, env: [{ name: 'STOP_MILLIS', value: '25000' }] }] };
  return JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'static' }, spec });
}
