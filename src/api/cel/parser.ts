import { operators } from './ast.ts';
import type { Call, Expression, ListExpression, MapExpression, StructExpression } from './ast.ts';
import { SyntaxIssue, tooComplex } from './issues.ts';
import { intMax, intMin, tokensOf } from './lexer.ts';
import type { Token } from './lexer.ts';
import { expandMacro } from './macros.ts';

/** The maximum nesting depth of expressions. */
const depthMax = 250;
const tooDeep = `expression recursion limit exceeded: ${depthMax}`;
/**
 * The maximum tree depth. `a + b + c + …` is parsed in a loop, but still builds a deep tree. Each call adds
 * two levels.
 */
const treeDepthMax = 800;
/**
 * The maximum tree size. Macros such as optMap() repeat their target, so each link in a chain of them doubles
 * the tree.
 */
const treeSizeMax = (tokenCount: number): number => 4096 + 8 * tokenCount;

/** Keywords of C++ and JavaScript, which cannot be variable names. */
const reserved: ReadonlySet<string> = new Set(
  'as break const continue else for function if import let loop package namespace return var void while'.split(
    ' ',
  ),
);

/** Binary operators by increasing precedence. All are left-associative, unlike the conditional. */
const levels: readonly Readonly<Record<string, string>>[] = [
  { '||': operators.or },
  { '&&': operators.and },
  {
    '<': operators.less,
    '<=': operators.lessEquals,
    '>': operators.greater,
    '>=': operators.greaterEquals,
    '==': operators.equals,
    '!=': operators.notEquals,
    in: operators.in,
  },
  { '+': operators.add, '-': operators.subtract },
  { '*': operators.multiply, '/': operators.divide, '%': operators.modulo },
];

const expressionStart =
  "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}";

/**
 * Parses an expression and expands its macros.
 *
 * @throws SyntaxIssue
 */
export function parse(source: string): Expression {
  return new Parser(tokensOf(source)).parse();
}

class Parser {
  readonly #tokens: readonly Token[];
  #at = 0;
  #depth = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  parse(): Expression {
    const expression = this.#expression();
    const { kind, at, text } = this.#token;
    checkTree(expression, treeSizeMax(this.#tokens.length));
    if (kind === 'end') return expression;
    const what = this.#tokens[this.#at + 1]?.kind === 'end' ? 'extraneous' : 'mismatched';
    throw new SyntaxIssue(at, `Syntax error: ${what} input '${text}' expecting <EOF>`);
  }

  get #token(): Token {
    return this.#tokens[this.#at]!;
  }

