import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { programComponents, sbomFile, writeSbom } from '../../src/tools/build/sbom.js';

it('derives the serial number of the bill from its content', () => {
  const root = mkdtempSync(join(tmpdir(), 'drydock-sbom-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'dist'));
  writeFileSync(join(root, 'package.json'), JSON.stringify({ name: 'drydock', version: '1.0.0' }));
  const [first, again, other] = ['1.4.0', '1.4.0', '1.4.1'].map((runc) => {
    writeSbom(root, programComponents({ node: '24.0.0', runc }));
    return JSON.parse(readFileSync(join(root, sbomFile), 'utf8')).serialNumber;
  });
  expect(first).toMatch(/^urn:uuid:[\da-f]{8}-[\da-f]{4}-5[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  expect(again).toBe(first);
  expect(other).not.toBe(first);
});
