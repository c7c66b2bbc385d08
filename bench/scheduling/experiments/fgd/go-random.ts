/**
 * A port of Go's math/rand, for reproducing experiments that used it. It is a lagged Fibonacci generator:
 * each number is the sum of the 607th and the 273rd previous numbers, modulo 2^64.
 */
const length = 607;
const tap = 273;
/** Go XORs the seeded state with the state that seed 1 reaches after this many steps (rngCooked). */
const cookedSteps = 7_800_000_000_000;
const lehmerModulus = 2_147_483_647;

export class GoRandom {
  /** A ring buffer of the last 607 numbers. */
  readonly #state: BigUint64Array;
  /** The index of the oldest number. */
  #oldest = 0;

  /** `seed` is an integer. Seeds that are equal modulo 2^31 - 1 give the same sequence. */
  constructor(seed: number) {
    const lehmerSeed = mod(seed, lehmerModulus);
    cooked ??= stateAfter(seededState(1, [20n, 10n]), cookedSteps);
    this.#state = BigUint64Array.from(seededState(lehmerSeed === 0 ? 89_482_311 : lehmerSeed, [40n, 20n]));
    for (let i = 0; i < length; i++) this.#state[i]! ^= cooked[i]!;
  }

  /** Returns an integer in [0, 2^63). */
  int63(): bigint {
    const at = this.#oldest;
    const other = at + length - tap;
    this.#state[at]! += this.#state[other < length ? other : other - length]!;
    this.#oldest = at + 1 < length ? at + 1 : 0;
    return this.#state[at]! & 0x7fff_ffff_ffff_ffffn;
  }

  /** Returns an integer in [0, bound). `bound` must be at most 2^31 - 1. */
  intn(bound: number): number {
    const sample = (): number => Number(this.int63() >> 32n);
    if ((bound & (bound - 1)) === 0) return sample() & (bound - 1);
    const last = 2 ** 31 - 1 - (2 ** 31 % bound);
    let value = sample();
    while (value > last) value = sample();
    return value % bound;
  }

  /** Returns a random permutation of the integers in [0, count). */
  perm(count: number): number[] {
    const order: number[] = [];
    for (let i = 0; i < count; i++) {
      const j = this.intn(i + 1);
      order[i] = order[j]!;
      order[j] = i;
    }
    return order;
  }

  /** Shuffles in place. It consumes random numbers differently from `perm`. */
  shuffle<T>(items: T[]): void {
    for (let i = items.length - 1; i > 0; i--) {
      const j = this.#lemire(i + 1);
      [items[i], items[j]] = [items[j]!, items[i]!];
    }
  }

  /** Returns an integer in [0, bound) by Lemire's multiplication method. */
  #lemire(bound: number): number {
    const sample = (): bigint => (this.int63() >> 31n) * BigInt(bound);
    const least = 2 ** 32 % bound;
    let product = sample();
    while (Number(product & 0xffff_ffffn) < least) product = sample();
    return Number(product >> 32n);
  }
}

let cooked: readonly bigint[] | undefined;

/** Returns 607 numbers, oldest first. Each combines three outputs of a Lehmer generator. */
function seededState(seed: number, [first, second]: readonly [bigint, bigint]): bigint[] {
  let x = seed;
  const next = (): bigint => {
    x = (x * 48_271) % lehmerModulus;
    return BigInt(x);
  };
  for (let i = 0; i < 20; i++) next();
  const numbers = Array.from({ length }, () =>
    BigInt.asUintN(64, (next() << first) ^ (next() << second) ^ next()),
  );
  return byAge(numbers);
}

/**
 * Converts between age order and the order of Go's array, which Go traverses backwards from the middle. The
 * function is its own inverse.
 */
function byAge(numbers: readonly bigint[]): bigint[] {
  return numbers.map((_, i) => numbers[(2 * length - tap - 1 - i) % length]!);
}

/**
 * Returns the state after `steps` steps without iterating. x^steps modulo the generator's polynomial, x^607 =
 * x^334 + 1, gives each new number as a linear combination of the old ones.
 */
function stateAfter(state: readonly bigint[], steps: number): readonly bigint[] {
  let power = 1n;
  for (const bit of steps.toString(2)) {
    power = reduced(power * power);
    if (bit === '1') power = reduced(power << slotBits);
  }
  const numbers = [...state];
  for (let i = length; i < 2 * length; i++) numbers.push(numbers[i - length]! + numbers[i - tap]!);
  // Multiplying by the reversed polynomial computes all the required dot products as coefficients.
  const sums = coefficients(
    polynomial(coefficients(power, length).toReversed()) * polynomial(numbers),
    2 * length,
  );
  const after = sums.slice(length - 1);
  // Go's table is in the order of its array, whose indices have wrapped around many times by then.
  const inArray = state.map((_, i) => after[mod(length - tap - 1 - i - steps, length)]!);
  return byAge(inArray);
}

/**
 * A polynomial is stored as one integer with a slot per coefficient. A slot holds a sum of 607 products of
 * 64-bit numbers.
 */
const slotBits = 144n;

function polynomial(numbers: readonly bigint[]): bigint {
  const digits = Number(slotBits) / 4;
  const texts = numbers.map((each) => BigInt.asUintN(64, each).toString(16).padStart(digits, '0'));
  return BigInt(`0x${texts.toReversed().join('')}`);
}

/** Returns the first `count` coefficients, modulo 2^64. */
function coefficients(polynomial: bigint, count: number): bigint[] {
  return Array.from({ length: count }, (_, i) => BigInt.asUintN(64, polynomial >> (BigInt(i) * slotBits)));
}

const low64Bits = polynomial(Array.from({ length }, () => 2n ** 64n - 1n));

function reduced(polynomial: bigint): bigint {
  const end = BigInt(length) * slotBits;
  let rest = polynomial;
  for (let high = rest >> end; high > 0n; high = rest >> end) {
    rest = BigInt.asUintN(Number(end), rest) + high + (high << (BigInt(length - tap) * slotBits));
  }
  return rest & low64Bits;
}

function mod(value: number, modulus: number): number {
  return ((value % modulus) + modulus) % modulus;
}
