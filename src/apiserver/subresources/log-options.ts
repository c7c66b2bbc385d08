import { badRequest, invalid } from '../../api/meta/errors.ts';
import { FieldErrors } from '../../api/validation/field-errors.ts';
import { canonicalTime } from '../../api/formats/time.ts';
import { integerParameter } from '../requests/query-parameters.ts';
import { isTrue } from '../requests/request-info.ts';

/**
 * Larger counts are sent as this one, which exceeds any log and is the largest that a drydock kubelet parses.
 */
const countMax = 999_999_999_999_999;

/**
 * Validates the PodLogOptions in the query of `pods/log`, and returns the query to send to the kubelet.
 *
 * @throws ApiError BadRequest if a value cannot be parsed, Invalid if it is not allowed
 */
export function kubeletLogQuery(query: URLSearchParams, podName: string): URLSearchParams {
  const counts = {
    sinceSeconds: integerParameter(query, 'sinceSeconds'),
    tailLines: integerParameter(query, 'tailLines'),
    limitBytes: integerParameter(query, 'limitBytes'),
  };
  const sinceTime = parseSinceTime(query.get('sinceTime'));
  const { sinceSeconds, tailLines, limitBytes } = counts;
  const errors = new FieldErrors();
  if (tailLines !== undefined && tailLines < 0)
    errors.invalid('tailLines', 'must be greater than or equal to 0', tailLines);
  if (limitBytes !== undefined && limitBytes < 1)
    errors.invalid('limitBytes', 'must be greater than 0', limitBytes);
  if (sinceSeconds !== undefined && query.has('sinceTime'))
    errors.forbidden('[]', 'at most one of `sinceTime` or `sinceSeconds` may be specified');
  else if (sinceSeconds !== undefined && sinceSeconds < 1)
    errors.invalid('sinceSeconds', 'must be greater than 0', sinceSeconds);
  // The feature gate PodLogsQuerySplitStreams is off by default.
  if (query.has('stream')) errors.forbidden('stream', 'may not be specified');
  if (errors.list.length > 0) throw invalid({ group: '', kind: 'PodLogOptions' }, podName, errors.list);

  const result = new URLSearchParams();
  for (const name of ['follow', 'previous', 'timestamps']) {
    if (isTrue(query.get(name))) result.set(name, 'true');
  }
  if (sinceTime !== null) result.set('sinceTime', sinceTime);
  for (const [name, count] of Object.entries(counts)) {
    if (count !== undefined) result.set(name, String(Math.min(count, countMax)));
  }
  return result;
}

/** Returns null for Go's zero time, which selects the whole log. */
function parseSinceTime(text: string | null): string | null {
  if (text === null || text === '' || text === 'null') return null;
  const time = canonicalTime(text);
  if (!time.ok) throw badRequest(time.error);
  return time.value;
}
