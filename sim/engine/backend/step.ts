import { assert, unreachable } from '../../../src/base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { memoized } from '../../../src/base/memo.ts';
import { Slab } from '../../../src/base/slab.ts';
import type { Backend } from '../../../src/mvcc/backend.ts';

/** One change within a step. `before` is the replaced value, which is held in memory but not journaled. */
export type StepOperation =
  | { readonly type: 'put'; readonly main: number; readonly sub: number; readonly record: Uint8Array }
  | { readonly type: 'delete'; readonly main: number; readonly sub: number; readonly before: Uint8Array }
  | {
      readonly type: 'value';
      readonly name: string;
      readonly value: Uint8Array | undefined;
      readonly before: Uint8Array | undefined;
    };

const kinds = { put: 1, delete: 2, set: 3, unset: 4 } as const;
const headerBytes = 17;
const noBytes = new Uint8Array(0);
const slab = new Slab();
const encodeName = memoized({ lengthMax: 64 }, encodeUtf8);
const header = new Uint8Array(headerBytes);
const headerView = new DataView(header.buffer);

/**
 * Encodes a step as a sequence of operations. Integers are little-endian.
 *
 * operation: kind u8 | main f64 | sub u32 | length u32 | contents
 *
 * For a named value, the contents start with the name, and `sub` is the name's length.
 */
export function encodeStep(operations: readonly StepOperation[]): Uint8Array {
  let length = 0;
  for (const one of operations) length += headerBytes + nameOf(one).length + contentsOf(one).length;
  const bytes = slab.take(length);
  let at = 0;
  for (const one of operations) {
    const name = nameOf(one);
    const contents = contentsOf(one);
    const isValue = one.type === 'value';
    headerView.setUint8(0, kindOf(one));
    headerView.setFloat64(1, isValue ? 0 : one.main, true);
    headerView.setUint32(9, isValue ? name.length : one.sub, true);
    headerView.setUint32(13, name.length + contents.length, true);
    for (let i = 0; i < headerBytes; i++) bytes[at++] = header[i]!;
    for (let i = 0; i < name.length; i++) bytes[at++] = name[i]!;
    bytes.set(contents, at);
    at += contents.length;
  }
  return bytes;
}

function nameOf(operation: StepOperation): Uint8Array {
  return operation.type === 'value' ? encodeName(operation.name) : noBytes;
}

function kindOf(operation: StepOperation): number {
  if (operation.type !== 'value') return kinds[operation.type];
  return operation.value === undefined ? kinds.unset : kinds.set;
}

function contentsOf(operation: StepOperation): Uint8Array {
  switch (operation.type) {
    case 'put':
      return operation.record;
    case 'delete':
      return noBytes;
    case 'value':
      return operation.value ?? noBytes;
    default:
      return unreachable(operation);
  }
}

/** Decodes a step. `before` is not stored, so it is left empty. */
export function decodeStep(bytes: Uint8Array): StepOperation[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const operations: StepOperation[] = [];
  for (let at = 0; at < bytes.length;) {
    const kind = view.getUint8(at);
    const main = view.getFloat64(at + 1, true);
    const sub = view.getUint32(at + 9, true);
    const end = at + headerBytes + view.getUint32(at + 13, true);
    // Copy, because a view would retain the whole journal in memory.
    const contents = bytes.slice(at + headerBytes, end);
    at = end;
    if (kind === kinds.put) operations.push({ type: 'put', main, sub, record: contents });
    else if (kind === kinds.delete) operations.push({ type: 'delete', main, sub, before: noBytes });
    else {
      assert(kind === kinds.set || kind === kinds.unset, () => `unknown operation kind: ${kind}`);
      const name = decodeUtf8(contents.subarray(0, sub));
      const value = kind === kinds.set ? contents.subarray(sub) : undefined;
      operations.push({ type: 'value', name, value, before: undefined });
    }
  }
  return operations;
}

export function applyStep(backend: Backend, operations: readonly StepOperation[]): void {
  for (const operation of operations) {
    switch (operation.type) {
      case 'put':
        backend.put(operation.main, operation.sub, operation.record);
        break;
      case 'delete':
        backend.delete(operation.main, operation.sub);
        break;
      case 'value':
        backend.setValue(operation.name, operation.value);
        break;
      default:
        unreachable(operation);
    }
  }
  backend.commit();
}
