import { assert, must } from '../../base/assert.ts';
import { compareStrings } from '../../base/order.ts';
import { schemaTexts } from './generated/index.ts';
import { responseTypeTexts } from './response-types.ts';
import { isAlwaysWritten, makeStruct } from './schema.ts';
import type { Field, FieldType, Inline, Scalar, Struct, StructType, VariantType } from './schema.ts';

/**
 * Loads the built-in types from the generated schema texts. Each type is parsed on first use, so unused types
 * cost nothing.
 */

/**
 * Returns the struct with the given name.
 *
 * @throws AssertionError if the schema has no such struct
 */
export function structNamed(name: string): Struct {
  const known = structs.get(name);
  if (known !== undefined) return known;
  const block = must(blockNamed(name), () => `unknown schema type ${name}`);
  assert(isStruct(block), () => `${name} is not a struct`);
  const struct = readStruct(name, block);
  structs.set(name, struct);
  return struct;
}

/** Reports whether the schema has a struct with this name. */
export function isKnownType(name: string): boolean {
  const block = blockNamed(name);
  return block !== undefined && isStruct(block);
}

/** Reports whether a group version such as 'apps/v1' is built in. */
export function isKnownGroupVersion(groupVersion: string): boolean {
  return schemaTexts.has(groupVersion);
}

/** Returns all built-in structs, sorted by name in code-unit order. */
export function allStructs(): readonly Struct[] {
  return [...schemaTexts.keys()]
    .flatMap((groupVersion) =>
      [...blocksOf(groupVersion)]
        .filter(([, block]) => isStruct(block))
        .map(([name]) => `${groupVersion}.${name}`),
    )
    .toSorted()
    .map(structNamed);
}

/** Returns `roots` and all structs that they reference, sorted by name in code-unit order. */
export function reachableStructs(roots: readonly string[]): readonly Struct[] {
  return reachableFrom(roots.map(structNamed)).toSorted((a, b) => compareStrings(a.name, b.name));
}

/** Returns `roots` and all structs that they reference. */
export function reachableFrom(roots: readonly Struct[]): readonly Struct[] {
  const seen = new Set<Struct>();
  const pending = [...roots];
  for (let struct = pending.pop(); struct !== undefined; struct = pending.pop()) {
    if (seen.has(struct)) continue;
    seen.add(struct);
    for (const field of struct.fields) {
      const leaf = leafOf(field.type);
      if (leaf !== undefined) pending.push(leaf);
    }
  }
  return [...seen];
}

function leafOf(type: FieldType): Struct | undefined {
  switch (type.kind) {
    case 'scalar':
      return undefined;
    case 'struct':
      return type.struct;
    case 'variant':
      return type.object.struct;
    case 'list':
    case 'map':
      return leafOf(type.element);
  }
}

/** The header of a type and the rows of its fields. */
interface Block {
  readonly header: string;
  readonly rows: readonly string[];
}

const structs = new Map<string, Struct>();
const blocks = new Map<string, ReadonlyMap<string, Block>>();

function blocksOf(groupVersion: string): ReadonlyMap<string, Block> {
  const known = blocks.get(groupVersion);
  if (known !== undefined) return known;
  const result = new Map<string, Block>();
  for (const text of (schemaTextOf(groupVersion) ?? '').trim().split(/\n(?! )/)) {
    const [header = '', ...rows] = text.split('\n');
    result.set(header.split(' ')[0]!, { header, rows });
  }
  blocks.set(groupVersion, result);
  return result;
}

function blockNamed(name: string): Block | undefined {
  const { home, short } = split(name);
  return schemaTextOf(home) === undefined ? undefined : blocksOf(home).get(short);
}

function schemaTextOf(groupVersion: string): string | undefined {
  return schemaTexts.get(groupVersion) ?? responseTypeTexts.get(groupVersion);
}

function isStruct({ header }: Block): boolean {
  return !/ = | form=/.test(header);
}

/** Splits 'apps/v1.Deployment' into 'apps/v1' and 'Deployment'. */
function split(name: string): { readonly home: string; readonly short: string } {
  const dot = name.lastIndexOf('.');
  return { home: name.slice(0, dot), short: name.slice(dot + 1) };
}

function readStruct(name: string, block: Block): Struct {
  const { home } = split(name);
  const structType = flagsOf(block.header.split(' ')).get('struct');
  const fields: Field[] = [];
  const parts: (Field | Inline)[] = [];
  for (const row of block.rows) {
    const [fieldName, number, type] = row.trim().split(' ');
    assert(fieldName && number && type, () => `bad schema line: ${row}`);
    if (fieldName === '@inline') {
      const inline = structNamed(fullName(type, home));
      if (number !== '-') parts.push({ inline, number: Number(number), offset: fields.length });
      for (const field of inline.fields) {
        const { number: own, ...rest } = field;
        const isCarried = own !== undefined && number !== '-';
        fields.push({ ...rest, ...(isCarried ? { number: own } : {}), index: fields.length });
      }
    } else {
      const field = readField(row, home, fields.length);
      fields.push(field);
      if (field.number !== undefined) parts.push(field);
    }
  }
  return makeStruct(name, fields, { parts, structType });
}

