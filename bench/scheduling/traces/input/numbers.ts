export type DecimalMark = 'point' | 'comma';

const plain = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;
/** Either a fraction with three decimals, or an integer with a thousands separator. */
const ambiguous = /^[+-]?[1-9]\d{0,2}[.,]\d{3}$/;
const withPoint =
  /^[+-]?(?:\d+|[1-9]\d{0,2}(?:[,'’\s]\d{3})+|[1-9]\d?(?:,\d\d)+,\d{3})(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const withComma = /^[+-]?(?:\d*|[1-9]\d{0,2}(?:[.'’\s]\d{3})+)(?:,\d+)?(?:e[+-]?\d+)?$/i;

/**
 * Parses a number with a decimal point or comma and any thousands separator. Returns NaN for other text.
 * `markFor` is called only for text such as `1,234`, whose value depends on the decimal mark.
 */
export function parseNumber(cell: string, markFor: (text: string) => DecimalMark): number {
  const integer = digitsIn(cell, 0, cell.endsWith('.0') ? cell.length - 2 : cell.length);
  if (!Number.isNaN(integer)) return integer;
  if (plain.test(cell) && !ambiguous.test(cell)) return Number(cell);
  const text = cell.replace('−', '-');
  const mark = ambiguous.test(text) ? markFor(text) : (decimalMarkIn(text) ?? 'point');
  if (!(mark === 'point' ? withPoint : withComma).test(text)) return NaN;
  const digits = text.replaceAll(mark === 'point' ? /[,'’\s]/g : /[.'’\s]/g, '');
  return Number(digits.replace(',', '.'));
}

/** Returns the value of up to 15 decimal digits, or NaN. It is several times faster than a pattern and `Number`. */
export function digitsIn(text: string, from: number, to: number): number {
  if (to <= from || to - from > 15) return NaN;
  let value = 0;
  for (let at = from; at < to; at++) {
    const digit = text.charCodeAt(at) - 48;
    if (!(digit >= 0 && digit <= 9)) return NaN;
    value = value * 10 + digit;
  }
  return value;
}

/** Returns the decimal mark if `text` is a number with only one of them. */
export function decimalMarkIn(text: string): DecimalMark | undefined {
  const isPoint = withPoint.test(text);
  if (isPoint === withComma.test(text) || !/\d/.test(text)) return undefined;
  return isPoint ? 'point' : 'comma';
}
