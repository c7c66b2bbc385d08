import { fakeHeartbeat } from '../../../sim/cluster/containers/fake-status.ts';
import { seededIntegers } from '../../../src/scheduler/cycle/tie-break.ts';

const hostname = 'kubernetes.io/hostname';
const zone = 'topology.kubernetes.io/zone';
const milliCpuPerPod = 500;

/**
 * Returns the objects of a random cluster, the nodes of each application's pods, and the nodes to drain. Pods select
 * the nodes of their own cluster, so that one control plane can hold many clusters at once.
 */
export function generateCluster(seed: number) {
  const random = seededIntegers(seed);
  const pick = (...values) => values[random(values.length)];
  const namespace = `case-${seed}`;
  const own = { case: namespace };
  const places = Array.from({ length: 4 + random(4) }, (_, i) => ({
    [hostname]: `${namespace}-${'abc'[i % 3]}${i}`,
    [zone]: 'abc'[i % 3],
  }));
  const names = places.map((place) => place[hostname]);
  // Every second cluster gives up a zone without volumes and has much room, so that mostly the steps can fail.
  const losesZone = seed % 2 === 0;
  const lostZone = places.filter((place) => losesZone && place[zone] === 'a');
  const objects = [{ kind: 'Namespace', metadata: { name: namespace, labels: own } }];
  const add = (kind, name, spec, labels = own) =>
    objects.push({
      kind,
      metadata: { name, labels, ...(kind !== 'PersistentVolume' && { namespace }) },
      spec,
    });
  const placement = new Map<string, string[]>();

  function addVolumes(app, homes) {
    const key = pick(zone, zone, zone, hostname);
    const size = { storage: '1Gi' };
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: size } };
    for (const [i, home] of homes.entries()) {
      const [name, volumeName] = [`data-${app}-${i}`, `${namespace}-${app}-${i}`];
      const matchExpressions = [{ key, operator: 'In', values: [home[key]] }];
      add('PersistentVolume', volumeName, {
        accessModes: claim.accessModes,
        capacity: size,
        claimRef: { namespace, name },
        csi: { driver: 'disks.example.com', volumeHandle: volumeName },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      });
      add('PersistentVolumeClaim', name, { ...claim, volumeName });
      objects.at(-1).metadata.annotations = { 'pv.kubernetes.io/bind-completed': 'yes' };
    }
    return [{ metadata: { name: 'data' }, spec: claim }];
  }

  function addApplication(kind, app, replicas) {
    const allowed = places.filter((place) => kind !== 'StatefulSet' || !lostZone.includes(place));
    const first = random(places.length);
    const homes = Array.from({ length: replicas }, (_, i) => allowed[(first + i) % allowed.length]);
    placement.set(
      app,
      homes.map((home) => home[hostname]),
    );
    const labels = { ...own, app };
    const selector = { matchLabels: { app } };
    const spec = { nodeSelector: own, containers: [{ name: 'main', image: 'app' }] };
    const template = { metadata: { labels }, spec };
    if (kind === 'Pod') add(kind, app, spec, labels);
    else if (kind === 'Job') {
      spec.restartPolicy = 'Never';
      add(kind, app, { parallelism: replicas, template });
    } else {
      spec.containers[0].resources = { requests: { cpu: `${milliCpuPerPod}m` } };
      Object.assign(spec, pick(...constraintsFor(selector, replicas <= places.length - lostZone.length)));
      const stateful = kind === 'StatefulSet' && {
        podManagementPolicy: pick('Parallel', 'OrderedReady'),
        volumeClaimTemplates: addVolumes(app, homes),
      };
      add(kind, app, { replicas, selector, template, ...stateful });
    }
    const budgets = random(25) === 0 ? 2 : pick(0, 1, 1, 1, 1);
    for (let i = 0; i < budgets; i++) {
      const limit =
        random(15) === 0
          ? pick({ maxUnavailable: 0 }, { minAvailable: '90%' })
          : pick(
              { maxUnavailable: 1 },
              { maxUnavailable: 1 },
              { maxUnavailable: '30%' },
              { minAvailable: replicas - 1 },
              { minAvailable: '50%' },
            );
      const unhealthyPodEvictionPolicy = pick('IfHealthyBudget', 'AlwaysAllow');
      add('PodDisruptionBudget', `${app}-${i}`, { selector, unhealthyPodEvictionPolicy, ...limit });
    }
  }

  addApplication('Deployment', 'web', 4 + random(5));
  addApplication('StatefulSet', 'db', 2 + random(4));
  // The pods of `failing` never become ready.
  addApplication('Deployment', pick('api', 'api', 'api', 'api', 'failing'), 2 + random(3));
  if (random(6) === 0) addApplication(pick('Job', 'Job', 'Pod'), 'task', 1);

  const spareMax = pick(1, 4, 8, 8);
  const nodes = places.map((place) => {
    const name = place[hostname];
    const used = [...placement.values()].flat().filter((home) => home === name).length;
    const capacity = {
      cpu: `${(used + (losesZone ? 10 : random(spareMax + 1))) * milliCpuPerPod}m`,
      memory: '8Gi',
      pods: '110',
    };
    const conditions = [fakeHeartbeat(Date.now())];
    return {
      kind: 'Node',
      metadata: { name, labels: { ...own, ...place } },
      status: { capacity, conditions },
    };
  });
  const at = random(3);
  const drained = pick(
    [names[at]],
    [names[at], names[at + 1]],
    names.filter((_, i) => i % 3 === at),
  );
  return {
    namespace,
    objects,
    nodes,
    placement,
    drained: losesZone ? lostZone.map((place) => place[hostname]) : drained,
  };
}

function constraintsFor(labelSelector, hasNodeForEach: boolean) {
  const spread = (topologyKey, more = {}) => ({
    topologySpreadConstraints: [
      { maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule', topologyKey, labelSelector, ...more },
    ],
  });
  const podAntiAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: hostname, labelSelector }],
  };
  return [
    {},
    spread(zone),
    spread(zone, { maxSkew: 2 }),
    spread(zone, { nodeTaintsPolicy: 'Honor' }),
    spread(zone, { whenUnsatisfiable: 'ScheduleAnyway' }),
    spread(hostname),
    hasNodeForEach ? { affinity: { podAntiAffinity } } : {},
  ];
}
