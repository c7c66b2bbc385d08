/** Decides whether a policy's results can depend on more than its bundle and the arguments of its hooks. */

import type { BundlePart } from './bundle.ts';

/** The globals that give no access to files, variables, the network, the time zone or the other globals. */
const closedGlobal = new RegExp(
  `^(?:${String.raw`undefined NaN Infinity Object Array Number Boolean String Symbol BigInt RegExp Math JSON Promise
  Proxy Reflect Iterator (?:Weak)?(?:Map|Set) \w*Error \w+\d+(?:Clamped)?Array ArrayBuffer DataView is(?:Finite|NaN)
  parse(?:Int|Float) (?:en|de)codeURI\w* structuredClone console`.replaceAll(/\s+/g, '|')})$`,
);
/** The arguments of a module include `require`. */
const moduleNames = ['require', 'arguments'];
const relativeImport = /\brequire\((['"])[./][^'"]*\1\)/g;
/** An identifier, with the dot before it if it is a property. A spread is matched so that it is not taken for that. */
const identifier = /\.\.\.|(\.?)((?:[\w$]|\\u)+)(\(?)/g;

/** Any use of a name that leads outside counts, even if it only creates an alias or is a local variable. */
export function mayReadOtherInputs(part: BundlePart): boolean {
  if (part.type !== 'module') return part.type === 'command';
  const globals = Object.getOwnPropertyNames(globalThis).filter((name) => !closedGlobal.test(name));
  const openNames = new Set([...moduleNames, ...globals]);
  const leadsOutside = (name: string, isProperty: boolean, isCalled: boolean): boolean =>
    // The constructor of a function compiles any code.
    name === 'constructor'
      ? isProperty || !isCalled
      : name.includes('\\') || (!isProperty && openNames.has(name));
  return Object.values(part.modules).some(({ code }) => {
    // The mark is a syntax error everywhere but in a comment or a literal, so the parser distinguishes them.
    const marked = code
      .replaceAll(relativeImport, 'Object()')
      .replaceAll(identifier, (whole, dot: string, name: string | undefined, call: string) =>
        name !== undefined && leadsOutside(name, dot !== '', call !== '') ? `@${whole}` : whole,
      );
    return !compiles(marked);
  });
}

function compiles(code: string): boolean {
  try {
    // oxlint-disable-next-line no-eval -- The function is never called.
    globalThis.eval(`(async function () {${code}\n})`);
    return true;
  } catch {
    return false;
  }
}
