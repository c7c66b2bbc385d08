/** The core polls a guest's memory between events, which is too late for a loop that fills the heap in one. */

import { parse, type AnyNode } from 'acorn';

/** A global function of the guest that checks its memory, and returns its argument. */
export const memoryCheckName = '$drydockCheckMemory';

/** A longer file is a bundle, which would take seconds to parse. */
const codeLengthMax = 2 ** 20;
const loopTypes = /^(For|ForIn|ForOf|While|DoWhile)Statement$/;

/** Adds a check to the body of each loop and to each `await`. Line numbers do not change. */
export function withMemoryChecks(code: string): string {
  const tree = code.length > codeLengthMax ? undefined : parseOrUndefined(code);
  const insertions: (readonly [at: number, text: string])[] = [];
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    // Children come first, so that an inner bracket closes before an outer one at the same position.
    Object.values(value).forEach(visit);
    const node = value as AnyNode & { readonly body: AnyNode };
    if (loopTypes.test(node.type))
      insertions.push([node.body.start, `{${memoryCheckName}();`], [node.body.end, '}']);
    else if (node.type === 'AwaitExpression')
      insertions.push([node.start + 'await'.length, ` ${memoryCheckName}(`], [node.end, ')']);
  };
  visit(tree);
  insertions.sort((a, b) => a[0] - b[0]);
  const parts = insertions.map(([at, text], i) => code.slice(insertions[i - 1]?.[0] ?? 0, at) + text);
  return parts.join('') + code.slice(insertions.at(-1)?.[0] ?? 0);
}

/** The engine reports syntax errors, and may know syntax that the parser does not. */
function parseOrUndefined(code: string): AnyNode | undefined {
  for (const sourceType of ['module', 'commonjs'] as const) {
    try {
      return parse(code, { ecmaVersion: 'latest', sourceType, allowReturnOutsideFunction: true });
    } catch {}
  }
  return undefined;
}
