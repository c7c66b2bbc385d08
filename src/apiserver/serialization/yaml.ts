import { stringify } from 'yaml';

import type { JsonMap } from '../../api/formats/json.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { AssertionError } from '../../base/assert.ts';
import { json, laidOutList } from './json.ts';
import { canLayOut } from './layout.ts';
import type { Serializer } from './serializer.ts';

/**
 * Matches Go's output: one document with sorted keys and no aliases, quoted for YAML 1.1 readers, which take
 * `y` as a boolean.
 */
const options = {
  version: '1.1',
  sortMapEntries: true,
  lineWidth: 0,
  indentSeq: false,
  aliasDuplicateObjects: false,
} as const;

/** A line takes about ten microseconds to write. */
const lineWeight = 200;

export const yaml: Serializer = {
  contentType: 'application/yaml',
  streamType: undefined,
  encode: (value) =>
    canLayOut(value, lineWeight) ? encodeUtf8(stringify(value, options)) : json.encode(value),
  encodeObject: (object) => yaml.encode(object.object as unknown as JsonMap),
  encodeList: (head, objects) => laidOutList(yaml, head, objects),
  frame() {
    throw new AssertionError('YAML does not support streaming');
  },
};
