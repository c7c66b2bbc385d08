import {
  addQuantities,
  compareQuantities,
  parseQuantity,
  subtractQuantities,
} from '../../formats/quantity.ts';
import type { Quantity } from '../../formats/quantity.ts';
import { traversal } from '../cost.ts';
import { EvaluationError } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { intMax, intMin } from '../lexer.ts';
import { bool, double, int, opaque, string } from '../types.ts';
import type { TypeOf } from '../types.ts';
import { Foreign } from '../values.ts';
import { spend } from '../effort.ts';

const nanosPerUnit = 1_000_000_000n;
const typeName = 'kubernetes.Quantity';
export const quantityType: TypeOf<QuantityValue> = opaque(typeName);

export class QuantityValue extends Foreign {
  readonly typeName = typeName;
  readonly quantity: Quantity;
  constructor(quantity: Quantity) {
    super();
    this.quantity = quantity;
  }
  equals(other: Foreign): boolean {
    return other instanceof QuantityValue && compareQuantities(this.quantity, other.quantity) === 0;
  }
}

const both = [quantityType, quantityType] as const;
const withInt = [quantityType, int] as const;

export const quantityLibrary: Library = {
  quantity: [global([string], quantityType, quantityOf, traversal(0))],
  isQuantity: [global([string], bool, (text) => parseMetered(text).ok, traversal(0))],
  sign: [global([quantityType], int, sign), member([quantityType], int, sign)],
  isInteger: [member([quantityType], bool, (value) => wholeOf(value) !== undefined)],
  asInteger: [
    member([quantityType], int, (value) => {
      const whole = wholeOf(value);
      if (whole === undefined) throw new EvaluationError('cannot convert value to integer');
      return whole;
    }),
  ],
  asApproximateFloat: [
    member([quantityType], double, ({ quantity }) => Number(quantity.nanos) / Number(nanosPerUnit)),
  ],
  isGreaterThan: [member(both, bool, (x, y) => compareQuantities(x.quantity, y.quantity) > 0)],
  isLessThan: [member(both, bool, (x, y) => compareQuantities(x.quantity, y.quantity) < 0)],
  compareTo: [member(both, int, (x, y) => BigInt(compareQuantities(x.quantity, y.quantity)))],
  add: [
    member(both, quantityType, (x, y) => new QuantityValue(addQuantities(x.quantity, y.quantity))),
    member(withInt, quantityType, (x, y) => new QuantityValue(addQuantities(x.quantity, units(y)))),
  ],
  sub: [
    member(both, quantityType, (x, y) => new QuantityValue(subtractQuantities(x.quantity, y.quantity))),
    member(withInt, quantityType, (x, y) => new QuantityValue(subtractQuantities(x.quantity, units(y)))),
  ],
};

/** Converting a digit to binary takes far longer than reading it. */
const effortPerDigit = 20;
/** The cost of the call covers an ordinary quantity. */
const coveredLength = 64;

function parseMetered(text: string): ReturnType<typeof parseQuantity> {
  spend(Math.max(0, text.length - coveredLength) * effortPerDigit);
  return parseQuantity(text);
}

/** @throws EvaluationError */
export function quantityOf(text: string): QuantityValue {
  const parsed = parseMetered(text);
  if (!parsed.ok) throw new EvaluationError(parsed.error);
  return new QuantityValue(parsed.value);
}

function sign({ quantity: { nanos } }: QuantityValue): bigint {
  return nanos > 0n ? 1n : nanos < 0n ? -1n : 0n;
}

function units(value: bigint): Quantity {
  return { nanos: value * nanosPerUnit, format: 'DecimalExponent' };
}

function wholeOf({ quantity: { nanos } }: QuantityValue): bigint | undefined {
  const whole = nanos / nanosPerUnit;
  return nanos % nanosPerUnit === 0n && whole >= intMin && whole <= intMax ? whole : undefined;
}
