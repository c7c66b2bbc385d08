import { readFileSync } from 'node:fs';

import { parse } from 'yaml';

import { mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { splitGroupVersion, type Resource } from '../../../src/api/meta/resource.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import { must } from '../../../src/base/assert.ts';

/** A valid object together with its resource and URL. */
export interface Specimen {
  /** Unique among all specimens. */
  readonly name: string;
  readonly object: JsonMap;
  readonly resource: Resource;
  /** Collection path, such as `/apis/apps/v1/namespaces/default/deployments`. */
  readonly collection: string;
}

export const specimens = specimensIn('specimens.yaml');
/** Objects that have been in use for a while. Most have a status, which tests write after creating them. */
export const specimensWithStatus = specimensIn('with-status.yaml', 'old-');

function specimensIn(file: string, prefix = ''): readonly Specimen[] {
  const objects = parse(readFileSync(new URL(file, import.meta.url), 'utf8')) as readonly JsonMap[];
  return objects.map((object, index) =>
    specimenOf(
      object,
      textOf(mapOf(object['metadata'])['name']) ||
        `${prefix}${textOf(object['kind']).toLowerCase()}-${index}`,
    ),
  );
}

export function specimenOf(object: JsonMap, name: string, namespace = 'default'): Specimen {
  const apiVersion = textOf(object['apiVersion']);
  const { group, version } = splitGroupVersion(apiVersion);
  const resource = must(
    builtinResources.find(
      (one) => one.group === group && one.version === version && one.kind === object['kind'],
    ),
  );
  const scope = resource.namespaced ? `/namespaces/${namespace}` : '';
  const collection = `/${group === '' ? 'api' : 'apis'}/${apiVersion}${scope}/${resource.resource}`;
  return {
    name,
    object: { ...object, metadata: { ...mapOf(object['metadata']), name } },
    resource,
    collection,
  };
}
