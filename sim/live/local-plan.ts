/** Describes the cluster of a scenario as the plan of a local cluster. */

import { randomBytes } from 'node:crypto';
import { copyFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { must } from '../../src/base/assert.ts';
import { disksDirectory } from '../../src/host/data-directory.ts';
import { makeDirectory } from '../../src/host/files/atomic-file.ts';
import type { Mount } from '../../src/host/namespaces/private-root.ts';
import type { IdMapping } from '../../src/host/namespaces/user-namespace.ts';
import { packageDirectory } from '../../src/host/program.ts';
import {
  planCluster,
  planDefaults,
  type ClusterPlan,
  type ServerConfig,
} from '../../src/host/supervisor/cluster-plan.ts';
import { localClusterFormat } from '../../src/migrations/local-cluster.ts';
import { changeAddress } from '../scenario/actions/change-address.ts';
import type { Scenario, ScenarioCluster } from '../scenario/scenario.ts';

export interface PlanOptions {
  readonly ids: IdMapping;
  readonly mounts: readonly Mount[];
  /** Otherwise each claim is on the disk of its node. */
  readonly sharesVolumes: boolean;
}

/** Reports whether any claim must be writable from several nodes. */
export function hasSharedClaims({ versions }: Scenario): boolean {
  return versions.some(({ object }) => /"Read(?:Write|Only)Many"/.test(JSON.stringify(object)));
}

export function planScenario(scenario: Scenario, directory: string, options: PlanOptions): ClusterPlan {
  const { servers, nodes, timing } = scenario.cluster;
  const registries = scenario.images.registries.map(({ path }) => resolve(path));
  const plan = planCluster(directory, {
    version: localClusterFormat.version,
    token: randomBytes(16).toString('hex'),
    servers,
    agents: nodes.length,
    nodes: nodes.map(({ labels, taints, capacity }, i) => ({
      number: i + 1,
      labels,
      taints,
      capacity: Object.fromEntries(Object.entries(capacity).map(([name, amount]) => [name, String(amount)])),
    })),
    definition: {
      path: resolve(scenario.file),
      failover: timing,
      server: {},
      agent: { 'private-registry': registries },
      publish: [],
      mounts: options.mounts,
      machinePorts: [],
      paths: registries,
      inputsDigest: '',
    },
    basePort: planDefaults.basePort,
    namespaces: { ids: options.ids, publish: [] },
    policy: policyOf(scenario.cluster, directory),
  });
  // Only a server that has a bind address of its own can move.
  const moves = scenario.timeline.some(({ action }) => action.name === changeAddress.name);
  const adapt = ({ volumesDirectory, ...server }: ServerConfig): ServerConfig => ({
    ...server,
    ...(options.sharesVolumes && { volumesDirectory: must(volumesDirectory) }),
    ...(moves && { bindHost: '0.0.0.0' }),
  });
  return { ...plan, servers: plan.servers.map(adapt) };
}

function policyOf({ policy, placement }: ScenarioCluster, directory: string): string | undefined {
  if (placement === undefined) return policy?.text;
  const file = join(directory, disksDirectory, 'worst-placement.js');
  makeDirectory(join(directory, disksDirectory));
  copyFileSync(join(packageDirectory, 'dist/worst-placement.mjs'), file);
  // With the highest weight, one point of the file outweighs the scores of all others.
  return `${policy?.text ?? 'kube-default'}+${file}(weight=1000000)`;
}
