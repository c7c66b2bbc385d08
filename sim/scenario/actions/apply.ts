import { err, ok } from '../../../src/base/result.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import type { RawObject } from '../../manifests/object-catalog.ts';
import { applyManifests } from '../../cluster/admin/apply-manifests.ts';
import { manifestSchema, operation, type PortableAction } from './action.ts';
import { pendingEffect } from '../effects.ts';

/**
 * `apply: {file: web.yaml}` applies a file, a directory or an inline object on the server side. Fields that an
 * earlier manifest set and this one omits are removed.
 */
export const apply: PortableAction<RawObject, readonly Manifest[]> = {
  ...operation,
  name: 'apply',
  targets: () => ({ writes: 'manifests' }),
  schema: manifestSchema,
  prepare(value, { catalog }, locate) {
    const added = catalog.add([{ item: value, locate }]);
    return added.ok ? ok(added.value) : err(`has an invalid manifest: ${added.error[0]!.text}`);
  },
  async perform(value, context) {
    const { effect, occur } = pendingEffect('its objects were skipped, or already had these values');
    await applyManifests(value, { ...context, onChange: occur }, { isInstall: false });
    return { hosts: [], effect, faults: [] };
  },
};
