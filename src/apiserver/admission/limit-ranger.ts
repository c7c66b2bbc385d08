import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { amountsOf, podTotals, quantitiesOf } from '../../api/pods/totals.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import { limitProblems } from './limits.ts';
import { isAbout, forbiddenRequest } from './requests.ts';

const limitRanges = { group: '', version: 'v1', resource: 'limitranges' } as const;
const annotation = 'kubernetes.io/limit-ranger';

/** Enforces LimitRanges on pods and claims, and applies their defaults to containers. */
export function limitRanger({ objects }: AdmissionContext): AdmissionPlugin {
  const itemsOf = async ({ namespace }: AdmissionRequest): Promise<readonly (readonly JsonMap[])[]> =>
    (await objects.list(limitRanges, namespace)).map((range) =>
      listOf(mapOf((range as unknown as JsonMap)['spec'])['limits']).map(mapOf),
    );
  return {
    handles: (request) =>
      request.old?.metadata.deletionTimestamp === undefined &&
      (request.operation === 'CREATE' || request.operation === 'UPDATE') &&
      // A pod's resources change only through the resize subresource.
      (isAbout(request, '', 'persistentvolumeclaims') || isPodWithLimits(request)) &&
      objects.mayHave(limitRanges),
    async mutate(request) {
      if (request.resource.resource !== 'pods') return request.object;
      let pod = request.object;
      for (const items of await itemsOf(request)) pod = withDefaults(pod, items);
      return pod;
    },
    async validate(request) {
      const object = request.object as unknown as JsonMap;
      const check = request.resource.resource === 'pods' ? podProblems : claimProblems;
      for (const items of await itemsOf(request)) {
        const problems = [...new Set(items.flatMap((item) => check(mapOf(object['spec']), item)))];
        if (problems.length > 0)
          throw forbiddenRequest(request, problems.length === 1 ? problems[0]! : `[${problems.join(', ')}]`);
      }
    },
  };
}

function isPodWithLimits({ operation, resource, subresource }: AdmissionRequest): boolean {
  if (resource.group !== '' || resource.resource !== 'pods') return false;
  return operation === 'CREATE' ? subresource === '' : subresource === 'resize';
}

/** Applies default requests and limits to the pod's containers, and records them in an annotation. */
function withDefaults(pod: ApiObject, items: readonly JsonMap[]): ApiObject {
  const ofContainers = items.filter(({ type }) => type === 'Container');
  const defaults = {
    limits: Object.assign({}, ...ofContainers.map((item) => item['default'])) as JsonMap,
    requests: Object.assign({}, ...ofContainers.map((item) => item['defaultRequest'])) as JsonMap,
  };
  const applied: string[] = [];
  const fill = (holder: unknown, what: string): JsonMap => {
    const container = mapOf(holder);
    const resources: Record<string, unknown> = { ...mapOf(container['resources']) };
    for (const part of ['requests', 'limits'] as const) {
      const given = mapOf(resources[part]);
      const missing = Object.keys(defaults[part]).filter((name) => !Object.hasOwn(given, name));
      if (missing.length === 0) continue;
      resources[part] = { ...defaults[part], ...given };
      const names = missing.toSorted().join(', ');
      applied.push(`${names} ${part.slice(0, -1)} for ${what} ${textOf(container['name'])}`);
    }
    return { ...container, resources };
  };
  const spec = mapOf((pod as unknown as JsonMap)['spec']);
  const containers = listOf(spec['containers']).map((one) => fill(one, 'container'));
  const initContainers = listOf(spec['initContainers']).map((one) => fill(one, 'init container'));
  if (applied.length === 0) return pod;
  const annotations = {
    ...pod.metadata.annotations,
    [annotation]: `LimitRanger plugin set: ${applied.join('; ')}`,
  };
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations },
    spec: { ...spec, containers, ...(initContainers.length > 0 && { initContainers }) },
  } as ApiObject;
}

function podProblems(spec: JsonMap, item: JsonMap): readonly string[] {
  if (item['type'] === 'Pod') {
    const [requests, limits] = (['requests', 'limits'] as const).map((part) =>
      podTotals(spec, part, { withOverhead: false }),
    );
    return limitProblems(item, requests!, limits!);
  }
  if (item['type'] !== 'Container') return [];
  return [...listOf(spec['containers']), ...listOf(spec['initContainers'])].flatMap((container) =>
    limitProblems(item, amountsOf(container, 'requests'), amountsOf(container, 'limits')),
  );
}

function claimProblems(spec: JsonMap, item: JsonMap): readonly string[] {
  if (item['type'] !== 'PersistentVolumeClaim') return [];
  const requests = quantitiesOf(mapOf(spec['resources'])['requests']);
  return limitProblems(item, requests, undefined);
}
