/**
 * Returns the third power, with the same rounding on every machine. The exponentiation operator
 * calls the system's math library, whose last bit varies.
 */
export function cube(value: number): number {
  return value * value * value;
}
