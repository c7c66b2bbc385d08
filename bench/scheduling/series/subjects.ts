/**
 * Matches the subjects of a series file to the nodes, zones and pods of a trace. A subject has a key, and a query has
 * a list of keys from the most specific to the most general. The first key for which a series has values decides.
 */

import { zoneOf } from '../../../sim/cluster/node-groups.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { SeriesSubject } from '../../../src/scheduler/jobs/queue-policy.ts';
import type { Trace } from '../replay/trace.ts';
import { namesOf } from '../traces/traffic.ts';

export const subjectFields = ['node', 'zone', 'pod', 'from', 'to'] as const;

/** The key of the whole cluster is empty. Other keys are readable, because warnings show them. */
export function keyOf(subject: SeriesSubject): string {
  return subjectFields.flatMap((field) => (subject[field] ? `${field} ${subject[field]}` : [])).join(' ');
}

export class Subjects {
  readonly #nodes: ReadonlyMap<string, Node>;
  readonly #keysByNode = new Map<string, readonly string[]>();
  /** The names of each job and application, from the most specific. */
  readonly #podNames = new Map<string, readonly string[]>();
  readonly #zones: ReadonlySet<string | undefined>;
  readonly #known = new Set(['']);

  /** `namesPods` is false if no series has a pod as its subject, which spares an index of all jobs. */
  constructor(
    { nodes, jobs, services = [] }: Pick<Trace, 'nodes' | 'jobs' | 'services'>,
    namesPods: boolean,
  ) {
    this.#nodes = new Map(nodes.map((node) => [node.metadata.name, node]));
    this.#zones = new Set(nodes.map(zoneOf));
    for (const node of nodes) {
      const { name, labels = {} } = node.metadata;
      const keys = [name, ...Object.values(labels), undefined].flatMap((each) => [
        keyOf({ node: each, zone: zoneOf(node) }),
        keyOf({ node: each }),
      ]);
      this.#keysByNode.set(name, keys);
      for (const key of keys) this.#known.add(key);
    }
    if (!namesPods) return;
    const replicas = services.map(({ name, revisions }) => ({ name, pod: revisions[0]!.pod }));
    for (const job of [...jobs, ...replicas]) {
      const names = [job.name, ...namesOf(job.pod, job)];
      this.#podNames.set(job.name, names);
      for (const pod of names) this.#known.add(keyOf({ pod }));
    }
  }

  /** Reports whether the trace has something to which a file's subject refers. */
  has(subject: SeriesSubject): boolean {
    if (subject.from === undefined) return this.#known.has(keyOf(subject));
    return [subject.from, subject.to!].every((end) => this.#zones.has(end) || this.#nodes.has(end));
  }

  keysFor({ node, zone, pod, from, to }: SeriesSubject): readonly string[] {
    if (node !== undefined) return this.#keysByNode.get(node) ?? [keyOf({ node }), ''];
    if (pod !== undefined) return [...this.podKeys(pod), ''];
    // A column that is named after a zone selects nodes by their label.
    if (from === undefined) return [keyOf({ zone }), keyOf({ node: zone }), ''];
    const [fromZone, toZone] = [from, to!].map((end) => {
      const found = this.#nodes.get(end);
      return (found && zoneOf(found)) ?? end;
    });
    return [
      keyOf({ from, to }),
      keyOf({ from: to, to: from }),
      keyOf({ from: fromZone, to: toZone }),
      keyOf({ from: toZone, to: fromZone }),
      '',
    ];
  }

  /** Returns the keys of a job or pod, without that of the cluster. */
  podKeys(name: string): readonly string[] {
    // The pods of a gang and the later replicas of a service add a suffix to its name.
    let owner = name;
    while (!this.#podNames.has(owner) && !this.#known.has(keyOf({ pod: owner })) && owner.includes('-'))
      owner = owner.slice(0, owner.lastIndexOf('-'));
    return (this.#podNames.get(owner) ?? [owner]).map((pod) => keyOf({ pod }));
  }
}
