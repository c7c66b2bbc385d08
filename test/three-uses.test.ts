/** One end-to-end test of each use of drydock. They run the built program, and need only Node.js. */
import { afterAll, describe, expect, it } from 'vitest';

import { LiveCluster } from './e2e/live-cluster.ts';

describe('drydock', () => {
  const cluster = new LiveCluster({ basePort: 17_940, loopbackBlock: 223 });
  afterAll(() => cluster.close());

  async function run(command: string): Promise<string> {
    const { code, stdout, stderr } = await cluster.run(...command.split(' '));
    expect(code, stderr).toBe(0);
    return stdout;
  }

  it('runs a failure scenario', async () => {
    expect(JSON.parse(await run('sim leader-crash --json'))).toMatchObject({
      verdict: 'passed',
      violations: [],
      faults: { crash: 1 },
    });
  });

  it("replays a trace with a built-in policy and a user's policy", async () => {
    await run('policy new mine');
    const flags = '--trace synthetic,nodes=10,jobs=200 --policies kube-default,./mine.ts --jobs 1 --json';
    const [builtIn, mine] = JSON.parse(await run(`bench replay ${flags}`));
    expect([builtIn.policy, mine.policy]).toEqual(['kube-default', 'mine']);
    expect(mine.decisions).toBeGreaterThanOrEqual(200);
    expect(mine.decisionHash).not.toBe(builtIn.decisionHash);
  });

  it(
    'runs pods on a cluster of three servers, and leaves no process behind',
    { timeout: 300_000 },
    async () => {
      const { processes, pods } = await cluster.start();
      expect(processes.filter(({ name }) => name.startsWith('server-'))).toHaveLength(3);
      expect(pods).toHaveLength(3);
      expect(await cluster.interrupt()).toBe(0);
      expect(cluster.remainingProcesses()).toEqual([]);
    },
  );
});
