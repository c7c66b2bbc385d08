import type { BackendReader } from '../backend.ts';
import { type Budget, costs, type Sliced } from '../slices.ts';
import { decodeRole, decodeUser, rolePrefix, userPrefix } from './auth-codec.ts';
import type { Role, User } from './auth-types.ts';

/** The users and roles of an AuthStore, by name. */
export interface AuthTables {
  readonly users: Map<string, User>;
  readonly roles: Map<string, Role>;
  readonly userNumbers: NameNumbers;
  readonly roleNumbers: NameNumbers;
}

/** Loads the users and roles from `backend`, which must not change meanwhile. */
export function* loadAuthTables(backend: BackendReader, budget: Budget): Sliced<AuthTables> {
  function* load<T extends { readonly name: string }>(
    prefix: string,
    decode: (value: Uint8Array) => T,
  ): Sliced<[Map<string, T>, NameNumbers]> {
    const items = new Map<string, T>();
    const numbers = new NameNumbers();
    for (const [name, value] of backend.values(prefix)) {
      const item = decode(value);
      items.set(item.name, item);
      numbers.restore(item.name, Number(name.slice(prefix.length)));
      budget.spend(authValueCost(value));
      if (budget.isSpent) yield;
    }
    return [items, numbers];
  }
  const [users, userNumbers] = yield* load(userPrefix, decodeUser);
  const [roles, roleNumbers] = yield* load(rolePrefix, decodeRole);
  return { users, roles, userNumbers, roleNumbers };
}

/** Returns the cost of encoding or decoding a user or a role, which consists of many short strings. */
export function authValueCost(value: Uint8Array): number {
  return costs.change + value.length / 32;
}

/**
 * Assigns small numbers to user or role names. Backend keys use the numbers, because names can be any text of
 * any length.
 */
class NameNumbers {
  readonly #numbers = new Map<string, number>();
  readonly #used = new Set<number>();
  /** No number above this one is in use. */
  #highest = 0;

  restore(name: string, number: number): void {
    this.#numbers.set(name, number);
    this.#used.add(number);
    this.#highest = Math.max(this.#highest, number);
  }

  /**
   * Returns the name's number. A new number depends only on those in use, so it is the same on every member.
   */
  of(name: string): number {
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    if (this.#highest > 0 && !this.#used.has(this.#highest)) {
      this.#highest = 0;
      for (const number of this.#used) this.#highest = Math.max(this.#highest, number);
    }
    this.restore(name, this.#highest + 1);
    return this.#highest;
  }

  release(name: string): number {
    const number = this.of(name);
    this.#numbers.delete(name);
    this.#used.delete(number);
    if (number === this.#highest) this.#highest--;
    return number;
  }
}
