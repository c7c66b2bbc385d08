/** Reads type and string constant declarations from Go source. It relies on the layout that gofmt enforces. */

export interface GoField {
  /** Undefined for an embedded field. */
  readonly name: string | undefined;
  readonly type: string;
  readonly tags: ReadonlyMap<string, string>;
  /** The comment lines that start with a plus sign, without it, such as `listType=map`. */
  readonly markers: readonly string[];
}

export interface GoType {
  readonly name: string;
  /** The underlying type expression, or the fields of a struct. */
  readonly definition: string | readonly GoField[];
  readonly markers: readonly string[];
  /** The import paths of the declaring file, by package name. */
  readonly imports: ReadonlyMap<string, string>;
}

export interface GoConstant {
  readonly name: string;
  readonly type: string | undefined;
  /** A quoted string, or the name of another constant. */
  readonly expression: string;
  readonly imports: GoType['imports'];
}

/** Matches a type declaration with its comments, and captures those, the name, and the fields or underlying type. */
const typePattern = /^((?:\/\/.*\n+)*)type ([A-Z]\w*) (?:= )?(?:struct ?\{(\}|[^]*?\n\})|(\S+))/gm;
const constantPattern =
  /^(?:const |\t)([A-Z]\w*) +(?:(\w+) +)?= (?:(\w+)\()?("[^"]*"|(?:\w+\.)?[A-Z]\w*)\)?(?: +\/\/.*)?$/gm;

/** Returns the exported types whose names `isWanted` accepts. */
export function parseTypes(source: string, isWanted: (name: string) => boolean): readonly GoType[] {
  const imports = parseImports(source);
  return [...source.matchAll(typePattern)].flatMap(([, comments = '', name = '', body = '', underlying]) => {
    if (!isWanted(name) || /^(interface|func)\b/.test(underlying ?? '')) return [];
    const definition = underlying ?? parseFields(name, body.slice(0, -1));
    return [{ name, definition, markers: parseMarkers(comments), imports }];
  });
}

export function parseConstants(source: string): readonly GoConstant[] {
  const imports = parseImports(source);
  return [...source.matchAll(constantPattern)].map(([, name = '', declared, converted, expression = '']) => ({
    name,
    type: declared ?? converted,
    expression,
    imports,
  }));
}

/** Returns the values of all markers such as `name=value`. */
export function markerValues(markers: readonly string[], name: string): readonly string[] {
  return markers.filter((one) => one.startsWith(`${name}=`)).map((one) => one.slice(name.length + 1));
}

function parseFields(struct: string, body: string): readonly GoField[] {
  const fields: GoField[] = [];
  let markers: string[] = [];
  for (const line of body
    .replaceAll(/^\t\/\*[^]*?\*\//gm, '')
    .split('\n')
    .map((one) => one.trim())) {
    if (line.startsWith('//')) {
      markers.push(...parseMarkers(line));
      continue;
    }
    if (line !== '') {
      const [, name, type, tag = ''] =
        /^(?:(\w+) +)?([\w.*[\]{}]+)(?: +`(.*?)`)?(?: *\/\/.*)?$/.exec(line) ?? [];
      if (type === undefined) throw new Error(`unsupported field declaration in ${struct}: ${line}`);
      const tags = new Map(
        [...tag.matchAll(/(\w+):"([^"]*)"/g)].map(([, key = '', value = '']) => [key, value]),
      );
      fields.push({ name, type, tags, markers });
    }
    markers = [];
  }
  return fields;
}

function parseMarkers(comments: string): readonly string[] {
  return [...comments.matchAll(/^\/\/[ \t]*\+(.*?)(?: +(?:#|\/\/) .*)?$/gm)].map(([, marker = '']) =>
    marker.trim(),
  );
}

function parseImports(source: string): ReadonlyMap<string, string> {
  return new Map(
    [...source.matchAll(/^(?:import |\t)(?:(\w+) )?"(k8s\.io\/\S*?(\w+))"/gm)].map(
      ([, alias, path = '', last = '']) => [alias ?? last, path],
    ),
  );
}
