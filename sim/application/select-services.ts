import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import type { Service } from '../../src/api/types/service.ts';
import {
  isService,
  targetLabel,
  testedPort,
  type ServiceTarget,
} from '../checks/availability/service-workload.ts';
import { decode } from '../manifests/decode.ts';
import type { Manifest } from '../manifests/manifest.ts';
import type { Workload } from '../manifests/workloads.ts';
import { mayRunPods } from '../manifests/add-ons.ts';
import { isGatewayObject } from '../manifests/gateway-api.ts';
import { intendedWorkload, selectsWorkload } from './input-checks/selectors.ts';

export interface UntestedService {
  /** `namespace/name`. */
  readonly service: string;
  readonly reason: string;
}

/** Divides the application's Services into those that clients can test and the others. */
export function selectServices(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
  foreign: readonly NewObject<ApiObject>[],
): { readonly tested: readonly ServiceTarget[]; readonly untested: readonly UntestedService[] } {
  const hasCustomResources = manifests.some(
    ({ resource, object }) => resource.isCustom === true && !isGatewayObject(object),
  );
  const tested: ServiceTarget[] = [];
  const untested: UntestedService[] = [];
  for (const manifest of manifests.map(decode)) {
    const { object, hook } = manifest;
    if (!isService(object) || hook !== undefined) continue;
    const { name = '', namespace = 'default' } = object.metadata;
    const target = { name, ...(namespace !== 'default' && { namespace }) };
    const hasOperator =
      hasCustomResources || foreign.some((one) => mayRunPods(one, object.spec.selector ?? {}));
    const reason = whyUntested(manifest, workloads, hasOperator);
    if (reason === undefined) tested.push(target);
    else untested.push({ service: targetLabel(target), reason });
  }
  return { tested, untested };
}

/** Reports whether a flag's `name` or `namespace/name` refers to the Service with this label. */
export function isNamed(label: string, name: string): boolean {
  return label === name || label.endsWith(`/${name}`);
}

function whyUntested(
  manifest: Manifest,
  workloads: readonly Workload[],
  hasCustomResources: boolean,
): string | undefined {
  const service = manifest.object as NewObject<Service>;
  const port = testedPort(service);
  if (!port.ok) return port.error;
  const { namespace = 'default' } = service.metadata;
  const selected = workloads.filter((one) => selectsWorkload(manifest, one));
  if (selected.length === 0) {
    if (namespace === 'kube-system') return "it selects pods of the cluster's own components";
    if (hasCustomResources) return 'no manifest creates its pods; an operator may';
    // If the selector is evidently wrong, the Service fails because it never answers.
    return intendedWorkload(manifest, workloads) === undefined ? 'no manifest creates its pods' : undefined;
  }
  if (selected.every(({ replicas }) => replicas === 0)) return 'its workload has 0 replicas';
  return selected.every(({ kind }) => kind === 'Job' || kind === 'CronJob')
    ? 'only Jobs serve it'
    : undefined;
}
