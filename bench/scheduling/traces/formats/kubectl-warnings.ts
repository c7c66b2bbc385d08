import { podsOnNode } from '../../../../sim/manifests/dumps/node-pods.ts';
import { isAccessibleFrom } from '../../../../src/api/storage/binding.ts';
import { jobAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import type { Trace } from '../../replay/trace.ts';
import { NameList } from '../unused.ts';

/** Returns warnings about what the pods of a dump expect of the nodes that they run on, and do not find. */
export function describeNodeMismatches({
  nodes,
  jobs,
  nodePods,
  objects = [],
}: Omit<Trace, 'name'>): readonly string[] {
  const [unfit, missingKeys, staticPods] = [new NameList(), new NameList(), new NameList()];
  for (const node of nodes) podsOnNode(nodePods, node, ({ metadata }) => unfit.add(metadata.name));
  const names = new Set(nodes.map(({ metadata }) => metadata.name));
  for (const [node, pods] of nodePods?.byNode ?? [])
    for (const { metadata } of names.has(node) ? [] : pods)
      if (metadata.ownerReferences?.[0]?.kind !== 'DaemonSet') staticPods.add(metadata.name);
  const keys = new Set(nodes.flatMap(({ metadata }) => Object.keys(metadata.labels ?? {})));
  for (const { metadata, spec } of new Set(jobs.flatMap(({ pod, pods }) => pods ?? pod))) {
    const terms = [spec.affinity?.podAffinity, spec.affinity?.podAntiAffinity].flatMap((side) => [
      ...(side?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
      ...(side?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map((each) => each.podAffinityTerm),
    ]);
    const used = [...terms, ...(spec.topologySpreadConstraints ?? [])].map(({ topologyKey }) => topologyKey);
    const required = metadata.annotations?.[jobAnnotations.topology] ?? [];
    for (const key of used.concat(Object.keys(spec.nodeSelector ?? {}), required))
      if (!keys.has(key)) missingKeys.add(key);
  }
  const identities = nodes.map(({ metadata: { name, labels = {} } }) => ({ name, labels }));
  const stranded = objects.flatMap(({ kind, name, value }) =>
    kind === 'volumes' && !identities.some((node) => isAccessibleFrom(node, value!)) ? name : [],
  );
  return [
    ...new NameList(stranded).describe(
      (list) =>
        `no node can use the volumes ${list}, so their pods never start: give the nodes their zones with zone=NAME in --cluster, or remove the volumes from the dump`,
    ),
    ...unfit.describe((list) => `the DaemonSet pods ${list} do not fit their nodes, so they are left out`),
    ...staticPods.describe(
      (list) => `the static pods ${list} are left out, because --cluster replaces their nodes`,
    ),
    ...missingKeys.describe(
      (list) =>
        `no node has the labels ${list}, so the constraints on them have no effect or cannot be met: add zones=N or labels=KEY=VALUE to --cluster`,
    ),
  ];
}
