/** Objects that accompany an application with pods: its Service, disruption budget and autoscaler. */

import type { RandomStream } from '../../engine/core/random-streams.ts';
import {
  inNamespace,
  inTurn,
  mergePatch,
  operation,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
  type Writer,
} from './application.ts';
import { count } from './features.ts';
import { generateObject } from './objects.ts';
import { containerPort } from './pod-template.ts';

export function service(context: ApplicationContext): Application {
  const ports = [{ name: 'http', port: 80, targetPort: context.random.pick(['http', containerPort]) }];
  return {
    objects: [generateObject('v1 Service', context, { spec: { selector: { app: context.name }, ports } })],
    writers: [
      ['endpointslice', 'endpointslices'],
      ['endpoints', 'endpoints'],
    ],
    operations: {},
  };
}

export function disruptionBudget(context: ApplicationContext): Application {
  const { random, name, namespace } = context;
  const object = generateObject('policy/v1 PodDisruptionBudget', context, {
    spec: { selector: { matchLabels: { app: name } }, minAvailable: 1 },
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
  const spec = { scaleTargetRef: { apiVersion, kind, name: context.name } };
  return {
    objects: [generateObject('autoscaling/v2 HorizontalPodAutoscaler', context, { spec })],
    writers: [['horizontal-pod-autoscaler', 'horizontalpodautoscalers']],
    operations: {},
  };
}

/** Returns the CPU use of an autoscaled application, which changes twice. */
export function generateLoad(random: RandomStream): readonly Fields[] {
  return ['0s', '8s', '15s'].map((at) => ({ at, use: random.pick(['20m', '300m', '1500m']), shared: true }));
}

export function isScalable({ kind }: Manifest): boolean {
  return ['Deployment', 'ReplicaSet', 'ReplicationController', 'StatefulSet'].includes(kind);
}
