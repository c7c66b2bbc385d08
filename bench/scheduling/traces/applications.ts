/**
 * Makes the pods of a table's application look like the replicas of a Deployment. They get its label, which
 * metrics read, and an owner, by which kube-scheduler spreads them.
 *
 * Invariant: a template is copied and never changed. Replicas of one application that shared a template share
 * its copy.
 */

import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { ObjectInput } from '../../../src/scheduler/core.ts';
import type { DraftJob } from './selection.ts';

const applicationLabels = ['app', 'app.kubernetes.io/name'];

/** Returns the selectors of the owners. A gang gets none, because a Job's pods are not spread either. */
export function labelApplications(jobs: readonly DraftJob[]): readonly ObjectInput[] {
  const owners = new Map<string, ObjectInput>();
  const templates = new Map<Pod, Map<string, Pod>>();
  for (const job of jobs) {
    const label = job.labels && applicationLabels.find((one) => job.labels![one]);
    if (label === undefined) continue;
    const [name, isReplica] = [job.labels![label]!, job.podCount === 1];
    const labelled = (pod: Pod): Pod => {
      const known = templates.get(pod) ?? new Map<string, Pod>();
      const key = `${isReplica} ${name}`;
      if (known.has(key)) return known.get(key)!;
      const owner = {
        apiVersion: 'apps/v1',
        kind: 'ReplicaSet',
        name: `${name}-table`,
        uid: name,
        controller: true,
      };
      const metadata = {
        ...pod.metadata,
        labels: { ...pod.metadata.labels, [label]: name },
        ...(isReplica && { ownerReferences: [owner] }),
      };
      const value = { matchLabels: { [label]: name } };
      if (isReplica)
        owners.set(name, {
          type: 'object',
          kind: 'owners',
          name: `ReplicaSet/${metadata.namespace}/${owner.name}`,
          value,
        });
      templates.set(pod, known.set(key, { ...pod, metadata }));
      return known.get(key)!;
    };
    job.pod = labelled(job.pod);
    if (job.pods !== undefined) job.pods = job.pods.map(labelled);
  }
  return [...owners.values()];
}

/** Rules about replicas need this label, which the nodes of the generator and of some logs lack. */
export function withHostname(node: Node): Node {
  const { name, labels } = node.metadata;
  return { ...node, metadata: { ...node.metadata, labels: { 'kubernetes.io/hostname': name, ...labels } } };
}
