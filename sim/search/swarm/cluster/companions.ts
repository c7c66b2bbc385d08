/** Objects that accompany an application with pods: its Service, disruption budget and autoscaler. */

import {
  deleteAndRecreate,
  inNamespace,
  inTurn,
  manifest,
  mergePatch,
  operation,
  reverted,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
  type Writer,
} from './application.ts';
import { count, sometimes } from './features.ts';
import { containerPort } from './pod-template.ts';

export function service(context: ApplicationContext): Application {
  const { random, name, neighbours } = context;
  const object = manifest('v1 Service', context, {
    spec: {
      selector: { app: name },
      ports: [{ port: 80, targetPort: random.pick(['http', containerPort]) }],
      ...random.pick([{}, {}, {}, { type: 'NodePort' }, { clusterIP: 'None' }]),
      ...sometimes(random, 0.1, { publishNotReadyAddresses: true }),
    },
  });
  const select = (app: string): Fields => mergePatch(object, { spec: { selector: { app } } });
  const target = (targetPort: number): Fields =>
    mergePatch(object, { spec: { ports: [{ port: 80, targetPort }] } });
  const writers: readonly Writer[] = [
    ['endpointslice', 'endpointslices'],
    ['endpoints', 'endpoints'],
  ];
  return {
    objects: [object],
    writers,
    operations: {
      'change a selector': operation(
        1,
        () => reverted(random, select(random.pick(['other', ...neighbours])), select(name), 2000),
        writers,
      ),
      'change a port': operation(
        0.7,
        () => reverted(random, target(9090), target(containerPort), 2000),
        writers,
      ),
      'recreate a service': operation(1, () => deleteAndRecreate(random, object), writers),
    },
  };
}

export function disruptionBudget(context: ApplicationContext, owner: Manifest): Application {
  const { random, name, namespace } = context;
  const absolute = [{ minAvailable: 1 }, { minAvailable: 2 }];
  // The other forms need a controller with a scale subresource.
  const relative = [
    { maxUnavailable: 1 },
    { maxUnavailable: 1 },
    { minAvailable: '50%' },
    { maxUnavailable: '34%' },
    { maxUnavailable: 0 },
  ];
  const object = manifest('policy/v1 PodDisruptionBudget', context, {
    spec: {
      selector: { matchLabels: { app: name } },
      ...random.pick<Fields>(isScalable(owner) ? [...absolute, ...relative] : absolute),
      ...sometimes(random, 0.2, { unhealthyPodEvictionPolicy: 'AlwaysAllow' }),
    },
  });
  const evict = (): Fields => ({
    evict: { pods: { app: name }, ...inNamespace(namespace), count: count(random, 1, 3) },
  });
  const writers: readonly Writer[] = [['disruption', 'poddisruptionbudgets']];
  const tighten = mergePatch(object, { spec: { minAvailable: '100%', maxUnavailable: null } });
  const loosen = mergePatch(object, { spec: { minAvailable: 1, maxUnavailable: null } });
  return {
    objects: [object],
    writers,
    operations: {
      'evict beyond a budget': operation(8, () => inTurn(random, evict(), evict()), writers),
      'change a budget': operation(1.5, () => [...inTurn(random, tighten, evict()), [3000, loosen]], writers),
    },
  };
}

export function autoscaler(context: ApplicationContext, { apiVersion, kind }: Manifest): Application {
  const { random, name } = context;
  const target = { type: 'AverageValue', averageValue: random.pick(['20m', '100m', '400m']) };
  const object = manifest('autoscaling/v2 HorizontalPodAutoscaler', context, {
    spec: {
      scaleTargetRef: { apiVersion, kind, name },
      minReplicas: count(random, 1, 2),
      maxReplicas: count(random, 3, 5),
      metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }],
      behavior: { scaleDown: { stabilizationWindowSeconds: 0 } },
    },
  });
  return {
    objects: [object],
    writers: [['horizontal-pod-autoscaler', 'horizontalpodautoscalers']],
    operations: {
      'change autoscaling limits': operation(3, () => [
        [0, mergePatch(object, { spec: { maxReplicas: count(random, 2, 6) } })],
      ]),
    },
  };
}

export function isScalable({ kind }: Manifest): boolean {
  return ['Deployment', 'ReplicaSet', 'ReplicationController', 'StatefulSet'].includes(kind);
}
