/** Edits a program from a private prefix, such as a conda environment, so that it uses the host's libraries. */

import { readFileSync, writeFileSync } from 'node:fs';

// The constants and offsets are those of elf(5), for 64-bit little-endian files.
const magic = '\x7fELF\x02\x01';
const sectionType = { dynamic: 6, dynamicSymbols: 11 };
const dynamicTag = { rpath: 15n, debug: 21n, runpath: 29n };
const weakFunction = 0x22;

/**
 * The functions that libseccomp 2.6 added. Its Go bindings refer to them, but runc calls none. The loader would
 * still refuse to start runc on a host with libseccomp 2.5, unless the references are weak.
 */
const unusedFunction = /^seccomp_(export_bpf_mem|precompute|transaction_(start|commit|reject))$/;

/**
 * Removes the program's library search path, and weakens its references to unused functions. The search path names
 * directories of the build machine. On a host, any user who can create one of them could run code as root.
 *
 * @param {string} path
 */
export function useHostLibraries(path) {
  const file = readFileSync(path);
  if (file.toString('latin1', 0, magic.length) !== magic) return;
  const sections = readSections(file);
  const dynamic = sections.find(({ type }) => type === sectionType.dynamic);
  const symbols = sections.find(({ type }) => type === sectionType.dynamicSymbols);
  if (dynamic === undefined || symbols === undefined) return;

  for (const entry of entryOffsets(dynamic)) {
    const isSearchPath = [dynamicTag.rpath, dynamicTag.runpath].includes(file.readBigUInt64LE(entry));
    // The loader does not read the value of a debug entry.
    if (isSearchPath) file.writeBigUInt64LE(dynamicTag.debug, entry);
  }
  const names = file.subarray(sections[symbols.link]?.offset);
  for (const entry of entryOffsets(symbols)) {
    const start = file.readUInt32LE(entry);
    const name = names.toString('latin1', start, names.indexOf(0, start));
    if (unusedFunction.test(name)) file.writeUInt8(weakFunction, entry + 4);
  }
  writeFileSync(path, file);
}

/** @param {Buffer} file */
function readSections(file) {
  const readWord = (/** @type {number} */ offset) => Number(file.readBigUInt64LE(offset));
  return Array.from({ length: file.readUInt16LE(60) }, (_, i) => {
    const header = readWord(40) + i * file.readUInt16LE(58);
    return {
      type: file.readUInt32LE(header + 4),
      offset: readWord(header + 24),
      bytes: readWord(header + 32),
      link: file.readUInt32LE(header + 40),
      entryBytes: readWord(header + 56),
    };
  });
}

/** @param {ReturnType<typeof readSections>[number]} section */
function entryOffsets({ offset, bytes, entryBytes }) {
  return Array.from({ length: bytes / entryBytes }, (_, i) => offset + i * entryBytes);
}
