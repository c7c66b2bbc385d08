import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from './each.ts';

const healths = ['Healthy', 'Unhealthy', 'Unknown'];

/** Validates the device fields of a pod status: device health, and the claim for extended resources. */
export function checkDeviceStatuses(status: JsonMap, spec: JsonMap, errors: FieldErrors): void {
  for (const list of ['containerStatuses', 'initContainerStatuses']) {
    eachAt(status[list], `status.${list}`, ({ allocatedResourcesStatus: allocated }, container) =>
      eachAt(allocated, `${container}.allocatedResourcesStatus`, (each, path) =>
        checkHealth(each, path, errors),
      ),
    );
  }
  eachAt(status['ephemeralContainerStatuses'], 'status.ephemeralContainerStatuses', (container, path) => {
    if (listOf(container['allocatedResourcesStatus']).length > 0)
      errors.forbidden(`${path}.allocatedResourcesStatus`, 'must not be specified in container status');
  });
  const claim = status['extendedResourceClaimStatus'];
  if (isMap(claim)) checkExtendedClaim(claim, spec, errors);
}

function checkHealth({ resources }: JsonMap, path: string, errors: FieldErrors): void {
  const seen = new Set<unknown>();
  eachAt(resources, `${path}.resources`, ({ health, resourceID }, at) => {
    if (!healths.includes(textOf(health))) errors.notSupported(`${at}.health`, textOf(health), healths);
    if (seen.has(resourceID)) errors.duplicate(`${at}.resourceID`, resourceID);
    seen.add(resourceID);
  });
}

function checkExtendedClaim(
  { requestMappings, resourceClaimName }: JsonMap,
  spec: JsonMap,
  errors: FieldErrors,
): void {
  const path = 'status.extendedResourceClaimStatus';
  const containers = [...listOf(spec['initContainers']), ...listOf(spec['containers'])].map(mapOf);
  if (listOf(requestMappings).length === 0)
    errors.required(`${path}.requestMappings`, 'at least one request mapping is required');
  eachAt(requestMappings, `${path}.requestMappings`, ({ containerName, resourceName, requestName }, at) => {
    const container = containers.find(({ name }) => name === containerName);
    if (container === undefined) {
      const detail = 'must match the name of an entry in spec.initContainers.name or spec.containers.name';
      errors.invalid(`${at}.containerName`, detail, containerName);
    } else if (!Object.hasOwn(mapOf(mapOf(container['resources'])['requests']), textOf(resourceName))) {
      const detail =
        'must match the extended resource name of an entry in spec.initContainers.resources.requests or spec.containers.resources.requests';
      errors.invalid(`${at}.resourceName`, detail, resourceName);
    }
    // kube-apiserver omits the mapping index from this path.
    errors.problems(`${path}.requestName`, requestName, dnsLabelProblems(textOf(requestName)));
  });
  const name = textOf(resourceClaimName);
  if (name === '') errors.required(`${path}.resourceClaimName`);
  else errors.problems(`${path}.resourceClaimName`, name, dnsSubdomainProblems(name));
}
