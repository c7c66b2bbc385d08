import { invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import { listOf, mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { integerParameter } from './query-parameters.ts';
import { isTrue } from './request-info.ts';
import { dryRunProblems } from './write-options.ts';

/** meta/v1 DeleteOptions. */
export interface DeleteOptions {
  readonly gracePeriodSeconds: number | undefined;
  readonly uid: string | undefined;
  readonly resourceVersion: string | undefined;
  readonly propagationPolicy: PropagationPolicy | undefined;
  /** The deprecated form of `propagationPolicy`. */
  readonly orphanDependents?: boolean;
  readonly dryRun: boolean;
}

/** The options of the server's own deletions. */
export const unconditional: DeleteOptions = {
  gracePeriodSeconds: undefined,
  uid: undefined,
  resourceVersion: undefined,
  propagationPolicy: undefined,
  dryRun: false,
};

const propagationPolicies = ['Foreground', 'Background', 'Orphan'] as const;
type PropagationPolicy = (typeof propagationPolicies)[number];

/** A negative grace period is treated as this one. */
const shortestGraceSeconds = 1;

/** Validates DeleteOptions that were decoded from a body or a query. Throws ApiError Invalid. */
export function deleteOptionsOf(options: JsonMap): DeleteOptions {
  const { propagationPolicy: policy, orphanDependents: orphans, gracePeriodSeconds: grace } = options;
  const dryRun = listOf(options['dryRun']);
  const errors: FieldError[] = [];
  if (policy !== undefined && orphans !== undefined) {
    const detail = 'orphanDependents and deletionPropagation cannot be both set';
    errors.push({ type: 'Invalid', field: 'propagationPolicy', value: policy, detail });
  }
  const known = propagationPolicies.find((one) => one === policy);
  if (policy !== undefined && known === undefined) {
    const values = [...propagationPolicies, 'nil'].map((one) => JSON.stringify(one));
    const detail = `supported values: ${values.join(', ')}`;
    errors.push({ type: 'NotSupported', field: 'propagationPolicy', value: policy, detail });
  }
  errors.push(...dryRunProblems(dryRun));
  if (errors.length > 0) throw invalid({ group: 'meta.k8s.io', kind: 'DeleteOptions' }, '', errors);
  const { uid, resourceVersion } = mapOf(options['preconditions']);
  return {
    gracePeriodSeconds: typeof grace !== 'number' ? undefined : grace < 0 ? shortestGraceSeconds : grace,
    uid: typeof uid === 'string' ? uid : undefined,
    resourceVersion: typeof resourceVersion === 'string' ? resourceVersion : undefined,
    propagationPolicy: typeof orphans === 'boolean' ? (orphans ? 'Orphan' : 'Background') : known,
    ...(typeof orphans === 'boolean' && { orphanDependents: orphans }),
    dryRun: dryRun.length > 0,
  };
}

/** Converts query parameters to the JSON form of DeleteOptions. Throws ApiError BadRequest. */
export function deleteOptionsIn(query: URLSearchParams): JsonMap {
  const grace = integerParameter(query, 'gracePeriodSeconds');
  const orphans = query.get('orphanDependents');
  const policy = query.get('propagationPolicy');
  return {
    ...(grace !== undefined && { gracePeriodSeconds: grace }),
    ...(orphans !== null && { orphanDependents: isTrue(orphans) }),
    ...(policy !== null && { propagationPolicy: policy }),
    preconditions: { uid: query.get('uid'), resourceVersion: query.get('resourceVersion') },
    dryRun: query.getAll('dryRun'),
  };
}
