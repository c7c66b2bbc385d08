/** Generates a few small nodes, and more pods than fit on them. */

import * as resources from '../../../src/client/resources.ts';
import { gangLabels } from '../../../src/scheduler/cycle/gang.ts';
import { elasticAnnotations, jobAnnotations } from '../../../src/scheduler/jobs/annotations.ts';
import type { Plan } from '../plan.ts';
import { claimSpec, claimVolumes } from '../stand-ins/claims.ts';
import { gpuKeys } from './placement.ts';
import { driver, hostLabel, volumeOn } from './surroundings.ts';

const { csiNodes, jobs, nodes, persistentVolumeClaims: claims, persistentVolumes, pods } = resources;
const zoneLabel = 'topology.kubernetes.io/zone';
const nodeNames = ['node-1', 'node-2', 'node-3'];
/** The names of zones, applications, tenants and claims. */
const letters = ['a', 'b'];
const taint = { key: 'reserved', effect: 'NoSchedule' };

/** `jobShare` is the share of submissions that are Jobs instead of single pods. `hooks` are those that may fail. */
export function generateSteps(plan: Plan, jobShare: number, hooks: readonly string[]): void {
  const { random } = plan;
  const index = (): number => random.integer(12);
  const hasVolumes = random.chance(0.35);
  const constraints = constraintsOf(plan).filter(() => random.chance(0.25));
  if (hasVolumes) constraints.push(() => ({ volumes: claimVolumes(random.pick(letters)) }));
  const submit = (at: number): void => addSubmission(plan, at, constraints, random.chance(jobShare));
  const operations = [...nodeOperations(plan), ...(hasVolumes ? volumeOperations(plan) : [])];
  for (let left = 2 + random.integer(4); left > 0; left--) submit(random.pick([0, plan.time(), plan.time()]));
  plan.mix(14, [
    ...operations,
    submit,
    submit,
    (at) => plan.delete(at, pods, index(), random.pick([{}, { gracePeriodSeconds: 0 }])),
    (at) => plan.add(at, 'pod-state', { pod: index(), state: random.pick(['succeeded', 'failed']) }),
    (at) => plan.patch(at, pods, index(), { spec: { schedulingGates: null, tolerations: [taint] } }),
    (at) => plan.add(at, 'relabel', { pod: index(), app: random.pick(letters) }),
    (at) => plan.add(at, 'bind', { pod: index(), node: random.pick(nodeNames) }),
  ]);
  const breakHook = (): void =>
    plan.add(plan.timeOfAnyStep(), 'break-hook', {
      hook: random.pick(hooks),
      for: `${plan.magnitude(50, 30_000)}ms`,
    });
  if (random.chance(0.25)) plan.mix(4, [breakHook]);
}

type Operation = (atMillis: number) => void;
/** Returns a part of the spec of a group's pods. */
type Constraint = (group: string) => object;

function nodeOperations(plan: Plan): readonly Operation[] {
  const { random } = plan;
  const status = () => ({
    allocatable: { cpu: random.pick(['2', '4']), memory: '8Gi', pods: '8', [gpuKeys.count]: '2' },
  });
  const create = (at: number, name = random.pick(nodeNames)): void => {
    const labels = { [hostLabel]: name, [zoneLabel]: random.pick(letters) };
    const spec = random.chance(0.15) ? { taints: [taint] } : {};
    plan.create(at, nodes, { metadata: { name, labels }, spec, status: status() });
  };
  const patch = (at: number, value: object, subresource?: string): void =>
    plan.patch(at, nodes, random.integer(3), value, subresource);
  for (const name of nodeNames.slice(random.integer(3))) create(0, name);
  return [
    create,
    (at) => plan.delete(at, nodes, random.integer(3)),
    (at) => patch(at, { spec: { unschedulable: random.chance(0.4) } }),
    (at) => patch(at, { spec: { taints: random.pick([null, [taint]]) } }),
    (at) => patch(at, { metadata: { labels: { [zoneLabel]: random.pick(letters) } } }),
    (at) => patch(at, { status: status() }, 'status'),
  ];
}

