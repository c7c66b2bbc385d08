import { exactNumber } from '../formats/large-integers.ts';

/**
 * Decides what unquoted text means.
 *
 * - `kubernetes`: YAML 1.1 as sigs.k8s.io/yaml reads it. `yes`, `n` and `on` are booleans, and `0644` is octal.
 * - `core`: YAML 1.2, for configuration files. Those words are strings, and `0644` is decimal.
 * - `scenario`: YAML 1.2 with octal numbers, for drydock's files that embed Kubernetes objects.
 */
export type Dialect = 'kubernetes' | 'core' | 'scenario';

export type ScalarValue = string | number | bigint | boolean | null;

function spellings(words: string, value: ScalarValue): readonly (readonly [string, ScalarValue])[] {
  return words.split(' ').map((word) => [word, value]);
}

const coreWords = new Map([
  ['', null],
  ...spellings('~ null Null NULL', null),
  ...spellings('true True TRUE', true),
  ...spellings('false False FALSE', false),
  ...spellings('.nan .NaN .NAN', Number.NaN),
  ...spellings('.inf .Inf .INF +.inf +.Inf +.INF', Infinity),
  ...spellings('-.inf -.Inf -.INF', -Infinity),
]);

const kubernetesWords = new Map([
  ...coreWords,
  ...spellings('y Y yes Yes YES on On ON', true),
  ...spellings('n N no No NO off Off OFF', false),
]);

const wordLengthMax = 5;
/** Longer text is a string, which bounds the cost of a scalar. The largest float has 309 digits. */
const numberLengthMax = 400;
const decimal = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/;
const prefixedInteger = /^([-+]?)0(?:(x[\da-f]+|b[01]+)|o?([0-7]+))$/i;

/** Returns the value of an unquoted scalar. */
export function resolvePlain(text: string, dialect: Dialect): ScalarValue {
  const words = dialect === 'kubernetes' ? kubernetesWords : coreWords;
  const word = text.length <= wordLengthMax ? words.get(text) : undefined;
  if (word !== undefined) return word;
  if (text.length > numberLengthMax || !/^[-+.\d]/.test(text)) return text;
  if (dialect === 'kubernetes') return parseGoNumber(text) ?? text;
  if (dialect === 'scenario' && /^0[0-7]+$/.test(text)) return Number.parseInt(text, 8);
  return decimal.test(text) || /^0(?:x[\da-fA-F]+|o[0-7]+)$/.test(text) ? exactNumber(text) : text;
}

function parseGoNumber(text: string): number | bigint | undefined {
  // After a leading point, Go accepts an underscore only between digits.
  if (text.startsWith('.') && /\D_|_(?!\d)/.test(text)) return undefined;
  const digits = text.includes('_') ? text.replaceAll(/_+/g, '') : text;
  const prefixed = prefixedInteger.exec(digits);
  if (prefixed !== null) {
    const [, sign, other, octal] = prefixed;
    const literal = `0${other ?? `o${octal}`}`;
    const magnitude = Number(literal);
    if (Number.isSafeInteger(magnitude)) return sign === '-' ? 0 - magnitude : magnitude;
    const exact = sign === '-' ? -BigInt(literal) : BigInt(literal);
    if (BigInt.asIntN(64, exact) === exact) return exact;
    if (sign === '' && BigInt.asUintN(64, exact) === exact) return magnitude;
  }
  if (!decimal.test(digits)) return undefined;
  // Adding zero turns -0 into 0.
  const value = Number(digits) + 0;
  return Number.isFinite(value) ? exactNumber(digits, value) : undefined;
}

/** Returns the key that Kubernetes derives from a number. It prints floats with 32 bits, in Go's `%g` format. */
export function formatNumericKey(value: number, text: string): string {
  if (/x|^[^.e]*$/i.test(text)) return String(value);
  const single = Math.fround(value);
  if (!Number.isFinite(single)) return Number.isNaN(single) ? '.nan' : `${single < 0 ? '-' : ''}.inf`;
  // Any decimal of six digits survives 32 bits, so fewer digits give no other result.
  let precision = 6;
  let shortest: number;
  do shortest = Number(single.toPrecision(precision++));
  while (Math.fround(shortest) !== single);
  if (shortest === 0 || (Math.abs(shortest) >= 1e-4 && Math.abs(shortest) < 1e6)) return String(shortest);
  return shortest.toExponential().replace(/(?<=e[-+])\d$/, '0$&');
}
