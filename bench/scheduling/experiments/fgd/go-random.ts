/**
 * Go's math/rand, for experiments whose authors drew from it. A lagged Fibonacci generator: each number is the sum
 * of those 607 and 273 before it, modulo 2^64.
 */
const length = 607;
const tap = 273;
/** Go mixes seeds with the state that seed 1 comes to after so many steps. */
const cookedSteps = 7_800_000_000_000;
const lehmerModulus = 2_147_483_647;

export class GoRandom {
  /** The last 607 numbers, a ring. */
  readonly #state: BigUint64Array;
  /** Where the oldest of them is. */
  #oldest = 0;

  /** `seed`: a whole number; those that are the same modulo 2^31 - 1 give the same numbers. */
  constructor(seed: number) {
    const lehmerSeed = mod(seed, lehmerModulus);
    cooked ??= stateAfter(seededState(1, [20n, 10n]), cookedSteps);
    this.#state = BigUint64Array.from(seededState(lehmerSeed === 0 ? 89_482_311 : lehmerSeed, [40n, 20n]));
    for (let i = 0; i < length; i++) this.#state[i]! ^= cooked[i]!;
  }

  /** 0 to 2^63 - 1. */
  int63(): bigint {
    const at = this.#oldest;
    const other = at + length - tap;
    this.#state[at]! += this.#state[other < length ? other : other - length]!;
    this.#oldest = at + 1 < length ? at + 1 : 0;
    return this.#state[at]! & 0x7fff_ffff_ffff_ffffn;
  }

  /** 0 to below `bound`, at most 2^31 - 1. */
  intn(bound: number): number {
    const draw = (): number => Number(this.int63() >> 32n);
    if ((bound & (bound - 1)) === 0) return draw() & (bound - 1);
    const last = 2 ** 31 - 1 - (2 ** 31 % bound);
    let value = draw();
    while (value > last) value = draw();
    return value % bound;
  }

  /** 0 to below `count`, in random order. */
  perm(count: number): number[] {
    const order: number[] = [];
    for (let i = 0; i < count; i++) {
      const j = this.intn(i + 1);
      order[i] = order[j]!;
      order[j] = i;
    }
    return order;
  }

  /** In place. Draws otherwise than `perm` does. */
  shuffle<T>(items: T[]): void {
    for (let i = items.length - 1; i > 0; i--) {
      const j = this.#multiplied(i + 1);
      [items[i], items[j]] = [items[j]!, items[i]!];
    }
  }

  /** Lemire's method: 0 to below `bound` by a multiplication. */
  #multiplied(bound: number): number {
    const draw = (): bigint => (this.int63() >> 31n) * BigInt(bound);
    const least = 2 ** 32 % bound;
    let product = draw();
    while (Number(product & 0xffff_ffffn) < least) product = draw();
    return Number(product >> 32n);
  }
}

let cooked: readonly bigint[] | undefined;

/** 607 numbers, the oldest first, each made of three of Lehmer's generator. */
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

/** Go goes through its array backwards, and begins in the middle. Doing it twice changes nothing. */
function byAge(numbers: readonly bigint[]): bigint[] {
  return numbers.map((_, i) => numbers[(2 * length - tap - 1 - i) % length]!);
}

/**
 * The state `steps` later, without taking them: x^steps modulo the generator's polynomial, x^607 = x^334 + 1, says
 * of which old numbers each new one is the sum.
 */
function stateAfter(state: readonly bigint[], steps: number): readonly bigint[] {
  let power = 1n;
  for (const bit of steps.toString(2)) {
    power = reduced(power * power);
    if (bit === '1') power = reduced(power << slotBits);
  }
  const numbers = [...state];
  for (let i = length; i < 2 * length; i++) numbers.push(numbers[i - length]! + numbers[i - tap]!);
  // The coefficients of a product are sums of products: with one factor backwards, those that are wanted.
  const sums = coefficients(
    polynomial(coefficients(power, length).toReversed()) * polynomial(numbers),
    2 * length,
  );
  const after = sums.slice(length - 1);
  // As Go wrote it down: by places in its array, which it had gone round many times.
  const inArray = state.map((_, i) => after[mod(length - tap - 1 - i - steps, length)]!);
  return byAge(inArray);
}

/** A polynomial is one integer with a coefficient in each slot, wide enough for 607 products of 64-bit numbers. */
const slotBits = 144n;

function polynomial(numbers: readonly bigint[]): bigint {
  const digits = Number(slotBits) / 4;
  const texts = numbers.map((each) => BigInt.asUintN(64, each).toString(16).padStart(digits, '0'));
  return BigInt(`0x${texts.toReversed().join('')}`);
}

/** The first `count`, modulo 2^64. */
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
