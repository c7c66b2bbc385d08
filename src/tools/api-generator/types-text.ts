import type { Source, SourceField, SourceType } from './source.ts';

/**
 * Renders the types of one group version as schema text, one block per type, sorted by name:
 *
 *   Pod struct=atomic a struct; its fields follow, indented, in JSON output order
 *     @inline 2 VolumeSource an inlined struct, with its protobuf number
 *     name 1 string flag flag name, protobuf number (- if none), type, flags
 *   DNSPolicy = string closed values=Default,None
 *   Verbs = []string wrapped a named list, map or string; wrapped in a protobuf message
 *   JSON = raw a type with a custom JSON form
 *   JSONSchemaPropsOrBool form=object|bool
 *
 * In types, [] is a list and {} is a map ({K} if the key type has a name). Names are qualified only if they
 * are in another group version.
 */
export function typesText(source: Source, groupVersion: string): string {
  const types = source.types[groupVersion]?.types ?? {};
  return Object.keys(types)
    .toSorted()
    .filter((name) => !builtins.has(name))
    .flatMap((name) => blockOf(source, groupVersion, name, types[name]!))
    .join('\n');
}

/** Types that are built into the schema language. They are written without their group. */
const builtins: ReadonlySet<string> = new Set([
  'Quantity',
  'IntOrString',
  'Time',
  'MicroTime',
  'Duration',
  'FieldsV1',
  'RawExtension',
]);

function blockOf(source: Source, groupVersion: string, name: string, type: SourceType): readonly string[] {
  if (type.js === 'raw') return [`${name} = raw`];
  if (type.base !== undefined) {
    const values = type.enum === undefined ? '' : ` values=${type.enum.join(',')}`;
    return [
      `${name} = ${typeExpression(type.base)}${type.pm === 1 ? ' wrapped' : ''}${
        type.closed === true ? ' closed' : ''
      }${values}`,
    ];
  }
  const form = type.js === undefined ? '' : ` form=${type.js}`;
  const structType = type.st === undefined ? '' : ` struct=${type.st}`;
  const rows = fieldsOf(groupVersion, name, type).map((field) => `  ${rowOf(source, groupVersion, field)}`);
  return [`${name}${form}${structType}`, ...rows];
}

function rowOf(source: Source, groupVersion: string, field: SourceField): string {
  const isInline = field.inl === 1;
  const required = field.req === 1 || (field.o !== 1 && field.oz !== 1 && field.opt !== 1);
  return [
    isInline ? '@inline' : field.n,
    String(field.p?.[0] ?? '-'),
    typeExpression(field.t),
    ...(field.t.startsWith('*') ? ['pointer'] : []),
    ...(field.o === 1 ? ['omitempty'] : []),
    ...(field.oz === 1 ? ['omitzero'] : []),
    ...(required && !isInline ? ['required'] : []),
    ...(field.nul === 1 ? ['nullable'] : []),
    ...flag('default', field.def === undefined ? undefined : defaultOf(source, groupVersion, field)),
    ...flag('strategy', field.ps),
    ...flag('key', field.pk),
    ...flag('list', field.lt),
    ...flag('keys', field.lk?.join(',')),
    ...flag('map', field.mt),
    ...flag('struct', field.st),
    ...flag('gate', field.fg),
    ...(field.ud === 1 ? ['discriminator'] : []),
    ...flag('oneof', field.un === undefined ? undefined : String(field.un)),
    ...rulesOf(field).map((rule) => `@${rule}`),
  ].join(' ');
}

function flag(name: string, value: string | undefined): readonly string[] {
  return value === undefined ? [] : [`${name}=${value}`];
}

/** Converts a Go type expression. Pointers become a field flag, so `[]*Name` is written as `[]Name`. */
function typeExpression(expression: string): string {
  if (expression.startsWith('*')) return typeExpression(expression.slice(1));
  if (expression.startsWith('[]')) return `[]${typeExpression(expression.slice(2))}`;
  const map = /^map\[([^\]]+)\](.*)$/.exec(expression);
  if (map !== null) return `{${map[1] === 'string' ? '' : map[1]}}${typeExpression(map[2]!)}`;
  if (expression === 'int') return 'int64';
  const short = expression.slice(expression.lastIndexOf('.') + 1);
  return builtins.has(short) ? short : expression;
}

/**
 * Returns a default as JSON without spaces. The input refers to a constant by its name, which ends in its
 * value.
 */
function defaultOf(source: Source, groupVersion: string, field: SourceField): string {
  const constant = /^ref\((\w+)\)$/.exec(String(field.def))?.[1];
  if (constant === undefined) return JSON.stringify(field.def);
  const name = field.t.replace(/^\*/, '');
  const dot = name.lastIndexOf('.');
  const home = dot < 0 ? groupVersion : name.slice(0, dot);
  const values = source.types[home]?.types[name.slice(dot + 1)]?.enum ?? [];
  const [value] = values.filter((one) => constant.includes(one)).toSorted((a, b) => b.length - a.length);
  if (value === undefined) throw new Error(`the default ${constant} of ${field.n} is not a known value`);
  return JSON.stringify(value);
}

/**
 * Returns the declarative validation rules, such as `immutable`, `maxItems=32` or `subfield(name)=optional`.
 * Rules that other flags cover are omitted.
 */
function rulesOf(field: SourceField): readonly string[] {
  return (field.v ?? [])
    .filter((rule) => rule.includes('+k8s:'))
    .map((rule) =>
      rule
        .replace(/^\w+\(since: "[^"]*"\)=/, '')
        .replaceAll('+k8s:', '')
        .replaceAll(/[ "]/g, ''),
    )
    .filter((rule) => !['required', 'optional', 'discriminator'].includes(rule))
    .filter((rule) => !/^listType=|^listMapKey=/.test(rule))
    .toSorted();
}

/**
 * The input has the aggregator's types only from its OpenAPI documents, which lack protobuf numbers and field
 * order. This table supplies both, from its generated.proto.
 */
const aggregator: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  APIService: { metadata: 1, spec: 2, status: 3 },
  APIServiceCondition: { type: 1, status: 2, lastTransitionTime: 3, reason: 4, message: 5 },
  APIServiceList: { metadata: 1, items: 2 },
  APIServiceSpec: {
    service: 1,
    group: 2,
    version: 3,
    insecureSkipTLSVerify: 4,
    caBundle: 5,
    groupPriorityMinimum: 7,
    versionPriority: 8,
  },
  APIServiceStatus: { conditions: 1 },
  ServiceReference: { namespace: 1, name: 2, port: 3 },
};

function fieldsOf(groupVersion: string, name: string, type: SourceType): readonly SourceField[] {
  const fields = type.fields ?? [];
  const numbers = groupVersion === 'apiregistration.k8s.io/v1' ? aggregator[name] : undefined;
  if (numbers === undefined) return fields;
  const numberOf = (field: SourceField): number => numbers[field.n] ?? 0;
  return fields
    .map((field): SourceField => {
      const number = numberOf(field);
      return number === 0 ? field : { ...field, p: [number, 'bytes', 'opt'] };
    })
    .toSorted((a, b) => numberOf(a) - numberOf(b));
}
