/** Reads the maps of sparse files in the four formats of GNU tar: old GNU, and pax 0.0, 0.1 and 1.0. */

import { byteStringOf } from '../../../base/protobuf.ts';
import { blockBytes, InvalidLayerError, parseDecimal, readNumber } from './tar-format.ts';
import type { Extent, Parsing } from './tar-format.ts';

export interface SparseMap {
  /** The size of the file, including its holes. */
  readonly sizeBytes: number;
  /** The offset and the length of each run of data, alternating. */
  readonly numbers: readonly number[];
  /** Where the data starts in the archive, after the map. */
  readonly dataOffset: number;
}

const mapBytesMax = 1024 * 1024;
const numberBytes = 12;
/** The position and count of the runs in an old GNU header and in each block that extends it. */
const oldGnuRuns = { header: { from: 386, count: 4 }, extension: { from: 0, count: 21 } };
const oldGnuSizeField = [483, numberBytes] as const;

/** Reads the map of an entry of type `S`. `offset` is the end of its header. */
export function* readOldGnuMap(header: Uint8Array, offset: number): Parsing<SparseMap> {
  const numbers: number[] = [];
  let [block, runs, dataOffset] = [header, oldGnuRuns.header, offset];
  for (;;) {
    const end = runs.from + runs.count * 2 * numberBytes;
    for (let at = runs.from; at < end && block[at] !== 0; at += numberBytes) {
      numbers.push(readNumber(block, [at, numberBytes]));
    }
    // The byte after the runs is set if another block of runs follows.
    if (block[end] === 0) return { sizeBytes: readNumber(header, oldGnuSizeField), numbers, dataOffset };
    if (dataOffset - offset >= mapBytesMax) throw invalidMap();
    [block, runs] = [yield { offset: dataOffset, length: blockBytes }, oldGnuRuns.extension];
    dataOffset += blockBytes;
  }
}

/** Reads the map that pax records describe, or returns undefined if the entry is not sparse. */
export function* readPaxMap(
  records: readonly (readonly [string, string])[],
  offset: number,
): Parsing<SparseMap | undefined> {
  const valuesOf = (key: RegExp): string[] =>
    records.flatMap(([name, value]) => (key.test(name) ? [value] : []));
  const [size] = valuesOf(/^GNU\.sparse\.(real)?size$/);
  if (size === undefined) return undefined;
  const sizeBytes = parseDecimal(size, 'sparse file size');
  const parse = (text: string): number => parseDecimal(text, 'sparse file map');
  if (valuesOf(/^GNU\.sparse\.major$/)[0] !== '1') {
    const numbers = valuesOf(/^GNU\.sparse\.(map|offset|numbytes)$/).flatMap((value) => value.split(','));
    return { sizeBytes, numbers: numbers.map(parse), dataOffset: offset };
  }
  // In format 1.0 the data starts with the number of runs and then the map, one number per line.
  const lines: string[] = [];
  let partialLine = '';
  for (let dataOffset = offset; dataOffset - offset < mapBytesMax;) {
    lines.push(...(partialLine + byteStringOf(yield { offset: dataOffset, length: blockBytes })).split('\n'));
    partialLine = lines.pop()!;
    dataOffset += blockBytes;
    const count = 2 * parse(lines[0] ?? '');
    if (lines.length > count) return { sizeBytes, numbers: lines.slice(1, count + 1).map(parse), dataOffset };
  }
  throw invalidMap();
}

/** Converts a map into extents. `endOffset` is where the entry's data ends in the archive. */
export function sparseExtents({ sizeBytes, numbers, dataOffset }: SparseMap, endOffset: number): Extent[] {
  const extents: Extent[] = [];
  let [position, archiveOffset] = [0, dataOffset];
  for (let i = 0; i < numbers.length; i += 2) {
    const [start = 0, length = -1] = numbers.slice(i, i + 2);
    if (start < position || length < 0) throw invalidMap();
    extents.push({ archiveOffset: undefined, length: start - position }, { archiveOffset, length });
    position = start + length;
    archiveOffset += length;
  }
  if (position > sizeBytes || archiveOffset !== endOffset || !Number.isSafeInteger(sizeBytes))
    throw invalidMap();
  return [...extents, { archiveOffset: undefined, length: sizeBytes - position }];
}

function invalidMap(): InvalidLayerError {
  return new InvalidLayerError('invalid map of a sparse file in the tar archive');
}
