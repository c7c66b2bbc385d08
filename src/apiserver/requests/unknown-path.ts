import { unknownResource } from '../../api/meta/errors.ts';
import { allResourceInfos } from '../../api/schema/resource-info.ts';
import type { HttpResponse } from '../../platform/http.ts';
import { textResponse } from './responses.ts';

/**
 * The 404 for a path that is not served. As in kube-apiserver, it is a Status below `/api`, `/version` and
 * the built-in groups that have an enabled version, and plain text elsewhere.
 *
 * @throws ApiError NotFound where the response is a Status
 */
export function unknownPathResponse(path: string, disabledGroupVersions?: ReadonlySet<string>): HttpResponse {
  const [, root, group] = path.split('/');
  const isBuiltInGroup =
    root === 'apis' &&
    allResourceInfos().some(
      (one) => one.group === group && disabledGroupVersions?.has(`${group}/${one.version}`) !== true,
    );
  if (root === 'api' || root === 'version' || isBuiltInGroup) throw unknownResource();
  return textResponse(404, '404 page not found\n');
}
