/** Edits a program from a conda environment or a newer distribution, so that it runs with a host's libraries. */

import { readFileSync, writeFileSync } from 'node:fs';

import {
  dynamicTag,
  entryOffsets,
  readArchitecture,
  readName,
  readNeededVersions,
  readSections,
  sectionType,
} from './elf.js';

const weakFunction = 0x22;
const c23Prefix = '__isoc23_';
/** @type {Record<string, string>} The first version of glibc for each architecture, which has the original strtol. */
const firstVersions = { x64: 'GLIBC_2.2.5', arm64: 'GLIBC_2.17' };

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
  useOlderNumberParsers(file, sections, symbols, names);
  writeFileSync(path, file);
}

/**
 * The headers of glibc 2.38 redirect strtol and its relatives to variants that also accept the prefix `0b`, which runc
 * never parses. If a program needs only those from that version, this points it back to the original functions.
 *
 * @param {Buffer} file
 * @param {ReturnType<typeof readSections>} sections
 * @param {ReturnType<typeof readSections>[number]} symbols
 * @param {Buffer} names
 */
function useOlderNumberParsers(file, sections, symbols, names) {
  const indexes = sections.find(({ type }) => type === sectionType.symbolVersions);
  const versions = readNeededVersions(file, sections);
  const newer = versions.find(({ name }) => name === 'GLIBC_2.38');
  const first = versions.find(({ name }) => name === firstVersions[readArchitecture(file) ?? '']);
  if (indexes === undefined || newer === undefined || first === undefined) return;
  const users = entryOffsets(symbols).filter(
    (_, i) => file.readUInt16LE(indexes.offset + 2 * i) === newer.index,
  );
  if (!users.every((entry) => readName(names, file.readUInt32LE(entry)).startsWith(`${c23Prefix}strto`)))
    return;
  for (const entry of users) file.writeUInt32LE(file.readUInt32LE(entry) + c23Prefix.length, entry);
  // These fields are the hash of the version's name, and its offset in the string table.
  for (const field of [0, 8]) file.writeUInt32LE(file.readUInt32LE(first.entry + field), newer.entry + field);
}
