import { formatYaml } from '../../api/yaml/format.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { AssertionError } from '../../base/assert.ts';
import { json } from './json.ts';
import { canLayOut, convertRuns } from './layout.ts';
import type { Serializer } from './serializer.ts';

/** Limits a response to about 50,000 lines, each of which takes a microsecond or two to write. */
const lineWeight = 500;

export const yaml: Serializer = {
  contentType: 'application/yaml',
  streamType: undefined,
  encode: (value) =>
    canLayOut(value, lineWeight)
      ? encodeUtf8(formatYaml(value, { isKubernetesStyle: true }))
      : json.encode(value),
  encodeObject: (object) => yaml.encode(object.exactObject as unknown as JsonMap),
  *encodeList(head, objects) {
    const compact = yield* json.encodeList(head, objects);
    const runs = yield* convertRuns(compact.slice(1, -1), lineWeight, (items) => items);
    if (runs === undefined) return compact;
    const { kind, apiVersion, metadata } = head;
    return [yaml.encode({ kind, apiVersion, metadata, items: runs.flat() })];
  },
  frame() {
    throw new AssertionError('YAML does not support streaming');
  },
};
