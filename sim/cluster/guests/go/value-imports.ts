/**
 * The imports of Go's package syscall/js. Each receives the stack pointer. Its arguments start 8 bytes above
 * that, and its results follow them.
 *
 * A program sees only the own properties of the host's values, so it cannot reach the engine's built-in objects.
 * Constructors are plain functions. A function throws an exception in Go by returning an Error.
 */

import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import type { GoMemory } from './go-memory.ts';

export type GoImports = Readonly<Record<string, (sp: number) => void>>;

/** `memory` is not called before the program runs. */
export function valueImports(memory: () => GoMemory): GoImports {
  const call = (resultAt: number, callee: unknown, args: readonly unknown[]): void => {
    const isCallable = typeof callee === 'function';
    const result: unknown = isCallable ? callee(...args) : { message: 'not supported in a simulation' };
    memory().setValue(resultAt, result);
    memory().view.setUint8(resultAt + 8, Number(isCallable && !(result instanceof Error)));
  };
  const copy = (resultAt: number, to: unknown, from: unknown): void => {
    const areBytes = to instanceof Uint8Array && from instanceof Uint8Array;
    if (areBytes) to.set(from.subarray(0, to.length));
    memory().setInteger(resultAt, areBytes ? Math.min(to.length, from.length) : 0);
    memory().view.setUint8(resultAt + 8, Number(areBytes));
  };
  const functions: Record<string, (m: GoMemory, at: number) => void> = {
    finalizeRef: (m, at) => m.release(at),
    stringVal: (m, at) => m.setValue(at + 16, m.string(at)),
    valueGet: (m, at) => m.setValue(at + 24, propertyOf(m.value(at), m.string(at + 8))),
    valueSet: (m, at) => setProperty(m.value(at), m.string(at + 8), m.value(at + 24)),
    valueDelete: (m, at) => void Reflect.deleteProperty(m.value(at) as object, m.string(at + 8)),
    valueIndex: (m, at) => m.setValue(at + 16, propertyOf(m.value(at), m.integer(at + 8))),
    valueSetIndex: (m, at) => setProperty(m.value(at), m.integer(at + 8), m.value(at + 16)),
    valueLength: (m, at) => m.setInteger(at + 8, Number(propertyOf(m.value(at), 'length') ?? 0)),
    valueCall: (m, at) => call(at + 48, propertyOf(m.value(at), m.string(at + 8)), m.values(at + 24)),
    valueInvoke: (m, at) => call(at + 32, m.value(at), m.values(at + 8)),
    valueNew: (m, at) => call(at + 32, m.value(at), m.values(at + 8)),
    valueInstanceOf: (m, at) => m.view.setUint8(at + 16, 0),
    valuePrepareString: (m, at) => {
      const bytes = encodeUtf8(String(m.value(at)));
      m.setValue(at + 8, bytes);
      m.setInteger(at + 16, bytes.length);
    },
    valueLoadString: (m, at) => m.bytes(at + 8).set(m.value(at) as Uint8Array),
    copyBytesToGo: (m, at) => copy(at + 32, m.bytes(at), m.value(at + 24)),
    copyBytesToJS: (m, at) => copy(at + 32, m.value(at), m.bytes(at + 8)),
  };
  return Object.fromEntries(
    Object.entries(functions).map(([name, run]) => [
      `syscall/js.${name}`,
      (sp: number) => run(memory(), (sp >>> 0) + 8),
    ]),
  );
}

function propertyOf(holder: unknown, key: string | number): unknown {
  if (holder instanceof Uint8Array && (key === 'byteLength' || key === 'length')) return holder.length;
  if (holder === undefined || holder === null || !Object.hasOwn(holder, key)) return undefined;
  return (holder as Record<string, unknown>)[key];
}

function setProperty(holder: unknown, key: string | number, value: unknown): void {
  if (key !== '__proto__') Reflect.set(holder as object, key, value);
}
