import { mapOf, type JsonMap } from '../formats/json.ts';
import type { Resource } from '../meta/resource.ts';

/** The path of the pod template in each kind that has one. */
const templatePaths: Readonly<Record<string, readonly string[]>> = {
  podtemplates: ['template'],
  replicationcontrollers: ['spec', 'template'],
  'replicasets.apps': ['spec', 'template'],
  'deployments.apps': ['spec', 'template'],
  'statefulsets.apps': ['spec', 'template'],
  'daemonsets.apps': ['spec', 'template'],
  'jobs.batch': ['spec', 'template'],
  'cronjobs.batch': ['spec', 'jobTemplate', 'spec', 'template'],
};

/** Returns the field path of the pod template in objects of a resource, or undefined if they have none. */
export function templatePath({
  group,
  resource,
}: Pick<Resource, 'group' | 'resource'>): readonly string[] | undefined {
  return templatePaths[group === '' ? resource : `${resource}.${group}`];
}

/** Returns the pod template in an object of a resource that has one, and otherwise the object itself. */
export function podOrTemplateOf(resource: Pick<Resource, 'group' | 'resource'>, object: unknown): JsonMap {
  return (templatePath(resource) ?? []).reduce((holder, name) => mapOf(holder[name]), mapOf(object));
}
