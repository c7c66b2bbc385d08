/** Gangs that compete for the nodes. */

import {
  inTurn,
  mergePatch,
  operation,
  podWriters,
  type Application,
  type ApplicationContext,
  type Fields,
} from './application.ts';
import { count, sometimes, type Features } from './features.ts';
import { generateObject } from './objects.ts';
import {
  generateBehaviour,
  generatePodTemplate,
  hasFullNodes,
  podOperations,
  podsOf,
} from './pod-template.ts';

const gangPrefix = 'pod-group.scheduling.sigs.k8s.io';

/** Queues form mainly on full nodes. Few seeds have a policy, because the checkers must allow it to hold any pod. */
export function hasQueuePolicy(features: Features): boolean {
  return features.has('queue policy', hasFullNodes(features) ? 0.3 : 0.05);
}

export function hasGpus(features: Features): boolean {
  return hasQueuePolicy(features) && features.has('gpus', 0.6);
}

/** A Job whose pods must start together. It may have one pod more than its gang needs. */
export function gang(context: ApplicationContext): Application {
  const { random, features, name } = context;
  const size = count(random, 2, 3);
  const isElastic = hasQueuePolicy(features) && random.chance(0.5);
  const pods = isElastic ? size : size + random.integer(2);
  const gpu = hasGpus(features) ? random.pick(['whole', 'whole', 'shared']) : undefined;
  const { template, units } = generatePodTemplate(context, {
    spec: { restartPolicy: 'Never' },
    container:
      gpu === 'whole' ? { resources: { requests: { cpu: '250m' }, limits: { 'nvidia.com/gpu': '1' } } } : {},
  });
  const metadata = {
    labels: { app: name, [`${gangPrefix}/name`]: name, [`${gangPrefix}/min-available`]: String(size) },
    annotations: {
      ...(gpu === 'shared' && {
        'alibabacloud.com/gpu-count': '1',
        'alibabacloud.com/gpu-milli': random.pick(['300', '600']),
      }),
      ...(isElastic && {
        'drydock.dev/min-pods': '1',
        'drydock.dev/max-pods': '3',
        'drydock.dev/startup-seconds': '1',
        ...sometimes(random, 0.7, { 'drydock.dev/throughput': '1=10 3=24' }),
      }),
      'drydock.dev/tenant': random.pick(['a', 'b']),
      ...sometimes(random, 0.8, { 'drydock.dev/estimate-seconds': String(count(random, 2, 12)) }),
    },
  };
  const object = generateObject('batch/v1 Job', context, {
    spec: {
      parallelism: pods,
      completions: pods,
      ...(isElastic && { completionMode: 'Indexed' }),
      template: { ...template, metadata },
    },
  });
  const suspend = (value: boolean): Fields => mergePatch(object, { spec: { suspend: value } });
  return {
    objects: [object],
    behaviours: [generateBehaviour(context, { after: '4s..10s', code: 0 })],
    // Counting only one pod leaves full nodes too small for all gangs at once.
    demand: units,
    pods: podsOf(context),
    writers: [['job', 'pods'], ['scheduler'], ...podWriters],
    operations: {
      ...podOperations(context, 1),
      suspend: operation(2, () => inTurn(random, suspend(true), suspend(false))),
    },
  };
}
