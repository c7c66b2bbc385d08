import { canonicalizeAs } from '../../src/api/schema/custom-object.ts';
import { typeName } from '../../src/api/schema/schema.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import { assert } from '../../src/base/assert.ts';
import type { Manifest } from './manifest.ts';

/**
 * Returns the manifest with its object in the form that the API server stores: quantities are strings, empty fields
 * are left out, and defaults are set. The types in src/api/types describe only that form. A custom resource is
 * returned unchanged.
 */
export function decode(manifest: Manifest): Manifest {
  const { group, version, kind, isCustom = false, strategy } = manifest.resource;
  if (isCustom) return manifest;
  const canonical = canonicalizeAs(manifest.object, typeName(group, version, kind));
  assert(canonical.ok, 'a manifest is validated before it is decoded');
  return { ...manifest, object: strategy.applyDefaults(canonical.value.value as unknown as ApiObject) };
}
