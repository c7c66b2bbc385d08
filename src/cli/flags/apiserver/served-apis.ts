import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import { optionalGroups } from '../../../apiserver/registry/served-resources.ts';
import { apiVersionOf } from '../../../api/meta/resource.ts';
import { builtinResources } from '../../../api/meta/resources.ts';
import { listValue, switchValue } from '../flag-set.ts';
import { usage } from '../../../host/options.ts';
import type { ApiServerFlags } from './flag-table.ts';

/** These selectors cover every served API, because all served APIs are stable. */
const everything: ReadonlySet<string> = new Set(['api/all', 'api/ga']);
const nothing: ReadonlySet<string> = new Set(['api/alpha', 'api/beta', 'api/legacy']);

/**
 * Returns the group versions that `--runtime-config` disables.
 *
 * @throws UserError if a group version is unknown or cannot be disabled
 */
export function readServedApis(flags: ApiServerFlags): Pick<ApiServerOptions, 'switchedOff'> {
  const known = new Set([...builtinResources.map(apiVersionOf), 'metrics.k8s.io/v1beta1']);
  const switchedOff = new Set<string>();
  for (const entry of listValue(flags['runtime-config'])) {
    const [key = '', value = 'true'] = entry.split('=', 2);
    const isOn = switchValue('runtime-config', value);
    const place = key === 'api/v1' ? 'v1' : key;
    if (nothing.has(place) || (everything.has(place) && isOn)) continue;
    if (!everything.has(place) && !known.has(place))
      throw usage(
        `invalid --runtime-config: unknown API "${key}"; expected one of ${[...known].toSorted().join(', ')}`,
      );
    if (isOn) switchedOff.delete(place);
    else if (optionalGroups.has(place.split('/', 1)[0]!)) switchedOff.add(place);
    else
      throw usage(`invalid --runtime-config: ${key} cannot be disabled because the API server depends on it`);
  }
  return { switchedOff };
}
