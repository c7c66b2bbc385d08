import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { bench, workspace } from '../bench-command.ts';
import { budget, fileOf, node, nodes, pods, workload, zone } from './clusters.ts';

const cluster = [nodes('a1', 'b1'), pods('web', 1, ['a1', 'b1'])];

describe('the steps of a plan', () => {
  it('name the zones of new nodes', async () => {
    expect(await bench('plan', fileOf(...cluster), '--shape=2x8c32g')).toContain(
      '1) Add new-8c32g-1 (zone a) and new-8c32g-2 (zone b).',
    );
  });

  it.each([
    ['it changes nothing', () => []],
    ['default/web-0 cannot move', () => ['--drain=a1']],
    ['it adds applications', () => [`--add=${fileOf(workload('Deployment', 'api', 1, 1))}`]],
  ])('get no script if %s', async (reason, flags) => {
    const script = workspace().path('steps.sh');
    const dump = fileOf(...cluster, budget('web', { minAvailable: 2 }));
    await expect(bench('plan', dump, `--script=${script}`, ...flags())).rejects.toThrow(reason);
    expect(existsSync(script)).toBe(false);
  });

  it('get no script that removes a node which may store replicas, until a vouch', async () => {
    const script = workspace().path('steps.sh');
    const spec = {
      claimRef: { name: 'data' },
      csi: { driver: 'replicas.example.com', volumeHandle: 'disk' },
    };
    const dump = fileOf(...cluster, { kind: 'PersistentVolume', metadata: { name: 'disk' }, spec });
    const write = (...flags) => bench('plan', dump, '--drain=a1', `--script=${script}`, ...flags);
    await expect(write()).rejects.toThrow('--vouch spec.csi.driver=replicas.example.com');
    expect(existsSync(script)).toBe(false);
    await write('--vouch=spec.csi.driver=replicas.example.com');
    expect(existsSync(script)).toBe(true);
  });

  it.each(['--drain=a*', '--shape=1x8c32g'])('keep names as text in the script of %s', async (flag) => {
    const { path } = workspace({ kubectl: '#!/bin/sh\n' });
    chmodSync(path('kubectl'), 0o755);
    const name = "a'$(touch made)`touch made`\ntouch made";
    const dump = fileOf(node(name, { labels: { [zone]: `${name}z` } }), node('b1'), pods(name, 1, [name]));
    await bench('plan', dump, flag, `--script=${path('steps.sh')}`);
    const env = { PATH: `${path('.')}:${process.env.PATH}` };
    const { status, stderr } = spawnSync('bash', ['steps.sh'], { cwd: path('.'), env, encoding: 'utf8' });
    expect([status, existsSync(path('made'))]).toEqual([1, false]);
    expect(stderr).toContain(name.replace('\n', '?'));
  });
});
