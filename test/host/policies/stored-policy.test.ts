import { join } from 'node:path';

import { expect, it } from 'vitest';

import { loadOrPlan, savePlan } from '../../../src/host/supervisor/cluster-files.ts';
import { directoryWith } from './policy-directory.ts';
import { openServer } from '../../../src/host/server/open-server.ts';
import { readServerConfig } from '../../../src/host/server/server-config.ts';

it('a local cluster and its servers retain their policy until another is given', async () => {
  const directory = directoryWith({});
  const server = join(directory, 'server-1');
  const up = (policy?: string) => {
    savePlan(
      directory,
      loadOrPlan(directory, { servers: '1', agents: '1', basePort: '6443', loopbackBlock: '96', policy }),
    );
    return readServerConfig(server)?.policy;
  };
  expect([up(), up('easy'), up(), up('sjf'), up()]).toEqual([undefined, 'easy', 'easy', 'sjf', 'sjf']);

  const start = async (policy?: string) => (await openServer(server, { policy })).config.policy;
  expect([await start(), await start('drf'), await start()]).toEqual(['sjf', 'drf', 'drf']);
});
