/**
 * `npm run test:quick`: the unit tests, without a build, in under 90 s on two cores. A new test file is included
 * unless it is listed here.
 */
import { existsSync } from 'node:fs';
import { defineConfig, mergeConfig } from 'vitest/config';

import config from './vitest.config.ts';

/** Suites that start real clusters, containers or external programs. */
const integration = [
  'docs/tutorials.test.ts',
  'e2e',
  'etcd/differential',
  'host/backup/s3.test.ts',
  'hosts',
  'kubelet/runtime',
  'kubernetes',
  'monitoring',
  'package',
  'sim/live',
  'upgrade',
];

/** Files that run the build in dist/. */
const needingBuild = [
  'bench/environments/live.test.ts',
  'bench/gymnasium.test.ts',
  'cli/check.test.ts',
  'cli/cni.test.ts',
  'cli/etcd-flags.test.ts',
  'dns/dns-for-pods.test.ts',
  'etcd/client/grpc-client.test.ts',
  'etcd/storage/real-disk.test.ts',
  'kubelet/volumes/removal.test.ts',
  'mvcc/hash-kv.test.ts',
  'mvcc/lmdb-backend.test.ts',
];

/** Files that take more than about 3 s. */
const slow = [
  'api/schema/protobuf.test.ts',
  'apiserver/admission/plugins.test.ts',
  'apiserver/any-input.test.ts',
  'apiserver/any-route.test.ts',
  'apiserver/authorization/rbac.test.ts',
  'apiserver/custom-resources/custom-resources.test.ts',
  'apiserver/custom-resources/definitions.test.ts',
  'apiserver/limits/extreme-input.test.ts',
  'apiserver/registry/deletion.test.ts',
  'apiserver/registry/list.test.ts',
  'apiserver/requests/apply.test.ts',
  'apiserver/subresources/subresources.test.ts',
  'apiserver/watch/watch.test.ts',
  'bench/environments/simulated.test.ts',
  'bench/fgd.test.ts',
  'bench/replay.test.ts',
  'etcd/client/grpc-client.faults.test.ts',
  'etcd/faults.test.ts',
  'etcd/member/member.test.ts',
  'etcd/proto/tables.test.ts',
  'etcd/proto/wire.test.ts',
  'grpc/connection.test.ts',
  'host/backup/restore.test.ts',
  'host/derived-cas.test.ts',
  'host/policies/external-policy.test.ts',
  'kubelet/kubelet.test.ts',
  'kubelet/network/bridge-network.test.ts',
  'kubelet/volumes/mounted.test.ts',
  'mvcc/journal-backend.test.ts',
  'mvcc/memory-backend.test.ts',
  'mvcc/store.property.test.ts',
  'network-policy/policy-rules.test.ts',
  'platform/http2-client.test.ts',
  'platform/os-details.test.ts',
  'proxy/nftables-traffic.test.ts',
  'scheduler/jobs/policies/all-policies.test.ts',
  'scheduler/jobs/policies/backfilling.test.ts',
  'scheduler/kube.differential.test.ts',
  'scheduler/policies.compliance.test.ts',
  'sim/any-object.test.ts',
  'sim/checkers-workloads.test.ts',
  'sim/containers/containers.test.ts',
  'sim/found.test.ts',
  'sim/guests/js-guest.test.ts',
  'sim/guests',
  'sim/operations.test.ts',
  'sim/outage-causes.test.ts',
  'sim/perturbations.test.ts',
  'sim/policy.test.ts',
  'sim/scenario-errors.test.ts',
  'sim/scenarios.test.ts',
  'sim/swarm-cluster.test.ts',
  'sim/swarm.test.ts',
  'sim/workloads/attribution.test.ts',
  'skip-reporter.test.ts',
  'wal/wal.test.ts',
];

const exclude = [...integration, ...needingBuild, ...slow].map((name) => {
  const path = `test/${name}`;
  // Without this check, renaming a slow file would silently add it to the quick run.
  if (!existsSync(new URL(path, import.meta.url)))
    throw new Error(`${path} does not exist: update vitest.quick.config.ts`);
  return name.endsWith('.ts') ? path : `${path}/**`;
});

export default mergeConfig(config, defineConfig({ test: { exclude } }));
