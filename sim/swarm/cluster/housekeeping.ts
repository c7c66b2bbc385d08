/** Applications without pods, for the garbage collector and the namespace, quota and CRD machinery. */

import { holdFinalizer } from '../component/objects/vocabulary.ts';
import {
  collectorWriters,
  deleteAndRecreate,
  gapMillis,
  manifest,
  operation,
  referenceTo,
  type Actions,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
} from './application.ts';
import { count, sometimes } from './features.ts';
import { generateObject } from './objects.ts';

/** The number of objects that the attempts to restore a namespace apply, unless it has many. */
const recreationAppliesMax = 20;

/** A random graph of owner references among ConfigMaps and, in some seeds, custom resources. */
export function ownerGraph(context: ApplicationContext): Application {
  const { random, features, name, namespace } = context;
  const definition = features.has('custom resources', 0.3) ? widgetDefinition : undefined;
  const members: Manifest[] = [];
  for (let i = 0, size = count(random, 3, 6); i < size; i++) {
    const owners = members.filter(() => random.chance(1.5 / members.length)).slice(0, 2);
    const ownerReferences = owners.map(({ apiVersion, kind, metadata }) => ({
      apiVersion,
      kind,
      name: metadata.name,
      blockOwnerDeletion: random.chance(0.6),
    }));
    const type = definition !== undefined && random.chance(0.5) ? 'example.com/v1 Widget' : 'v1 ConfigMap';
    const metadata = {
      ...(owners.length > 0 && { ownerReferences }),
      ...sometimes(random, 0.25, { finalizers: [holdFinalizer] }),
    };
    members.push(manifest(type, { name: `${name}-${i}`, namespace }, {}, metadata));
  }
  const held = members.filter(({ metadata }) => 'finalizers' in metadata);
  const release = (object: Manifest): Fields => ({
    patch: {
      ...referenceTo(object),
      json: [
        { op: 'test', path: '/metadata/finalizers/0', value: holdFinalizer },
        { op: 'remove', path: '/metadata/finalizers/0' },
      ],
    },
  });
  const later = (millis: number, actions: readonly Fields[]): Actions => actions.map((one) => [millis, one]);
  const restored = (actions: Actions): Actions => [
    ...actions,
    ...later(gapMillis(random), held.map(release)),
    ...later(
      3500,
      members.map((apply) => ({ apply })),
    ),
  ];
  return {
    objects: [...(definition === undefined ? [] : [definition]), ...members],
    writers: [...collectorWriters, ['garbage-collector', 'configmaps']],
    settleMillis: 500,
    operations: {
      'delete an owner': operation(9, () =>
        restored(deleteAndRecreate(random, random.pick(members.slice(0, 2)))),
      ),
      ...(definition !== undefined && {
        'delete a definition': operation(2, () =>
          restored([
            [0, { delete: referenceTo(definition) }],
            [3000, { apply: definition }],
          ]),
        ),
      }),
    },
    finalActions: held.map(release),
  };
}

const widgetDefinition = manifest(
  'apiextensions.k8s.io/v1 CustomResourceDefinition',
  { name: 'widgets.example.com' },
  {
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [
        { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
      ],
    },
  },
);

/** A namespace that is deleted with `contents`, and sometimes created again. */
export function deletedNamespace(context: ApplicationContext, contents: readonly Manifest[]): Application {
  const object = manifest('v1 Namespace', { name: context.name });
  return {
    objects: [object],
    writers: [['namespace', 'namespaces'], ['namespace']],
    settleMillis: 10_000,
    operations: {
      'delete a namespace': operation(1, () => {
        // An attempt creates nothing while the namespace is still terminating. Like a script that waits for the
        // deletion, one of them soon follows it.
        const length = Math.max(4, Math.floor(recreationAppliesMax / (1 + contents.length)));
        const attempts = [
          ...Array.from({ length }, (_, i) => (context.random.between(i, i + 1) * 2000) / length),
          3500,
        ];
        return [
          [0, { delete: referenceTo(object) }],
          ...attempts.flatMap((millis) => [object, ...contents].map((apply) => [millis, { apply }] as const)),
        ];
      }),
    },
  };
}

/** A quota that the pods of the namespace, and the ConfigMaps of the `api` workload, can reach. */
export function quota(context: ApplicationContext): Application {
  const hard = { pods: String(count(context.random, 8, 22)), configmaps: '12' };
  const object = generateObject('v1 ResourceQuota', context, { spec: { hard } });
  return { objects: [object], writers: [['resourcequota', 'resourcequotas']], operations: {} };
}
