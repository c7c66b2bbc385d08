import { readFileSync } from 'node:fs';

import { parse } from 'yaml';

import type { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { isMap, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { specimenOf, type Specimen } from '../../api/specimens/specimens.ts';

const text = readFileSync(new URL('templates.yaml', import.meta.url), 'utf8');

/** One template for each kind. Objects are generated from its `object`. */
export const templates = (parse(text, { maxAliasCount: -1 }) as readonly JsonMap[]).map(
  (object): Specimen => {
    const { 'apiVersion!': apiVersion, 'kind!': kind } = object;
    return { ...specimenOf({ apiVersion, kind }, textOf(kind).toLowerCase()), object };
  },
);

/** Generates a complete object from a template, or a partial one in which some values are null or empty. */
export function generateObject(template: JsonMap, extent: 'whole' | 'part', random: RandomStream): JsonMap {
  const chanceOf = (mark: string): number =>
    mark === '!' ? 1 : mark === '?' ? 0.4 : extent === 'whole' ? 1 : 0.7;
  const generate = (value: unknown): unknown => {
    if (Array.isArray(value)) {
      if (value[0] === 'or') return generate(random.pick(value.slice(1)));
      const some = value.filter(() => random.chance(0.6));
      const items = (some.length > 0 ? some : value).map(generate);
      return random.chance(0.7) ? items : items.toReversed();
    }
    if (!isMap(value)) return value;
    const fields = Object.entries(value).flatMap(([key, below]) => {
      const [, name = '', mark = ''] = /^(.*?)([?!]?)$/.exec(key) ?? [];
      if (!random.chance(chanceOf(mark))) return [];
      const isVoid = extent === 'part' && mark !== '!' && random.chance(0.08);
      return [[name, isVoid ? random.pick([null, emptied(generate(below))]) : generate(below)]];
    });
    return Object.fromEntries(fields);
  };
  return mapOf(generate(template));
}

function emptied(value: unknown): unknown {
  return Array.isArray(value) ? [] : isMap(value) ? {} : null;
}