function readField(row: string, home: string, index: number): Field {
  const tokens = row.trim().split(' ');
  const [name = '', number = '-', type = ''] = tokens;
  const flags = flagsOf(tokens.slice(3));
  const mergeKey = flags.get('key');
  const gate = flags.get('gate');
  const oneOf = flags.get('oneof');
  const defaultText = flags.get('default');
  const shape = {
    type: withMergeRules(readType(type, home), flags),
    pointer: flags.has('pointer'),
    omitEmpty: flags.has('omitempty'),
    omitZero: flags.has('omitzero'),
  };
  return {
    name,
    index,
    always: isAlwaysWritten(shape),
    ...(number === '-' ? {} : { number: Number(number) }),
    ...shape,
    required: flags.has('required'),
    nullable: flags.has('nullable'),
    ...(defaultText === undefined ? {} : { default: JSON.parse(defaultText) as unknown }),
    patchStrategies: flags.get('strategy')?.split(',') ?? [],
    ...(mergeKey === undefined ? {} : { patchMergeKey: mergeKey }),
    ...(gate === undefined ? {} : { gate }),
    discriminator: flags.has('discriminator'),
    ...(oneOf === undefined ? {} : { oneOf }),
    rules: tokens.filter((word) => word.startsWith('@')).map((word) => word.slice(1)),
  };
}

function flagsOf(tokens: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    tokens.map((word) => {
      const at = word.indexOf('=');
      return at < 0 ? [word, ''] : [word.slice(0, at), word.slice(at + 1)];
    }),
  );
}

/** Moves the merge flags, which the schema text puts on the field, to the field's type. */
function withMergeRules(type: FieldType, flags: ReadonlyMap<string, string>): FieldType {
  const listType = flags.get('list');
  const mapType = flags.get('map');
  const structType = flags.get('struct');
  if (type.kind === 'list' && listType !== undefined) {
    return { ...type, listType, listMapKeys: flags.get('keys')?.split(',') ?? [] };
  }
  if (type.kind === 'map' && mapType !== undefined) return { ...type, mapType };
  if (type.kind === 'struct') {
    const own = structType ?? mapType;
    // In a recursive type the struct may not be parsed yet, so the copy must keep the lazy getter.
    return own === undefined ? type : structOf(type.name, own);
  }
  return type;
}

function structOf(name: string, structType?: string): StructType {
  let known: Struct | undefined;
  return {
    kind: 'struct',
    name,
    get struct() {
      return (known ??= structNamed(name));
    },
    ...(structType === undefined ? {} : { structType }),
  };
}

const scalars: ReadonlySet<string> = new Set<Scalar>([
  'string',
  'bool',
  'int32',
  'int64',
  'float64',
  'bytes',
  'Quantity',
  'IntOrString',
  'Time',
  'MicroTime',
  'FieldsV1',
  'raw',
  'any',
]);

function readType(text: string, home: string): FieldType {
  if (text.startsWith('[]')) {
    return { kind: 'list', element: readType(text.slice(2), home), listMapKeys: [] };
  }
  if (text.startsWith('{')) {
    const end = text.indexOf('}');
    const key = text.slice(1, end);
    const element = readType(text.slice(end + 1), home);
    return { kind: 'map', element, ...(key === '' ? {} : { keyName: fullName(key, home) }) };
  }
  if (scalars.has(text)) return { kind: 'scalar', scalar: text as Scalar };
  if (text === 'RawExtension') return { kind: 'scalar', scalar: 'raw', name: 'runtime.RawExtension' };
  return readNamed(fullName(text, home));
}

function readNamed(name: string): FieldType {
  const block = must(blockNamed(name), () => `unknown schema type ${name}`);
  const { home } = split(name);
  const tokens = block.header.split(' ');
  if (tokens[1] === '=') {
    const flags = flagsOf(tokens.slice(3));
    const type = readType(tokens[2]!, home);
    if (type.kind === 'list') return { ...type, name, ...(flags.has('wrapped') ? { wrapped: true } : {}) };
    if (type.kind === 'map') return { ...type, name };
    assert(type.kind === 'scalar', () => `${name} names a struct`);
    const values = flags.get('values')?.split(',');
    return {
      ...type,
      name,
      ...(values === undefined ? {} : { values }),
      ...(flags.has('closed') ? { closed: true } : {}),
    };
  }
  const form = flagsOf(tokens).get('form');
  if (form === undefined) return structOf(name);
  // The object form of a variant is the type of its `Schema` field.
  const row = must(block.rows.find((one) => one.trim().startsWith('Schema ')));
  const object = fullName(row.trim().split(' ')[2]!, home);
  return { kind: 'variant', name, form: form as VariantType['form'], object: structOf(object) };
}

function fullName(name: string, home: string): string {
  return name.includes('.') ? name : `${home}.${name}`;
}
