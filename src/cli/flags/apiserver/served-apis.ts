import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import { optionalGroups } from '../../../apiserver/registry/served-resources.ts';
import { apiVersionOf } from '../../../api/meta/resource.ts';
import { builtinResources } from '../../../api/meta/resources.ts';
import { listValue, switchValue } from '../flag-set.ts';
import { usageError } from '../../../host/options.ts';
import type { ApiServerFlags } from './flag-table.ts';

/** These selectors cover every served API, because all served APIs are stable. */
const allApiSelectors: ReadonlySet<string> = new Set(['api/all', 'api/ga']);
const emptyApiSelectors: ReadonlySet<string> = new Set(['api/alpha', 'api/beta', 'api/legacy']);

/**
 * Returns the group versions that `--runtime-config` disables.
 *
 * @throws UserError if a group version is unknown or cannot be disabled
 */
export function readServedApis(flags: ApiServerFlags): Pick<ApiServerOptions, 'disabledGroupVersions'> {
  const known = new Set([...builtinResources.map(apiVersionOf), 'metrics.k8s.io/v1beta1']);
  const disabledGroupVersions = new Set<string>();
  for (const entry of listValue(flags['runtime-config'])) {
    const [key = '', value = 'true'] = entry.split('=', 2);
    const isOn = switchValue('runtime-config', value);
    const groupVersion = key === 'api/v1' ? 'v1' : key;
    if (emptyApiSelectors.has(groupVersion) || (allApiSelectors.has(groupVersion) && isOn)) continue;
    if (!allApiSelectors.has(groupVersion) && !known.has(groupVersion))
      throw usageError(
        `invalid --runtime-config: unknown API "${key}"; expected one of ${[...known].toSorted().join(', ')}`,
      );
    if (isOn) disabledGroupVersions.delete(groupVersion);
    else if (optionalGroups.has(groupVersion.split('/', 1)[0]!)) disabledGroupVersions.add(groupVersion);
    else
      throw usageError(
        `invalid --runtime-config: ${key} cannot be disabled because the API server depends on it`,
      );
  }
  return { disabledGroupVersions };
}
