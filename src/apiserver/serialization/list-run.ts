import type { ApiObject } from '../../api/types/meta.ts';
import { concatBytes } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Sliced } from '../../base/sliced.ts';
import type { EncodedObject } from './encoded-object.ts';
import type { ListRun } from './encoded-object.ts';

/**
 * A run is written in one piece and is invalidated when any of its objects changes. It ends with the object
 * that reaches either limit.
 */
const runObjectsMax = defineLimit('apiserver.list-run-objects', 64, [1, 4]);
const runBytesMax = defineLimit('apiserver.list-run-bytes', 256 * 1024, [1, 8192]);

/** A list lets other work run after it has encoded this many objects, which is a client's usual page. */
const sliceObjectsMax = defineLimit('apiserver.list-slice-objects', 500, [1, 8]);
/** The same limit for the objects' size. It ends the slices of large objects, such as definitions. */
const sliceBytesMax = defineLimit('apiserver.list-slice-bytes', 1024 * 1024, [1, 8192]);

/** Counts the work of a list's current slice. */
export class ListSlice {
  #objects = 0;
  #bytes = 0;

  /** Adds work that was done. Returns true if the caller must yield, which starts the next slice. */
  isFullAfter(objects: number, bytes: number): boolean {
    this.#objects += objects;
    this.#bytes += bytes;
    if (this.#objects <= sliceObjectsMax.value && this.#bytes <= sliceBytesMax.value) return false;
    this.#objects = 0;
    this.#bytes = 0;
    return true;
  }
}

export function* mapInSlices<T>(
  objects: readonly EncodedObject[],
  map: (object: EncodedObject, index: number) => T,
): Sliced<readonly T[]> {
  const results: T[] = [];
  const slice = new ListSlice();
  for (const object of objects) {
    results.push(map(object, results.length));
    if (slice.isFullAfter(1, object.byteLength)) yield;
  }
  return results;
}

export function decodeAll(objects: readonly EncodedObject[]): Sliced<readonly ApiObject[]> {
  return mapInSlices(objects, ({ object }) => object);
}

/** The field that caches the run. Each encoding has its own runs. */
type RunField = 'jsonRun' | 'protobufRun';

/**
 * Encodes the items of a list, one piece per run. A run from an earlier list is reused if its objects are
 * still consecutive, which costs only one comparison per object.
 */
export function* itemsInRuns(
  objects: readonly EncodedObject[],
  cacheField: RunField,
  encode: (object: EncodedObject) => readonly Uint8Array[],
): Sliced<readonly Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  const slice = new ListSlice();
  for (let from = 0; from < objects.length;) {
    const first = objects[from]!;
    let run = first[cacheField];
    if (run === undefined || !isStillConsecutive(run, objects, from)) {
      run = makeRun(objects, from, cacheField, encode);
      if (!first.isSuperseded && !first.isBulky) first[cacheField] = run;
      if (slice.isFullAfter(run.objects.length, run.bytes.length)) yield;
    }
    pieces.push(run.bytes);
    from += run.objects.length;
  }
  return pieces;
}

function isStillConsecutive(run: ListRun, objects: readonly EncodedObject[], from: number): boolean {
  const { length } = run.objects;
  if (from + length > objects.length) return false;
  for (let i = 1; i < length; i++) if (run.objects[i] !== objects[from + i]) return false;
  return true;
}

/**
 * Encodes a new run. It ends where the next cached run starts, so that one change invalidates only one run.
 */
function makeRun(
  objects: readonly EncodedObject[],
  from: number,
  cacheField: RunField,
  encode: (object: EncodedObject) => readonly Uint8Array[],
): ListRun {
  const pieces: Uint8Array[] = [];
  const end = Math.min(from + runObjectsMax.value, objects.length);
  let to = from;
  for (let length = 0; to < end && length < runBytesMax.value; to++) {
    if (to > from && objects[to]![cacheField] !== undefined) break;
    if (objects[to]!.isBulky !== objects[from]!.isBulky) break;
    for (const piece of encode(objects[to]!)) {
      pieces.push(piece);
      length += piece.length;
    }
  }
  return { objects: objects.slice(from, to), bytes: concatBytes(pieces) };
}
