import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';

import { fileReader } from '../../sim/runner/rendering/manifest-files.ts';
import { readTokenFile } from '../../src/cli/settings/identity.ts';
import { readConfinedInput } from '../../src/host/files/confined-file.ts';
import { readInput, readTextFile } from '../../src/host/files/input-file.ts';
import { YamlField } from '../../src/host/files/yaml-field.ts';

const text = 'city: Zürich 😀';

function fileWith(bytes: Uint8Array): string {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-encodings-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'input'), bytes);
  return join(directory, 'input');
}

describe.each(
  [
    ['a scenario', readInput],
    ['a baseline', readConfinedInput],
    ['a manifest', (path) => fileReader('/')(path)],
    ['a gzipped manifest', (path) => fileReader('/')(path), gzipSync],
    ['the file of a flag', (path) => readTextFile('flag', path)],
    ['a token file', readTokenFile],
    ['a kubeconfig', (path) => `city: ${YamlField.read(path).field('city').text()}`],
  ].map(([name, read, pack = (bytes) => bytes]) => ({ name, read, pack })),
)('$name', ({ read, pack }) => {
  it.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${text}`)],
    ['UTF-16LE', Buffer.from(`\uFEFF${text}`, 'utf16le')],
    ['UTF-16BE', Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  ])('is read in %s', (_, bytes) => {
    expect(read(fileWith(pack(bytes)))).toBe(text);
  });

  it.each([
    ['UTF-8', Buffer.from('city: Zürich', 'latin1')],
    ['UTF-16LE', Buffer.from(`\uFEFF${text}`, 'utf16le').subarray(0, -2)],
  ])('is rejected by name if it is not valid %s', (encoding, bytes) => {
    const path = fileWith(pack(bytes));
    expect(() => read(path)).toThrow(`cannot read ${path}: it is not valid ${encoding}; save it as UTF-8`);
  });
});
