import { equalJson } from '../../api/formats/json.ts';
import { mergeTolerations } from '../../api/nodes/toleration.ts';
import type { ResourceList, RuntimeClass } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import { createsPod, forbiddenRequest, specOf } from './requests.ts';

const runtimeClasses = { group: 'node.k8s.io', version: 'v1', resource: 'runtimeclasses' } as const;

/** Applies the overhead and the scheduling constraints of a pod's RuntimeClass. */
export function runtimeClass(context: AdmissionContext): AdmissionPlugin {
  return {
    handles(request) {
      if (!createsPod(request)) return false;
      const { runtimeClassName, overhead } = specOf(request.object);
      return runtimeClassName !== undefined || overhead !== undefined;
    },
    async mutate(request) {
      const found = await classOf(context, request);
      if (found === undefined) return request.object;
      const pod = request.object as Pod;
      const overhead = found.overhead?.podFixed;
      if (overhead !== undefined) checkOverhead(request, overhead, overheadOf(pod) ?? overhead);
      return {
        ...pod,
        spec: {
          ...pod.spec,
          ...(overhead !== undefined && { overhead }),
          ...scheduling(request, pod, found),
        },
      } as Pod;
    },
    async validate(request) {
      const overhead = (await classOf(context, request))?.overhead?.podFixed;
      const given = overheadOf(request.object as Pod);
      if (overhead !== undefined) checkOverhead(request, overhead, given);
      else if (given !== undefined)
        throw forbiddenRequest(
          request,
          'pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead',
        );
    },
  };
}

async function classOf(
  { objects }: AdmissionContext,
  request: AdmissionRequest,
): Promise<RuntimeClass | undefined> {
  const { runtimeClassName } = (request.object as Pod).spec as { readonly runtimeClassName?: string };
  if (runtimeClassName === undefined) return undefined;
  const found = await objects.find<RuntimeClass>(runtimeClasses, undefined, runtimeClassName);
  if (found === undefined)
    throw forbiddenRequest(request, `pod rejected: RuntimeClass "${runtimeClassName}" not found`);
  return found;
}

function overheadOf(pod: Pod): ResourceList | undefined {
  const { overhead = {} } = pod.spec as { readonly overhead?: ResourceList };
  return Object.keys(overhead).length === 0 ? undefined : overhead;
}

function checkOverhead(
  request: AdmissionRequest,
  wanted: ResourceList,
  given: ResourceList | undefined,
): void {
  if (equalJson(wanted, given)) return;
  throw forbiddenRequest(
    request,
    "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead",
  );
}

/** Merges the RuntimeClass's node selector and tolerations into the pod's. */
function scheduling(
  request: AdmissionRequest,
  pod: Pod,
  { scheduling: where }: RuntimeClass,
): Partial<Pod['spec']> {
  const { nodeSelector = {}, tolerations: given = [] } = pod.spec;
  const selector = where?.nodeSelector ?? {};
  for (const [key, value] of Object.entries(selector)) {
    const own = nodeSelector[key];
    if (Object.hasOwn(nodeSelector, key) && own !== value) {
      const message = `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${value}; pod.spec.nodeSelector[${key}] = ${own}`;
      throw forbiddenRequest(request, message);
    }
  }
  const tolerations = where === undefined ? [] : mergeTolerations([...given, ...(where.tolerations ?? [])]);
  return {
    ...(Object.keys(selector).length > 0 && { nodeSelector: { ...nodeSelector, ...selector } }),
    ...(tolerations.length > 0 && { tolerations }),
  };
}
