/** Connects applications to the generator of objects, and to the operations that apply to every kind. */

import { apiVersionOf, type Resource } from '../../../src/api/meta/resource.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import { templatePath } from '../../../src/api/pods/template-path.ts';
import { ObjectGenerator } from '../component/objects/generator.ts';
import { drawForeignWrite, hold, release } from '../component/objects/lifecycle.ts';
import { each, type Vocabulary } from '../component/objects/vocabulary.ts';
import {
  collectorWriters,
  deleteAndRecreate,
  inTurn,
  manifest,
  operation,
  referenceTo,
} from './application.ts';
import type { Actions, Application, ApplicationContext, Fields, Manifest } from './application.ts';
import { containerPort, initImage } from './pod-template.ts';

/** The parts of a pod on which several components must agree. */
const podFocus = `affinity topologySpreadConstraints tolerations initContainers volumes containers
  containers.env containers.lifecycle containers.ports containers.startupProbe`.split(/\s+/);

/** The namespace of namesakes. It is cluster-scoped, so it can also own any object. */
export const sharedOwner = { apiVersion: 'v1', kind: 'Namespace', name: 'other' };

function vocabularyOf({ name, neighbours, shape }: ApplicationContext): Vocabulary {
  const apps = [name, name, ...neighbours.slice(-1)].map((app) => ({ app }));
  return {
    // Admission and allocators assign these, or reject what refers to nothing, which would end the scenario.
    ...each('priority priorityClassName preemptionPolicy overhead runtimeClassName', []),
    ...each('serviceAccount serviceAccountName nodeName nodePort healthCheckNodePort', []),
    ipFamilies: ['IPv4'],
    ipFamilyPolicy: ['SingleStack', 'PreferDualStack'],
    // Steps and behaviours refer to these.
    ...each('Container.name Container.image JobSpec.selector manualSelector scaleTargetRef suspend', []),
    labels: [{ tier: 'a' }, { tier: 'b' }],
    ...each('matchLabels ServiceSpec.selector', apps),
    ...each(
      'PodAffinityTerm TopologySpreadConstraint',
      apps.map((matchLabels) => ({ labelSelector: { matchLabels } })),
    ),
    LabelSelectorRequirement: [{ key: 'app', operator: 'In', values: [name] }],
    matchLabelKeys: ['pod-template-hash', 'tier'],
    matchFields: shape.agents.map((agent) => ({ key: 'metadata.name', operator: 'NotIn', values: [agent] })),
    initContainers: ['init', 'setup'].map((one) => ({ name: one, image: initImage })),
    ...each('httpGet.port tcpSocket.port grpc.port', [containerPort]),
    'exec.command': [['sleep', '3'], ['true']],
    // A run is short, and most of its workloads should have running pods.
    namespaces: ['default'],
    mismatchLabelKeys: ['tier'],
    'namespaceSelector.matchLabels': [{ 'kubernetes.io/metadata.name': 'default' }],
    'volumeClaimTemplates.spec.storageClassName': ['local-path'],
    seconds: [0, 1, 2, 3, 5],
    'JobSpec.activeDeadlineSeconds': [3, 10, 20],
    schedule: ['@every 2s', '@every 5s'],
    ...each('replicas parallelism completions', [1, 2, 3, 4]),
    ...each('backoffLimit backoffLimitPerIndex', [0, 1, 2]),
    paused: [false, false, false, true],
    managedBy: ['kubernetes.io/job-controller'],
    hard: [{ pods: '8' }, { pods: '22' }, { 'count/replicasets.apps': '6' }],
  };
}

function resourceOf({ apiVersion, kind }: Manifest): Resource | undefined {
  return builtinResources.find((one) => one.kind === kind && apiVersionOf(one) === apiVersion);
}

/** Adds random fields to an object, and then to the spec of its pods. */
export function generateObject(
  type: `${string} ${string}`,
  context: ApplicationContext,
  fields: Fields,
  metadata?: Fields,
): Manifest {
  const base = manifest(type, context, fields, metadata);
  const options = { ref: resourceOf(base)!, values: vocabularyOf(context) };
  const object = new ObjectGenerator(context.random, options).create(base);
  const template = base.kind === 'Pod' ? [] : templatePath(options.ref);
  if (template === undefined) return object as Manifest;
  const focus = podFocus.map((path) => [...template, 'spec', path].join('.'));
  return new ObjectGenerator(context.random, { ...options, focus }).create(object) as Manifest;
}

/** Adds what users and other controllers can do to any of an application's objects. */
export function withLifecycle(context: ApplicationContext, application: Application): Application {
  const { random } = context;
  const objects = application.objects.filter(
    (one) => resourceOf(one) && one.kind !== 'CustomResourceDefinition',
  );
  if (objects.length === 0) return application;
  const onAny = (generate: (object: Manifest, ref: Resource) => Actions) => () => {
    const object = random.pick([objects[0]!, ...objects]);
    return generate(object, resourceOf(object)!);
  };
  const patch = (object: Manifest, type: string, body: Fields): Fields => ({
    patch: { ...referenceTo(object), [type]: body, ...('status' in body && { subresource: 'status' }) },
  });
  const applyWith = (object: Manifest, metadata: Fields): Fields => ({
    apply: { ...object, metadata: { ...object.metadata, ...metadata } },
  });
  const edit = onAny((object, ref) => {
    const edited = new ObjectGenerator(random, { ref, values: vocabularyOf(context) }).edit(object);
    return edited && !edited.subresource ? [[0, patch(object, 'merge', edited.patch)]] : [];
  });
  const recreate = onAny((object) => {
    const actions = deleteAndRecreate(random, object);
    if (random.chance(0.7)) return actions;
    const end = [random.between(100, 3000), patch(object, 'strategic', release())] as const;
    return [[0, patch(object, 'strategic', hold)], ...actions, ...(random.chance(0.8) ? [end] : [])];
  });
  const interfere = onAny((object, ref) => {
    const owned = { ownerReferences: [{ ...sharedOwner, controller: random.chance(0.5) }] };
    const metadata = ref.namespaced && random.chance(0.5) ? { namespace: sharedOwner.name } : owned;
    return inTurn(
      random,
      patch(object, 'strategic', drawForeignWrite(random, ref)),
      applyWith(object, metadata),
    );
  });
  const operations = {
    edit: operation(5, edit),
    recreate: operation(4, recreate, [...collectorWriters, ...application.writers]),
    'add a foreign write, and an owner or a namesake': operation(1.5, interfere),
  };
  return { ...application, operations: { ...operations, ...application.operations } };
}
