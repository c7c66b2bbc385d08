import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import type { CachedObjects } from './cached-objects.ts';
import { isAbout, forbiddenRequest } from './requests.ts';

const priorityClasses = { group: 'scheduling.k8s.io', version: 'v1', resource: 'priorityclasses' } as const;

interface PriorityClass extends ApiObject {
  readonly value?: number;
  readonly globalDefault?: boolean;
  readonly preemptionPolicy?: string;
}

/** Resolves a pod's PriorityClass and writes its priority and preemption policy into the spec. */
export function priority({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) =>
      (request.operation === 'CREATE' || request.operation === 'UPDATE') &&
      (isAbout(request, '', 'pods') || isAbout(request, priorityClasses.group, priorityClasses.resource)),
    async mutate(request) {
      if (request.resource.resource !== 'pods') return request.object;
      const pod = request.object as Pod;
      return request.operation === 'CREATE'
        ? withPriority(request, pod, await classOf(objects, request, pod))
        : preservePriority(pod, request.old as Pod);
    },
    async validate(request) {
      const given = request.object as PriorityClass;
      if (request.resource.resource === 'pods' || given.globalDefault !== true) return;
      const current = await defaultClass(objects);
      if (current === undefined || current.metadata.name === given.metadata.name) return;
      const { name } = current.metadata;
      throw forbiddenRequest(
        request,
        `PriorityClass ${name} is already marked as default. Only one default can exist`,
      );
    },
  };
}

async function classOf(
  objects: CachedObjects,
  request: AdmissionRequest,
  { spec: { priorityClassName = '' } }: Pod,
): Promise<PriorityClass | undefined> {
  if (priorityClassName === '') return defaultClass(objects);
  const found = await objects.get<PriorityClass>(priorityClasses, undefined, priorityClassName);
  if (found === undefined)
    throw forbiddenRequest(request, `no PriorityClass with name ${priorityClassName} was found`);
  return found;
}

/** Concurrent writes can leave two defaults. The one with the lower value wins. */
async function defaultClass(objects: CachedObjects): Promise<PriorityClass | undefined> {
  const classes = await objects.list<PriorityClass>(priorityClasses);
  return classes
    .filter(({ globalDefault }) => globalDefault === true)
    .toSorted((a, b) => (a.value ?? 0) - (b.value ?? 0))[0];
}

function withPriority(request: AdmissionRequest, pod: Pod, found: PriorityClass | undefined): Pod {
  const { value = 0, preemptionPolicy = 'PreemptLowerPriority' } = found ?? {};
  const given = pod.spec as { readonly priority?: number; readonly preemptionPolicy?: string };
  if (given.priority !== undefined && given.priority !== value) {
    const message = `the integer value of priority (${given.priority}) must not be provided in pod spec; priority admission controller computed ${value} from the given PriorityClass name`;
    throw forbiddenRequest(request, message);
  }
  if (given.preemptionPolicy !== undefined && given.preemptionPolicy !== preemptionPolicy) {
    const message = `the string value of PreemptionPolicy (${given.preemptionPolicy}) must not be provided in pod spec; priority admission controller computed ${preemptionPolicy} from the given PriorityClass name`;
    throw forbiddenRequest(request, message);
  }
  const name = found === undefined ? {} : { priorityClassName: found.metadata.name };
  const written = { ...name, priority: value, preemptionPolicy };
  return { ...pod, spec: { ...pod.spec, ...written } } as Pod;
}

/** Preserves the fields that this plugin set if an update omits them. */
function preservePriority(pod: Pod, old: Pod): Pod {
  const [spec, before] = [pod.spec, old.spec] as { priority?: number; preemptionPolicy?: string }[];
  const kept = {
    ...(spec!.priority === undefined && before!.priority !== undefined && { priority: before!.priority }),
    ...(spec!.preemptionPolicy === undefined &&
      before!.preemptionPolicy !== undefined && { preemptionPolicy: before!.preemptionPolicy }),
  };
  return Object.keys(kept).length === 0 ? pod : ({ ...pod, spec: { ...pod.spec, ...kept } } as Pod);
}