  /** Consumes and returns the next token if it is the given operator. */
  #take(text: string): Token | undefined {
    const token = this.#token;
    if (token.kind !== 'operator' || token.text !== text) return undefined;
    this.#at++;
    return token;
  }

  #expect(text: string): Token {
    const token = this.#take(text);
    if (token !== undefined) return token;
    const { at, text: found } = this.#token;
    throw new SyntaxIssue(at, `Syntax error: missing '${text}' at '${found}'`);
  }

  #expression(): Expression {
    if (++this.#depth > depthMax) {
      throw new SyntaxIssue(this.#token.at, tooDeep);
    }
    const condition = this.#binary(0);
    const questionMark = this.#take('?');
    let result = condition;
    if (questionMark !== undefined) {
      const yes = this.#binary(0);
      this.#expect(':');
      result = call(questionMark.at, operators.conditional, [condition, yes, this.#expression()]);
    }
    this.#depth--;
    return result;
  }

  #binary(level: number): Expression {
    const names = levels[level];
    if (names === undefined) return this.#unary();
    let left = this.#binary(level + 1);
    for (;;) {
      const { kind, text, at } = this.#token;
      if (kind !== 'operator' || !Object.hasOwn(names, text)) return left;
      this.#at++;
      left = call(at, names[text]!, [left, this.#binary(level + 1)]);
    }
  }

  #unary(): Expression {
    const not = this.#takeRun('!');
    if (not !== undefined) {
      const operand = this.#member();
      return not.count % 2 === 0 ? operand : call(not.at, operators.not, [operand]);
    }
    const minus = this.#takeRun('-');
    if (minus === undefined) return this.#member();
    const { kind, value } = this.#token;
    const isNumber = kind === 'literal' && (typeof value === 'bigint' || typeof value === 'number');
    if (minus.count === 1 && isNumber) return this.#member(minus.at);
    const operand = this.#member();
    return minus.count % 2 === 0 ? operand : call(minus.at, operators.negate, [operand]);
  }

  #takeRun(text: string): { readonly at: number; readonly count: number } | undefined {
    const { at } = this.#token;
    let count = 0;
    while (this.#take(text) !== undefined) count++;
    return count === 0 ? undefined : { at, count };
  }

  /** `negatedAt` is the offset of a preceding minus sign that belongs to a number literal. */
  #member(negatedAt?: number): Expression {
    let operand = this.#primary(negatedAt);
    for (;;) {
      const dot = this.#take('.');
      if (dot !== undefined && this.#take('?')) {
        const { at, text } = this.#identifier();
        operand = call(dot.at, operators.optionalSelect, [operand, { kind: 'literal', at, value: text }]);
        continue;
      }
      if (dot !== undefined) {
        const field = this.#identifier();
        const open = this.#take('(');
        operand =
          open === undefined
            ? { kind: 'select', at: dot.at, operand, field: field.text, isTest: false }
            : expandMacro({
                ...call(
                  open.at,
                  field.text,
                  this.#list(')', () => this.#expression()),
                ),
                target: operand,
              });
        continue;
      }
      const bracket = this.#take('[');
      if (bracket === undefined) return operand;
      const name = this.#take('?') ? operators.optionalIndex : operators.index;
      operand = call(bracket.at, name, [operand, this.#expression()]);
      this.#expect(']');
    }
  }

  #primary(negatedAt: number | undefined): Expression {
    const token = this.#token;
    const { at, kind } = token;
    if (kind === 'literal') {
      this.#at++;
      return { kind: 'literal', at: negatedAt ?? at, value: signed(token, negatedAt !== undefined) };
    }
    if (this.#take('(')) {
      const inner = this.#expression();
      this.#expect(')');
      return inner;
    }
    if (this.#take('[')) return this.#listExpression(at);
    if (this.#take('{')) return this.#mapExpression(at);
    // A leading dot resolves a name from the root, which is the only container.
    this.#take('.');
    if (this.#token.kind !== 'identifier') {
      const { at: offset, text } = this.#token;
      throw new SyntaxIssue(offset, `Syntax error: mismatched input '${text}' expecting ${expressionStart}`);
    }
    return this.#named();
  }

  #named(): Expression {
    const { at, text } = this.#identifier();
    const open = this.#take('(');
    if (open !== undefined)
      return expandMacro(
        call(
          open.at,
          text,
          this.#list(')', () => this.#expression()),
        ),
      );
    const struct = this.#structExpression(text);
    if (struct !== undefined) return struct;
    if (reserved.has(text)) throw new SyntaxIssue(at, `reserved identifier: ${text}`);
    return { kind: 'identifier', at, name: text };
  }

  #identifier(): Token {
    const token = this.#token;
    if (token.kind !== 'identifier') {
      throw new SyntaxIssue(
        token.at,
        `Syntax error: mismatched input '${token.text}' expecting ${token.kind === 'end' ? 'IDENTIFIER' : "{'*', IDENTIFIER}"}`,
      );
    }
    this.#at++;
    return token;
  }

  /**
   * Parses comma-separated items up to `end`. `mayTrail` allows a trailing comma, as in list, map and object
   * literals.
   */
  #list<T>(end: string, item: () => T, mayTrail = false): T[] {
    const items: T[] = [];
    if (this.#take(end)) return items;
    for (;;) {
      items.push(item());
      if (!this.#take(',')) break;
      if (mayTrail && this.#take(end)) return items;
    }
    this.#expect(end);
    return items;
  }

  #listExpression(at: number): ListExpression {
    const elements = this.#list(
      ']',
      () => {
        const isOptional = this.#take('?') !== undefined;
        return { value: this.#expression(), isOptional };
      },
      true,
    );
    return { kind: 'list', at, elements };
  }

  #mapExpression(at: number): MapExpression {
    const entry = (): MapExpression['entries'][number] => {
      const isOptional = this.#take('?') !== undefined;
      const key = this.#expression();
      this.#expect(':');
      return { key, value: this.#expression(), isOptional };
    };
    return { kind: 'map', at, entries: this.#list('}', entry, true) };
  }

  /** Parses an object literal if the input continues as `Name{` or `A.b.Name{`. */
  #structExpression(first: string): StructExpression | undefined {
    let end = this.#at;
    let name = first;
    while (this.#tokens[end]!.text === '.' && this.#tokens[end + 1]!.kind === 'identifier') {
      name += `.${this.#tokens[end + 1]!.text}`;
      end += 2;
    }
    const open = this.#tokens[end]!;
    if (open.kind !== 'operator' || open.text !== '{') return undefined;
    this.#at = end + 1;
    const field = (): StructExpression['fields'][number] => {
      const isOptional = this.#take('?') !== undefined;
      const { text } = this.#identifier();
      const colon = this.#expect(':');
      return { at: colon.at, name: text, value: this.#expression(), isOptional };
    };
    return { kind: 'struct', at: open.at, name, fields: this.#list('}', field, true) };
  }
}

/**
 * Limits the depth and size of the tree, because all later phases walk it recursively.
 *
 * @throws SyntaxIssue
 */
function checkTree(root: Expression, sizeMax: number): void {
  let size = 0;
  const visit = (part: unknown, depth: number): void => {
    if (typeof part !== 'object' || part === null || part instanceof Uint8Array) return;
    if (depth >= treeDepthMax) throw new SyntaxIssue(root.at, tooDeep);
    if (++size > sizeMax) throw tooComplex();
    for (const inner of Object.values(part)) visit(inner, depth + 1);
  };
  visit(root, 0);
}

function call(at: number, name: string, parameters: readonly Expression[]): Call {
  return { kind: 'call', at, name, parameters };
}

function signed({ at, value }: Token, isNegative: boolean): NonNullable<Token['value']> | null {
  if (typeof value === 'number') return isNegative ? -value : value;
  if (typeof value !== 'bigint') return value ?? null;
  const number = isNegative ? -value : value;
  if (number < intMin || number > intMax) throw new SyntaxIssue(at, 'invalid int literal');
  return number;
}
