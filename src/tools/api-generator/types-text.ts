import { UserError } from '../../base/user-error.ts';
import type { ApiPackage, ApiType } from './api-package.ts';
import { fieldFlags, flag, jsonNameOf } from './field-flags.ts';
import { markerValues, type GoConstant, type GoField } from './go-declarations.ts';
import { builtinTypes, jsonForms } from './supplements.ts';

/** The type that is being rendered, and what its references resolve against. */
interface Scope {
  readonly type: ApiType;
  /** The package that declares the type's fields. */
  readonly home: ApiPackage;
  /** The package whose text is rendered. */
  readonly output: ApiPackage;
  readonly packages: readonly ApiPackage[];
}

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
export function typesText(home: ApiPackage, packages: readonly ApiPackage[]): string {
  return [...home.types.keys()]
    .toSorted()
    .flatMap((name) => blockOf({ type: home.types.get(name)!, home, output: home, packages }))
    .join('\n');
}

function blockOf(scope: Scope): readonly string[] {
  const { name, definition, markers, numbers } = scope.type;
  const form = jsonForms[`${scope.home.groupVersion}.${name}`];
  if (form === 'raw') return [`${name} = raw`];
  if (typeof definition === 'string') {
    const [home, targetName] = locate(scope, scope.type.imports, definition);
    const target = home?.types.get(targetName);
    // The schema language has no second name for a struct, so the fields are repeated.
    if (home !== undefined && typeof target?.definition === 'object')
      return blockOf({ ...scope, home, type: { ...target, name } });
    const constants = scope.home.constants.filter(({ type }) => type === name);
    const values = [...new Set(constants.map((constant) => valueOf(scope, constant)))];
    const flags = [
      ...flag('wrapped', numbers !== undefined),
      ...flag('closed', values.length > 0 && markers.includes('enum')),
      ...flag('values', values.length > 0 && values.join(',')),
    ];
    return [[name, '=', typeExpression(scope, definition), ...flags].join(' ')];
  }
  const fields = definition.filter(
    (field) => field.tags.get('json') !== '-' || numberOf(scope.type, field) !== undefined,
  );
  checkSourcesAgree(scope, fields);
  const rows = fields.map((field) => [
    jsonNameOf(field) ?? '@inline',
    numberOf(scope.type, field) ?? '-',
    typeExpression(scope, field.type),
    ...fieldFlags(scope.type, field),
  ]);
  const header = [name, ...flag('form', form), ...flag('struct', markerValues(markers, 'structType')[0])];
  return [header.join(' '), ...rows.map((row) => `  ${row.join(' ')}`)];
}

/** Returns a field's number in the .proto file, which names it after its JSON name, its tag or its Go name. */
function numberOf({ numbers }: ApiType, field: GoField): number | undefined {
  const tagged = /name=(\w+)/.exec(field.tags.get('protobuf') ?? '')?.[1];
  return [jsonNameOf(field), tagged, field.name ?? field.type.split('.').at(-1)]
    .map((name) => numbers?.get(name?.toLowerCase() ?? ''))
    .find((number) => number !== undefined);
}

/** Rejects a struct whose sources have different fields, because encoding it would lose data. */
function checkSourcesAgree(scope: Scope, fields: readonly GoField[]): void {
  const { numbers, schema } = scope.type;
  const reject = (name: string, source: string): never =>
    fail(scope, `the field ${name} is missing from ${source}; use an unmodified release`);
  const used = fields.map((field) => numberOf(scope.type, field));
  for (const [name, number] of numbers ?? []) if (!used.includes(number)) reject(name, 'the Go declaration');
  for (const [index, field] of fields.entries()) {
    const name = jsonNameOf(field);
    if (name === undefined) continue;
    if ((numbers ?? schema) !== undefined && used[index] === undefined) reject(name, 'generated.proto');
    if (schema?.properties !== undefined && !(name in schema.properties))
      reject(name, 'the OpenAPI document');
  }
}

/** Converts a Go type expression. Pointers become a field flag, so `[]*Name` is written as `[]Name`. */
function typeExpression(scope: Scope, expression: string): string {
  const primitive = builtinTypes[expression];
  if (primitive !== undefined) return primitive;
  if (expression.startsWith('*')) return typeExpression(scope, expression.slice(1));
  if (expression.startsWith('[]')) return `[]${typeExpression(scope, expression.slice(2))}`;
  const [, key, element = ''] = /^map\[([^\]]+)\](.*)$/.exec(expression) ?? [];
  if (key === undefined) return resolveName(scope, expression);
  const keyName = typeExpression(scope, key);
  return `{${keyName === 'string' ? '' : keyName}}${typeExpression(scope, element)}`;
}

function resolveName(scope: Scope, reference: string): string {
  const [owner, name, importPath] = locate(scope, scope.type.imports, reference);
  const builtin = builtinTypes[`${importPath}.${name}`];
  if (builtin !== undefined) return builtin;
  if (owner === undefined || !owner.types.has(name))
    fail(scope, `unknown type ${reference}; add it to src/tools/api-generator/supplements.ts`);
  return owner === scope.output ? name : `${owner.groupVersion}.${name}`;
}

function valueOf(scope: Scope, { expression, imports }: GoConstant): string {
  if (expression.startsWith('"')) return expression.slice(1, -1);
  const [home, name] = locate(scope, imports, expression);
  const target = home?.constants.find((one) => one.name === name);
  if (home === undefined || target === undefined) fail(scope, `unknown constant ${expression}`);
  return valueOf({ ...scope, home }, target);
}

/** Splits a reference such as `metav1.List`. The package is undefined if it is not an API package. */
function locate(
  { home, packages }: Scope,
  imports: ApiType['imports'],
  reference: string,
): [owner: ApiPackage | undefined, name: string, importPath: string | undefined] {
  const [name = '', qualifier] = reference.split('.').toReversed();
  const importPath = qualifier === undefined ? home.importPath : imports.get(qualifier);
  return [packages.find((one) => one.importPath === importPath), name, importPath];
}

function fail({ home, type }: Scope, cause: string): never {
  throw new UserError(`failed to generate ${home.groupVersion}.${type.name}: ${cause}`);
}
