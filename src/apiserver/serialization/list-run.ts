import { concatBytes } from '../../base/bytes.ts';
import type { EncodedObject } from './encoded-object.ts';
import type { ListRun } from './encoded-object.ts';

/** A run's bytes are written at once, and lost when one of its objects changes. It ends with the object that makes it so long. */
const runObjectsMax = 64;
const runBytesMax = 256 * 1024;

/** Where it keeps it: each encoding has runs of its own. */
type RunPlace = 'jsonRun' | 'protobufRun';

/**
 * The items of a list in as few pieces as there are runs. Of those that an earlier list has made, all are used again whose objects still
 * follow each other: then nothing is done for each object but to see that.
 */
export function itemsInRuns(
  objects: readonly EncodedObject[],
  kept: RunPlace,
  encode: (object: EncodedObject) => readonly Uint8Array[],
): readonly Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let from = 0; from < objects.length;) {
    const first = objects[from]!;
    let run = first[kept];
    if (run === undefined || !followEachOther(run, objects, from)) {
      run = makeRun(objects, from, kept, encode);
      first[kept] = run;
    }
    pieces.push(run.bytes);
    from += run.objects.length;
  }
  return pieces;
}

function followEachOther(run: ListRun, objects: readonly EncodedObject[], from: number): boolean {
  const { length } = run.objects;
  if (from + length > objects.length) return false;
  for (let i = 1; i < length; i++) if (run.objects[i] !== objects[from + i]) return false;
  return true;
}

/** It ends where the next one begins that is known, so that one change costs one run. */
function makeRun(
  objects: readonly EncodedObject[],
  from: number,
  kept: RunPlace,
  encode: (object: EncodedObject) => readonly Uint8Array[],
): ListRun {
  const pieces: Uint8Array[] = [];
  const end = Math.min(from + runObjectsMax, objects.length);
  let to = from;
  for (let length = 0; to < end && length < runBytesMax; to++) {
    if (to > from && objects[to]![kept] !== undefined) break;
    for (const piece of encode(objects[to]!)) {
      pieces.push(piece);
      length += piece.length;
    }
  }
  return { objects: objects.slice(from, to), bytes: concatBytes(pieces) };
}
