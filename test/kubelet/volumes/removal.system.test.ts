import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';

import { describe, expect, it, onTestFinished } from 'vitest';

import { requires } from '../../requirements.ts';
import { osWorld } from '../worlds.ts';

const built = (path) => JSON.stringify(new URL(`../../../dist/src/${path}`, import.meta.url).href);

/** Mounts `data` into a volume, as a container does through Bidirectional propagation, then removes the pod. */
const program = `
import { execFileSync } from 'node:child_process';
import { removePodDirectory } from ${built('kubelet/volumes/removal.js')};
import { createOsPlatform } from ${built('platform/os/os-platform.js')};
const [directory, unmount] = process.argv.slice(1);
execFileSync('mount', ['--bind', directory + '/data', directory + '/pod/volume/a mount']);
const platform = createOsPlatform({ hostname: 'local', logger: { warn: (text) => console.log(text) } });
const failing = { spawn: async () => ({ exited: Promise.resolve({ exitCode: 32 }) }) };
await removePodDirectory(unmount === 'works' ? platform : { ...platform, processes: failing }, directory + '/pod');
`;

describe('removing a pod directory that contains a mount (needs root)', requires('namespaces'), () => {
  it.each([
    ['works', false, ''],
    ['fails', true, 'pod directory not removed because it contains a mount\n'],
  ])('keeps the data on the mount if umount %s', async (unmount, stays, log) => {
    const { directory, close } = await osWorld();
    onTestFinished(close);
    for (const path of ['pod/volume/a mount', 'data']) mkdirSync(`${directory}/${path}`, { recursive: true });
    writeFileSync(`${directory}/data/file`, '');
    const node = [process.execPath, '--input-type=module', '-e', program, directory, unmount];
    expect(execFileSync('unshare', ['--mount', ...node], { encoding: 'utf8' })).toBe(log);
    expect(existsSync(`${directory}/data/file`)).toBe(true);
    expect(existsSync(`${directory}/pod`)).toBe(stays);
  });
});
