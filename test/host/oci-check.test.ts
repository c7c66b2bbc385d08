import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { checkOciRuntime } from '../../src/host/runtime/oci-check.ts';
import { findOciPrograms } from '../../src/kubelet/runtime/oci/oci-program.ts';
import { findEscapes } from '../../src/kubelet/runtime/oci/oci-versions.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';

const mild = ['CVE-2026-41579'];
const all = ['CVE-2025-31133', 'CVE-2025-52565', 'CVE-2025-52881', ...mild];

it.each([
  ['unknown', all],
  ['1.0.0~rc93+ds1', all],
  ['1.1.15+ds1', all],
  ['1.2.7', all],
  ['1.2.8', mild],
  ['1.3.2', all],
  ['1.3.3-0ubuntu1~24.04.2', mild],
  ['1.3.6', []],
  ['1.3.10', []],
  ['1.4.0-rc.2', all],
  ['1.4.1', mild],
  ['1.4.3', []],
  ['1.5.0-rc.2', mild],
  ['1.5.0', []],
  ['1.10.0', []],
])('lists the escapes of runc %s', (version, ids) => {
  expect(findEscapes('runc', version).map(({ id }) => id)).toEqual(ids);
});

it.each([
  ['runc 1.1.5+ds1', 'lacking'],
  ['runc 1.4.3 (/opt/my tools/runc)', 'good'],
  ['crun 1.8.1 (/usr/bin/crun)', 'lacking'],
  ['crun 1.28 (/usr/bin/crun)', 'good'],
])('rates %s as %s', (program, verdict) => {
  expect(checkOciRuntime(`containers run through ${program} and have their own files`)).toMatchObject({
    verdict,
    found: expect.stringContaining(`${program} has`),
  });
});

it.each([
  ['1.1.5+ds1', '1.4.1', ['bundled', 'host']],
  ['1.5.0-rc.1', '1.4.3', ['bundled', 'host']],
  ['1.10.0', '1.4.1', ['host', 'bundled']],
  ['1.4.1+ds1', '1.4.1', ['host', 'bundled']],
])("orders the host's runc %s and the bundled %s", async (host, bundled, order) => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-runc-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const pathOf = (name) => join(directory, name, 'runc');
  for (const [name, version] of Object.entries({ host, bundled })) {
    mkdirSync(join(directory, name));
    writeFileSync(pathOf(name), `#!/bin/sh\necho runc version ${version}\n`, { mode: 0o755 });
  }
  const platform = createOsPlatform({ hostname: 'test' });
  const found = await findOciPrograms(
    platform,
    `${directory}/host:${process.env['PATH']}`,
    pathOf('bundled'),
  );
  expect(found.slice(0, 2).map(({ path }) => path)).toEqual(order.map(pathOf));
});
