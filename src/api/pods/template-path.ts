import type { Resource } from '../meta/resource.ts';

/** Where kinds that make pods have the template. */
const places: Readonly<Record<string, readonly string[]>> = {
  podtemplates: ['template'],
  replicationcontrollers: ['spec', 'template'],
  'replicasets.apps': ['spec', 'template'],
  'deployments.apps': ['spec', 'template'],
  'statefulsets.apps': ['spec', 'template'],
  'daemonsets.apps': ['spec', 'template'],
  'jobs.batch': ['spec', 'template'],
  'cronjobs.batch': ['spec', 'jobTemplate', 'spec', 'template'],
};

/** The names of the fields that lead to the pod template in objects of a kind; undefined when there is none. */
export function templatePlace({
  group,
  resource,
}: Pick<Resource, 'group' | 'resource'>): readonly string[] | undefined {
  return places[group === '' ? resource : `${resource}.${group}`];
}