function volumeOperations(plan: Plan): readonly Operation[] {
  const { random } = plan;
  const replaceClaim = (at: number, name = random.pick(letters)): void => {
    const accessModes = [random.chance(0.25) ? 'ReadWriteOncePod' : 'ReadWriteOnce'];
    if (at > 0) plan.delete(at, claims, `default/${name}`);
    plan.create(at, claims, {
      metadata: { name },
      spec: { ...claimSpec, accessModes, storageClassName: driver },
    });
  };
  plan.create(random.pick([0, 0, plan.time()]), resources.storageClasses, {
    metadata: { name: driver },
    provisioner: driver,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  for (const name of letters) replaceClaim(random.pick([0, plan.time()]), name);
  for (const name of nodeNames) {
    const drivers = [{ name: driver, nodeID: name, allocatable: { count: 1 } }];
    if (random.chance(0.3)) plan.create(0, csiNodes, { metadata: { name }, spec: { drivers } });
    if (random.chance(0.5)) plan.create(0, persistentVolumes, volumeOn(name, `on-${name}`));
  }
  return [
    replaceClaim,
    (at) => plan.add(at, 'take-volume', random.integer(3)),
    (at) => plan.delete(at, csiNodes, 0),
  ];
}

function constraintsOf({ random }: Plan): readonly Constraint[] {
  const term = (matchLabels: object) => ({
    labelSelector: { matchLabels },
    topologyKey: random.pick([hostLabel, zoneLabel]),
  });
  const required = () => ({
    requiredDuringSchedulingIgnoredDuringExecution: [term({ app: random.pick(letters) })],
  });
  return [
    () => ({ nodeSelector: { [zoneLabel]: random.pick(letters) } }),
    () => ({ affinity: { podAffinity: required() } }),
    () => ({ affinity: { podAntiAffinity: required() } }),
    (group) => ({
      topologySpreadConstraints: [{ ...term({ group }), maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }],
    }),
    () => ({ containers: [{ name: 'main', image: 'app', ports: [{ containerPort: 80, hostPort: 80 }] }] }),
    () => random.pick([{ schedulingGates: [{ name: 'wait' }] }, { schedulerName: 'other' }]),
    () => random.pick([{ preemptionPolicy: 'Never' }, { priority: 2e9 }]),
  ];
}

function addSubmission(plan: Plan, at: number, constraints: readonly Constraint[], isJob: boolean): void {
  const { random } = plan;
  const name = `${isJob ? 'job' : 'pod'}-${random.integer(20)}`;
  const parallelism = 1 + random.integer(3);
  const isGang = isJob && random.chance(0.6);
  const isElastic = isGang && random.chance(0.3);
  const labels = {
    app: random.pick(letters),
    group: isJob ? name : 'pods',
    ...(isGang && gangLabels(name, parallelism)),
    ...(random.chance(0.05) && { tres: 'invalid' }),
  };
  const annotations = {
    [jobAnnotations.tenant]: random.pick(letters),
    [jobAnnotations.estimate]: `${plan.magnitude(5, 300)}`,
    ...(random.chance(0.4) && { [gpuKeys.milli]: random.pick(['400', '1000', '1000']) }),
    ...(isElastic && { [elasticAnnotations.min]: '1', [elasticAnnotations.max]: '4' }),
    ...(isElastic && random.chance(0.4) && { [elasticAnnotations.requested]: `${parallelism}` }),
    ...(isElastic &&
      random.chance(0.4) && {
        [elasticAnnotations.throughput]: random.pick(['1=1 4=3', '1=2 1+1=3', 'invalid']),
      }),
  };
  if (isElastic && random.chance(0.3))
    plan.add(at, 'fault', { effect: 'fail', target: 'jobs', for: '60s', chance: 0.5, times: 2 });
  const requests = { cpu: random.pick(['1', '1', '2', '2', '4']) };
  const spec = {
    containers: [{ name: 'main', image: 'app', resources: { requests } }],
    priority: random.integer(3),
    restartPolicy: 'Never',
  };
  for (const constraint of constraints) if (random.chance(0.5)) Object.assign(spec, constraint(labels.group));
  const metadata = { labels, annotations };
  if (isJob)
    plan.create(at, jobs, { metadata: { name }, spec: { parallelism, template: { metadata, spec } } });
  else plan.create(at, pods, { metadata: { name, ...metadata }, spec });
}
