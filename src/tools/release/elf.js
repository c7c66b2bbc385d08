/** Reads 64-bit little-endian ELF files. The constants and offsets are those of elf(5). */

const magic = '\x7fELF\x02\x01';
export const sectionType = {
  program: 1,
  dynamic: 6,
  dynamicSymbols: 11,
  neededVersions: 0x6f_ff_ff_fe,
  symbolVersions: 0x6f_ff_ff_ff,
};
export const dynamicTag = { needed: 1n, rpath: 15n, debug: 21n, runpath: 29n };
const writableFlag = 1;

/** The values of `e_machine`, by the names that Node.js gives the architectures. */
const machines = { x64: 62, arm64: 183, ppc64: 21, riscv64: 243 };

/** @typedef {ReturnType<typeof readSections>[number]} Section */

const isElf = (/** @type {Buffer} */ file) =>
  file.length > 64 && file.toString('latin1', 0, magic.length) === magic;

/**
 * @param {Buffer} file
 * @param {number} offset
 */
const readWord = (file, offset) => Number(file.readBigUInt64LE(offset));

/**
 * Returns the architecture of a program, or undefined for a file of another format.
 *
 * @param {Buffer} file
 */
export function readArchitecture(file) {
  if (!isElf(file)) return undefined;
  return Object.entries(machines).find(([, machine]) => machine === file.readUInt16LE(18))?.[0];
}

/**
 * The table of sections is at the end, so an interrupted download lacks it.
 *
 * @param {Buffer} file
 */
export function isTruncated(file) {
  return isElf(file) && readWord(file, 40) + file.readUInt16LE(60) * file.readUInt16LE(58) > file.length;
}

/**
 * A file of another format has no sections.
 *
 * @param {Buffer} file
 */
export function readSections(file) {
  return Array.from({ length: isElf(file) ? file.readUInt16LE(60) : 0 }, (_, i) => {
    const header = readWord(file, 40) + i * file.readUInt16LE(58);
    return {
      type: file.readUInt32LE(header + 4),
      isWritable: (readWord(file, header + 8) & writableFlag) !== 0,
      address: readWord(file, header + 16),
      offset: readWord(file, header + 24),
      bytes: readWord(file, header + 32),
      link: file.readUInt32LE(header + 40),
      entryBytes: readWord(file, header + 56),
    };
  });
}

/** @param {Section} section */
export function entryOffsets({ offset, bytes, entryBytes }) {
  return Array.from({ length: bytes / entryBytes }, (_, i) => offset + i * entryBytes);
}

/**
 * Returns the names of the shared libraries that a program needs.
 *
 * @param {Buffer} file
 */
export function readLibraries(file) {
  const sections = readSections(file);
  const dynamic = sections.find(({ type }) => type === sectionType.dynamic);
  if (dynamic === undefined) return [];
  const names = file.subarray(sections[dynamic.link]?.offset);
  return entryOffsets(dynamic)
    .filter((entry) => file.readBigUInt64LE(entry) === dynamicTag.needed)
    .map((entry) => readName(names, readWord(file, entry + 8)));
}

/**
 * Returns the versions of libraries that a program needs. `entry` is the offset of the `Elf64_Vernaux`, and `index` is
 * the number by which symbols refer to it.
 *
 * @param {Buffer} file
 */
export function readNeededVersions(file, sections = readSections(file)) {
  const needs = sections.find(({ type }) => type === sectionType.neededVersions);
  if (needs === undefined) return [];
  const names = file.subarray(sections[needs.link]?.offset);
  // Both kinds of entries form lists, with the distance to the next one at offset 12.
  /** @type {(entry: number) => number[]} */
  const listFrom = (entry) => {
    const distance = file.readUInt32LE(entry + 12);
    return distance === 0 ? [entry] : [entry, ...listFrom(entry + distance)];
  };
  return listFrom(needs.offset)
    .flatMap((library) => listFrom(library + file.readUInt32LE(library + 8)))
    .map((entry) => ({
      entry,
      index: file.readUInt16LE(entry + 6),
      name: readName(names, file.readUInt32LE(entry + 8)),
    }));
}

/**
 * @param {Buffer} stringTable
 * @param {number} start
 */
export function readName(stringTable, start) {
  return stringTable.toString('latin1', start, stringTable.indexOf(0, start));
}

/**
 * Returns the initial values of a Go program's string variables. Go stores each as an address and a length.
 *
 * @param {Buffer} file
 * @param {number} lengthMax
 */
export function readGoStrings(file, lengthMax) {
  const loaded = readSections(file).filter(
    ({ type, address }) => type === sectionType.program && address > 0,
  );
  const values = [];
  for (const { offset, bytes } of loaded.filter(({ isWritable }) => isWritable)) {
    for (let entry = offset; entry + 16 <= offset + bytes; entry += 8) {
      const [address, length] = [readWord(file, entry), readWord(file, entry + 8)];
      if (length > lengthMax) continue;
      const section = loaded.find((each) => address >= each.address && address < each.address + each.bytes);
      if (section === undefined) continue;
      const start = section.offset + address - section.address;
      values.push(file.toString('latin1', start, start + length));
    }
  }
  return values;
}
