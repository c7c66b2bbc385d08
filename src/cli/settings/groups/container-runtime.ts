import { accessSync, constants, existsSync } from 'node:fs';

import { usageError } from '../../../host/options.ts';
import { runtimeChoices } from '../../../host/runtime/runtime-name.ts';
import { group, optional, toggle } from '../setting.ts';
import { choice, path, text } from '../value-types.ts';

const registriesFileDefault = '/etc/drydock/registries.yaml';

export const containerRuntime = group(
  'Container runtime',
  {
    runtime: optional(
      choice('name', runtimeChoices),
      'container runtime: containerd; embedded, the default, which requires the isolation level oci unless the node last ran below it; an isolation level, for the embedded runtime at that level; or auto, which prefers containerd if it is running',
    ),
    'container-runtime-endpoint': optional(
      text('socket'),
      'containerd socket (default: $CONTAINER_RUNTIME_ENDPOINT, otherwise the standard paths)',
    ),
    'private-registry': optional(
      path('file'),
      `mirrors, CAs and credentials of image registries, in the format of k3s (default: ${registriesFileDefault} if it exists)`,
    ),
    'disable-default-registry-endpoint': toggle(
      'never fall back from the mirrors of a registry to the registry itself',
    ),
  },
  async ({ privateRegistry, disableDefaultRegistryEndpoint: skipsDefaultEndpoint, ...values }) => {
    const file = privateRegistry ?? (isReadable(registriesFileDefault) ? registriesFileDefault : undefined);
    if (file === undefined) return values;
    if (!existsSync(file)) throw usageError(`invalid --private-registry "${file}": the file does not exist`);
    const { readRegistriesFile } = await import('../../../host/files/registries-file.ts');
    const allowsRewrites = values.runtime !== 'containerd' && values.runtime !== 'auto';
    return {
      ...values,
      registries: { ...(await readRegistriesFile(file, { allowsRewrites })), skipsDefaultEndpoint },
    };
  },
);

/** Root's file may hold passwords and be closed to other users, whose agents must start without it. */
function isReadable(file: string): boolean {
  try {
    accessSync(file, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}
