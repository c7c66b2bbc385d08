import { mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { valuesOf, maskVolatile } from '../responses/statements.ts';

/** Fields that depend on which client wrote the object, and in how many steps. */
const incidental = /\.(managedFields|generation|observedGeneration)\b/;

/**
 * Fields that only the upstream controllers write: a timestamp for proxy metrics, and an unused claim
 * revision.
 */
const unwritten = /last-change-trigger-time|claimRef\.resourceVersion/;

/**
 * Returns every value of the objects as sorted lines, with random and hashed values replaced by placeholders.
 */
export function snapshotObjects(objects: readonly ApiObject[]): readonly string[] {
  // A template hash is replaced by the template's image.
  const images = objects.flatMap((object) => {
    const { labels = {} } = object.metadata;
    const hash =
      labels['pod-template-hash'] ??
      labels['controller.kubernetes.io/hash'] ??
      labels['controller-revision-hash'];
    const image = /"image":"(\w+)"/.exec(JSON.stringify(object))?.[1];
    return hash === undefined || object.kind === 'Pod' ? [] : [[hash, `<${image}>`] as const];
  });
  const plain = (line: string): string =>
    images
      .reduce((text, [hash, image]) => text.replaceAll(hash, image), maskVolatile(line))
      .replaceAll(/-([bcdfghj-np-tv-xz24-9]{5}|NODE-PORT)\b/g, '-*')
      .replace(/"[\w+/=]{200,}"/, 'KEY');
  return objects
    .flatMap((object) =>
      valuesOf(withConditionsByType(withoutIdlePorts(object)), `${object.kind} ${object.metadata.name} `),
    )
    .filter((line) => !incidental.test(line) && !unwritten.test(line))
    .map(plain)
    .toSorted();
}

/** Keys conditions by type, because their order depends on when they last changed. */
function withConditionsByType(object: ApiObject): object {
  const status = mapOf(mapOf(object)['status']);
  if (!Array.isArray(status['conditions'])) return object;
  const conditions = Object.fromEntries(
    status['conditions'].map((each) => [textOf(mapOf(each)['type']), each]),
  );
  return { ...object, status: { ...status, conditions } };
}

/** An EndpointSlice that has lost its last endpoint keeps its ports in drydock, but not upstream. */
function withoutIdlePorts(object: ApiObject): ApiObject {
  return mapOf(object)['endpoints'] === null ? ({ ...object, ports: null } as ApiObject) : object;
}
