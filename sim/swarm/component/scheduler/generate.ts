/** Generates a few small nodes, and more pods than fit on them. */

import { suspectConditionType } from '../../../../src/api/nodes/node-state.ts';
import { applyMergePatch } from '../../../../src/api/patch/merge-patch.ts';
import * as resources from '../../../../src/client/resources.ts';
import { gangLabels } from '../../../../src/scheduler/cycle/gang.ts';
import { elasticAnnotations, jobAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import { gpuKeys } from '../../../checks/checkers/cluster/placement.ts';
import { ObjectGenerator } from '../objects/generator.ts';
import { populate, type Population } from '../objects/population.ts';
import type { Plan } from '../plan.ts';
import { podVolumes } from '../stand-ins/claims.ts';
import { driver, hostLabel, volumeOn } from './surroundings.ts';

const { jobs, nodes, pods } = resources;
const zoneLabel = 'topology.kubernetes.io/zone';
const nodeNames = ['node-1', 'node-2', 'node-3'];
/** The names of zones, tenants and claims. */
const letters = ['a', 'b'];
const required = ['node', 'pod', 'podAnti'].map(
  (type) => `affinity.${type}Affinity.requiredDuringSchedulingIgnoredDuringExecution`,
);
const constraints = [
  ...required,
  ...`affinity nodeSelector tolerations containers.resources initContainers.resources resources overhead
  schedulingGates schedulerName preemptionPolicy priority`.split(/\s+/),
];
/** The constraints that depend on other pods. */
const relations = [...required.slice(1), 'topologySpreadConstraints', 'containers.ports'];
const values = { priority: [-1, 2, 2e9], ContainerPort: [{ hostPort: 80 }] };

/** `jobShare` is the share of submissions that are Jobs instead of single pods. `hooks` are those that may fail. */
export function generateSteps(plan: Plan, jobShare: number, hooks: readonly string[]): void {
  const { random } = plan;
  const index = (): number => random.integer(12);
  const hasVolumes = random.chance(0.5);
  // Most pods would fit nowhere if a seed had many kinds of constraints.
  const focus = ['metadata.labels', `spec.${random.pick(relations)}`, `spec.${random.pick(constraints)}`];
  const isSparse = random.chance(0.4);
  const node = (name: string) => ({
    metadata: { labels: { ...(name && { [hostLabel]: name }), [zoneLabel]: random.pick(letters) } },
    spec: { unschedulable: random.chance(name ? 0.05 : 0.4) },
    status: {
      conditions: random.chance(0.08) ? [{ type: suspectConditionType, status: 'True' }] : null,
      allocatable: {
        cpu: random.pick(['2', '4']),
        memory: '2Gi',
        pods: random.pick(['2', '8', '8']),
        [gpuKeys.count]: '2',
      },
    },
  });
  const names = ['p', 'q', 'r', 's', 't'].filter(() => !random.chance(jobShare));
  const budget = () => ({
    spec: { selector: { matchLabels: { app: 'web' } } },
    status: { disruptionsAllowed: random.integer(2) },
  });
  const populations: Population[] = [
    {
      ref: nodes,
      names: nodeNames.slice(random.integer(3)),
      base: node,
      focus: ['metadata.labels', 'spec.taints'],
      edits: ['status', 'metadata.labels', 'spec.taints', 'spec.unschedulable'],
      isStable: random.chance(0.7),
    },
    { ref: pods, names, base: () => podOf(plan, hasVolumes), focus, values, edits: ['spec.schedulingGates'] },
    ...(random.chance(0.25) ? [{ ref: resources.podDisruptionBudgets, names: ['a'], base: budget }] : []),
    ...(random.chance(0.15) ? [{ ref: resources.namespaces, names: ['other'] }] : []),
    ...(hasVolumes ? volumePopulations(plan) : []),
  ];
  const operations = populations.map((one) =>
    populate(plan, { isSparse: isSparse || one.ref !== pods, ...one }),
  );
  const adapt = (pod: object) => applyMergePatch(pod, { spec: { restartPolicy: 'Never' } }) as object;
  const generator = new ObjectGenerator(random, { ref: pods, focus, values, isSparse, adapt });
  const submit = (at: number): void =>
    addSubmission(plan, at, generator, hasVolumes, random.chance(jobShare));
  for (let left = 1 + random.integer(4); left > 0; left--) submit(random.pick([0, plan.time(), plan.time()]));
  plan.mix(14, [
    ...[...operations, ...operations.slice(0, 2)].map((some) => (at: number) => random.pick(some)(at)),
    submit,
    submit,
    (at) => plan.delete(at, pods, index()),
    (at) => plan.add(at, 'pod-state', { pod: index(), state: random.pick(['succeeded', 'failed']) }),
    ...(hasVolumes ? [(at: number) => plan.add(at, 'take-volume', index())] : []),
    (at) => plan.add(at, 'bind', { pod: index(), node: random.pick(nodeNames) }),
  ]);
  const breakHook = (): void =>
    plan.add(plan.timeOfAnyStep(), 'break-hook', {
      hook: random.pick(hooks),
      for: `${plan.magnitude(50, 30_000)}ms`,
    });
  if (random.chance(0.25)) plan.mix(4, [breakHook]);
}

function volumePopulations({ random }: Plan): Population[] {
  const reportsCapacity = random.chance(0.5);
  const claim = () => ({
    spec: {
      storageClassName: driver,
      accessModes: [random.chance(0.25) ? 'ReadWriteOncePod' : 'ReadWriteOnce'],
    },
  });
  const storageClass = () => ({ provisioner: driver, volumeBindingMode: 'WaitForFirstConsumer' });
  const limit = (nodeID: string) => ({
    spec: { drivers: [{ name: driver, nodeID, allocatable: { count: 1 } }] },
  });
  const csiDriver = () => ({ spec: { storageCapacity: random.chance(0.8) } });
  const capacity = () => ({
    storageClassName: driver,
    nodeTopology: { matchLabels: random.chance(0.7) ? { [zoneLabel]: random.pick(letters) } : {} },
    capacity: random.pick(['0', '1Mi', '1Gi', '1Ti']),
    maximumVolumeSize: random.pick([null, null, '1Mi', '1Gi']),
  });
  const capacities = [
    { ref: resources.csiDrivers, names: [driver], base: csiDriver, edits: ['spec'], isStable: true },
    {
      ref: resources.csiStorageCapacities,
      names: letters,
      base: capacity,
      edits: ['capacity', 'capacity', 'maximumVolumeSize'],
    },
  ];
  return [
    ...(reportsCapacity ? capacities : []),
    { ref: resources.storageClasses, names: [driver], base: storageClass, isStable: true },
    { ref: resources.persistentVolumeClaims, names: [...letters, 'p-data'], base: claim, owners: [pods] },
    { ref: resources.csiNodes, names: [random.pick(nodeNames)], base: limit },
    {
      ref: resources.persistentVolumes,
      names: nodeNames.slice(1),
      base: (name) => ({ ...volumeOn(name, name), spec: { ...volumeOn(name, name).spec, hostPath: null } }),
      focus: ['metadata.labels', 'spec.claimRef', 'spec.csi'],
      values: { labels: [{ [zoneLabel]: 'a' }, { 'failure-domain.beta.kubernetes.io/zone': 'b__c' }] },
    },
  ];
}

function podOf(plan: Plan, hasVolumes: boolean) {
  const { random } = plan;
  const labels = { app: random.pick(['web', 'db']), ...(random.chance(0.05) && { tres: 'invalid' }) };
  const annotations = {
    [jobAnnotations.tenant]: random.pick(letters),
    [jobAnnotations.estimate]: `${plan.magnitude(5, 300)}`,
    ...(random.chance(0.4) && { [gpuKeys.milli]: random.pick(['400', '1000', '1000']) }),
  };
  const requests = { cpu: random.pick(['1', '1', '1', '2', '2', '4']) };
  const containers = [{ name: 'main', image: 'app', resources: { requests } }];
  const volumes = podVolumes.filter(({ name }) => hasVolumes && random.chance(name === 'data' ? 0.1 : 0.35));
  return { metadata: { labels, annotations }, spec: { containers, volumes, priority: random.integer(3) } };
}

function addSubmission(
  plan: Plan,
  at: number,
  generator: ObjectGenerator,
  hasVolumes: boolean,
  isJob: boolean,
): void {
  const { random } = plan;
  const name = `${isJob ? 'job' : 'pod'}-${random.integer(20)}`;
  const parallelism = 1 + random.integer(3);
  const isGang = isJob && random.chance(0.6);
  const isElastic = isGang && random.chance(0.3);
  const annotations = {
    ...(isGang &&
      random.chance(0.4) && { [jobAnnotations.topology]: random.pick([zoneLabel, zoneLabel, hostLabel]) }),
    ...(isElastic && { [elasticAnnotations.min]: '1', [elasticAnnotations.max]: '4' }),
    ...(isElastic && random.chance(0.4) && { [elasticAnnotations.requested]: `${parallelism}` }),
    ...(isElastic &&
      random.chance(0.4) && {
        [elasticAnnotations.throughput]: random.pick(['1=1 4=3', '1=2 1+1=3', 'invalid']),
      }),
  };
  if (isElastic && random.chance(0.3))
    plan.add(at, 'fault', { effect: 'fail', target: 'jobs', for: '60s', chance: 0.5, times: 2 });
  const metadata = { name, annotations, labels: isGang ? gangLabels(name, parallelism) : {} };
  const pod = generator.create(applyMergePatch(podOf(plan, hasVolumes), { metadata }) as object);
  plan.create(
    at,
    isJob ? jobs : pods,
    isJob ? { metadata: { name }, spec: { parallelism, template: pod } } : pod,
  );
}
