/** Edits a program from a private prefix, such as a conda environment, so that it uses the host's libraries. */

import { readFileSync, writeFileSync } from 'node:fs';

import { dynamicTag, entryOffsets, readName, readSections, sectionType } from './elf.js';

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
    const name = readName(names, file.readUInt32LE(entry));
    if (unusedFunction.test(name)) file.writeUInt8(weakFunction, entry + 4);
  }
  writeFileSync(path, file);
}
