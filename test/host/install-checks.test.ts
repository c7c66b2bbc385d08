/** The install script's reactions to `drydock install-check`, with fakes of the program and of systemd. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const source = readFileSync(join(import.meta.dirname, '../../src/tools/release/install.sh'), 'utf8');
const fakes = `
target=$PWD/lib/drydock link=$PWD/bin/drydock units=$PWD version=0.5.0
id() { echo 0; }
has_systemd() { :; }
sync_disk() { :; }
stage() { mkdir -p "$staged/bin" && cp program "$staged/bin/drydock"; }
systemctl() { if [ "$1" = is-active ]; then echo active; else echo "$@" && exit; fi; }
`;

it.each([
  ['quorum', 0, ['--require-quorum'], true, /^$/],
  ['quorum', 3, [], false, /cause\nNothing was changed.*--force/],
  ['quorum', 1, [], false, /failed to check the quorum: cause\nNothing was changed/],
  ['quorum', 2, [], false, /failed to check the quorum/],
  ['quorum', 3, ['--require-quorum'], false, /cause\nNothing was changed/],
  ['quorum', 3, ['--force'], true, /continuing because of --force: cause/],
  ['settings', 1, ['--force'], false, /cannot install 0.5.0: cause/],
  ['directories', 1, [], false, /cannot install 0.5.0: cause/],
  ['releases', 1, ['--force'], false, /cannot install 0.5.0: cause/],
  ['directories', 2, [], true, /^$/],
])('handles a check of the %s that exits with %i, given %j', (check, code, flags, stops, message) => {
  const cwd = mkdtempSync(join(tmpdir(), 'drydock-install-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const program = `#!/bin/sh\n[ "$2" != ${check} ] || { echo cause; exit ${code}; }`;
  writeFileSync(join(cwd, 'program'), program, { mode: 0o755 });
  writeFileSync(join(cwd, 'drydock-server.service'), '');
  writeFileSync(join(cwd, 'install.sh'), source.replace(/^main "/m, `${fakes}$&`));
  expect(spawnSync('sh', ['install.sh', '--archive=x', ...flags], { cwd, encoding: 'utf8' })).toMatchObject({
    status: stops ? 0 : 1,
    stdout: stops ? 'stop drydock-server\n' : '',
    stderr: expect.stringMatching(message),
  });
  expect(readdirSync(join(cwd, 'lib'))).toEqual([]);
});
