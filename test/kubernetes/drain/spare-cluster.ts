import { fakeHeartbeat } from '../../../sim/cluster/containers/fake-status.ts';
import { sum } from '../../../src/base/lists.ts';
import { seededIntegers } from '../../../src/scheduler/cycle/tie-break.ts';

const hostname = 'kubernetes.io/hostname';
const zone = 'topology.kubernetes.io/zone';

export function nodeOf(namespace: string, name: string, zoneName: string, cores: number) {
  return {
    kind: 'Node',
    metadata: { name, labels: { case: namespace, [hostname]: name, [zone]: zoneName } },
    status: {
      capacity: { cpu: `${cores}`, memory: `${4 * cores}Gi`, pods: '110' },
      conditions: [fakeHeartbeat(Date.now())],
    },
  };
}

/** Returns a cluster for FakeCluster. Its nodes have 8 cores, and the first letter of a node's name is its zone. */
export function clusterOf(namespace: string, names: string[], applications) {
  const objects = [{ kind: 'Namespace', metadata: { name: namespace } }];
  for (const { app, kind = 'Deployment', cores, homes, budget, rules } of applications) {
    const labels = { case: namespace, app };
    const metadata = { name: app, namespace, labels };
    const selector = { matchLabels: { app } };
    const containers = [{ name: 'main', image: 'app', resources: { requests: { cpu: `${cores}` } } }];
    const template = { metadata: { labels }, spec: { containers, ...rules } };
    objects.push({ kind, metadata, spec: { replicas: homes.length, selector, template } });
    if (budget) objects.push({ kind: 'PodDisruptionBudget', metadata, spec: { selector, ...budget } });
  }
  return {
    namespace,
    objects,
    nodes: names.map((name) => nodeOf(namespace, name, name[0], 8)),
    placement: new Map(applications.map(({ app, homes }) => [app, homes])),
  };
}

/** Returns a random cluster that has more nodes than its pods need. */
export function generateSpareCluster(seed: number) {
  const random = seededIntegers(seed);
  const pick = (...values) => values[random(values.length)];
  const sizes = ['web', 'db', 'api', 'cart', 'mail', 'search'].map((app) => ({
    app,
    cores: pick(0.5, 1, 1.5, 2, 3, 3.5),
    replicas: 2 + random(2),
  }));
  const needed = Math.ceil(sum(sizes.map(({ cores, replicas }) => cores * replicas)) / 8);
  const names = Array.from({ length: needed + 4 }, (_, i) => `${'abc'[i % 3]}${i}`);
  const used = new Map(names.map((name) => [name, 0]));
  const applications = sizes.map(({ app, cores, replicas }) => {
    const homes = names.toSorted((a, b) => used.get(a) - used.get(b)).slice(0, replicas);
    for (const home of homes) used.set(home, used.get(home) + cores);
    const labelSelector = { matchLabels: { app } };
    const spread = { maxSkew: 2, whenUnsatisfiable: 'DoNotSchedule', topologyKey: zone, labelSelector };
    const podAntiAffinity = {
      requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: hostname, labelSelector }],
    };
    return {
      app,
      kind: app === 'db' ? 'StatefulSet' : 'Deployment',
      cores,
      homes,
      budget: pick(undefined, { maxUnavailable: 1 }),
      rules: pick({}, {}, { topologySpreadConstraints: [spread] }, { affinity: { podAntiAffinity } }),
    };
  });
  return clusterOf(`plan-${seed}`, names, applications);
}
