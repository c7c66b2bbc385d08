import { stringify } from 'yaml';

import type { JsonMap } from '../../api/formats/json.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { AssertionError } from '../../base/assert.ts';
import { json, laidOutList } from './json.ts';
import { canLayOut } from './layout.ts';
import type { Serializer } from './serializer.ts';

/** One document, keys in order, as Go writes it: for readers of YAML 1.1, to whom `y` is a boolean. What is there twice is written twice. */
const options = {
  version: '1.1',
  sortMapEntries: true,
  lineWidth: 0,
  indentSeq: false,
  aliasDuplicateObjects: false,
} as const;

/** A line takes some ten microseconds. */
const lineWeight = 200;

export const yaml: Serializer = {
  contentType: 'application/yaml',
  streamType: undefined,
  encode: (value) =>
    canLayOut(value, lineWeight) ? encodeUtf8(stringify(value, options)) : json.encode(value),
  encodeObject: (object) => yaml.encode(object.object as unknown as JsonMap),
  encodeList: (head, objects) => laidOutList(yaml, head, objects),
  frame() {
    throw new AssertionError('YAML is not streamed');
  },
};
