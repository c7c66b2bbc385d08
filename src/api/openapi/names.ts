import { apiVersionOf } from '../meta/resource.ts';
import type { ServedResource } from '../meta/resource.ts';
import { isKnownGroupVersion } from '../schema/library.ts';

/**
 * Returns the OpenAPI component name of a type. Built-in types are named after their Go packages: 'v1.Pod' is
 * io.k8s.api.core.v1.Pod, and 'discovery.k8s.io/v1.EndpointSlice' is io.k8s.api.discovery.v1.EndpointSlice.
 * Custom types reverse their group: 'example.com/v1.Widget' is com.example.v1.Widget.
 */
export function componentName(type: string): string {
  if (type.startsWith('meta/')) return `io.k8s.apimachinery.pkg.apis.${type.replace('/', '.')}`;
  if (type.startsWith('runtime.')) return `io.k8s.apimachinery.pkg.${type}`;
  const slash = type.indexOf('/');
  const dot = type.indexOf('.', slash);
  if (slash >= 0 && !isKnownGroupVersion(type.slice(0, dot))) {
    return `${type.slice(0, slash).split('.').toReversed().join('.')}.${type.slice(slash + 1)}`;
  }
  const group = slash < 0 ? '' : type.slice(0, slash).split('.')[0]!;
  if (packages[group] !== undefined) return `io.k8s.${packages[group]}.${group}.${type.slice(slash + 1)}`;
  if (slash < 0) return `io.k8s.api.core.${type}`;
  return `io.k8s.api.${group}.${type.slice(slash + 1)}`;
}

/** Groups whose Go packages are outside k8s.io/api. */
const packages: Readonly<Record<string, string>> = {
  apiextensions: 'apiextensions-apiserver.pkg.apis',
  apiregistration: 'kube-aggregator.pkg.apis',
};

/**
 * Returns the group name that generated clients use in method names, such as Core, Apps or RbacAuthorization.
 */
export function methodGroup(group: string): string {
  if (group === '') return 'Core';
  return group
    .replace(/\.k8s\.io$/, '')
    .split(/[.-]/)
    .map(capitalized)
    .join('');
}

/** Returns the tag that generated clients name their classes after, such as 'rbacAuthorization_v1'. */
export function tagOf({ group, version }: Pick<ServedResource, 'group' | 'version'>): string {
  const name = methodGroup(group);
  return `${name.charAt(0).toLowerCase()}${name.slice(1)}_${version}`;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Returns the path of the OpenAPI v3 document that contains a resource. */
export function groupVersionPath(resource: Pick<ServedResource, 'group' | 'version'>): string {
  return resource.group === '' ? `api/${resource.version}` : `apis/${apiVersionOf(resource)}`;
}
