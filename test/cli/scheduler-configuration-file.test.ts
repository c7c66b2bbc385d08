import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { FlagSet, type ExplicitFlags } from '../../src/cli/flags/flag-set.ts';
import {
  readConfigurationOrPolicy,
  readSchedulerConfiguration,
} from '../../src/cli/flags/scheduler-configuration-file.ts';
import { flagGroups, type FlagName } from '../../src/cli/flags/scheduler-flag-table.ts';
import type { SchedulerConfiguration } from '../../src/scheduler/config/configuration.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-scheduler-'));
afterAll(() => rmSync(directory, { recursive: true }));

function read(yaml: string, flags: Partial<Record<FlagName, string>> = {}): Promise<SchedulerConfiguration> {
  const config = join(directory, 'config.yaml');
  writeFileSync(config, yaml);
  const explicit = new Map(Object.entries({ config, ...flags })) as ExplicitFlags<FlagName>;
  return readSchedulerConfiguration(
    new FlagSet<FlagName>(flagGroups).values(explicit, () => {}),
    explicit,
  );
}

const type = 'apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n';

describe("a scheduler's configuration file", () => {
  it('names the file and the field in errors', async () => {
    await expect(read(`${type}podMaxBackoffSeconds: soon`)).rejects.toThrow(
      'config.yaml: podMaxBackoffSeconds: not in valid range',
    );
    await expect(read('a: [')).rejects.toThrow('config.yaml is not valid YAML');
    await expect(read(type, { policy: 'fgd' })).rejects.toThrow('set `policy` in a profile');
  });

  it('is overridden by flags, and inlines TLS files from relative paths', async () => {
    writeFileSync(join(directory, 'ca.crt'), 'the authority');
    const extender = 'extenders: [{urlPrefix: "https://a", tlsConfig: {caFile: ca.crt}}]';
    const { extenders, leaderElection, kubeconfig } = await read(`${type}${extender}`, {
      'leader-elect': 'false',
      'leader-elect-lease-duration': '30s',
      kubeconfig: 'mine',
    });
    expect(extenders[0]?.tlsConfig?.caData).toBe('the authority');
    expect(kubeconfig).toBe('mine');
    expect(leaderElection).toMatchObject({
      isEnabled: false,
      name: 'kube-scheduler',
      timing: { leaseDurationMillis: 30_000, renewDeadlineMillis: 10_000 },
    });
  });
});

describe("a scheduler's --policy", () => {
  it('is created for each term if it may keep state, and brings the backoff of a configuration file', async () => {
    const path = join(directory, 'slow.yaml');
    writeFileSync(path, `${type}podMaxBackoffSeconds: 30`);
    const { policy, backoff } = await readConfigurationOrPolicy(undefined, `fcfs+${path}`);
    expect([policy?.create().queue?.blocking, backoff.maxMillis]).toEqual([true, 30_000]);
  });

  it('samples and breaks ties as kube-scheduler does if it names a placement policy, as recordings expect', async () => {
    const { profiles, policy } = await readConfigurationOrPolicy(undefined, 'best-fit');
    expect(policy).toBeUndefined();
    expect(profiles.get('default-scheduler')).toMatchObject({ tieBreak: 'kube', sampling: 'adaptive' });
  });
});
