import { resetFieldsOf } from '../../api/managed/reset-fields.ts';
import type { Writer } from '../../api/managed/tracking.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { formatTime } from '../../api/formats/time.ts';

/** Returns the managedFields identity for a write to the resource, or to a subresource of another `kind`. */
export function writerOf(
  resource: Resource,
  kind: Pick<Resource, 'group' | 'version'>,
  { fieldManager, subresource = '' }: { readonly fieldManager: string; readonly subresource?: string },
  nowMillis: number,
): Writer {
  return {
    manager: fieldManager,
    apiVersion: apiVersionOf(kind),
    subresource,
    time: formatTime(nowMillis),
    resetFields: resetFieldsOf(resource, subresource),
  };
}
