/** Reads the objects that a plan starts from, out of files or from an API server. */

import { applicationName, findApplication } from '../../sim/manifests/dumps/applications.ts';
import { ClusterDump, dumpedKinds, type DumpItem } from '../../sim/manifests/dumps/cluster-dump.ts';
import { podsOfWorkload, type Workload } from '../../sim/manifests/dumps/pods.ts';
import { apiVersionOf } from '../../src/api/meta/resource.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import { isApiError } from '../../src/api/meta/status.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import { must } from '../../src/base/assert.ts';
import { listOf } from '../../src/base/text.ts';
import { createListRetrier } from '../../src/client/list-retries.ts';
import { listAllPages } from '../../src/client/reflector.ts';
import { horizontalPodAutoscalers, podMetrics } from '../../src/client/resources.ts';
import { usageError } from '../../src/host/options.ts';
import { readClusterDump } from '../scheduling/traces/dump.ts';
import { isPipe } from '../scheduling/traces/input/pipes.ts';
import { dumpCommand } from './missing-kinds.ts';
import type { PlanOptions } from './plan-types.ts';
import { selectKubeconfig } from '../../src/host/kubeconfig/select-cluster.ts';

/** @throws UserError (exit code 2) if the cluster is unreadable or has no nodes */
export async function readCluster({ dump = [], kubeconfig, context }: PlanOptions): Promise<ClusterDump> {
  const paths = [dump].flat();
  if (paths.length === 0 && (kubeconfig ?? context) === undefined)
    throw usageError(
      `no cluster specified: pass --kubeconfig, or a file with the output of ${dumpCommand()}`,
    );
  const files = paths.length === 0 ? undefined : readClusterDump(...paths);
  const isKubeconfig = paths.length === 1 && !isPipe(paths[0]!) && [...files!.kinds].join() === 'Config';
  if (files !== undefined && (kubeconfig !== undefined || (context !== undefined && !isKubeconfig)))
    throw usageError('--kubeconfig and --context cannot be combined with a dump: specify only one cluster');
  const cluster = files && !isKubeconfig ? files : await listCluster(paths[0] ?? kubeconfig, context);
  if (cluster.nodes.length > 0) return withMissingPods(cluster);
  throw usageError(
    cluster === files
      ? `${paths.join(', ')} has no nodes: expected the output of ${dumpCommand()}`
      : 'the cluster has no nodes: check the kubeconfig and its context',
  );
}

/** Without this, the nodes of a dump that has workloads but not their pods would all seem unused. */
function withMissingPods(dump: ClusterDump): ClusterDump {
  const workloads = ['Deployment', 'StatefulSet'].flatMap((kind) => dump.list<Workload>(kind));
  // A saved row has a Deployment for each ReplicaSet that its dump lacked.
  const owners = new Set(
    dump.pods.map((pod) => findApplication(pod, dump).name.replace(/^Replica\w+/, 'Deployment')),
  );
  const missing = workloads.filter((one) => one.spec.replicas !== 0 && !owners.has(applicationName(one)));
  if (missing.length === 0) return dump;
  const lack = `the dump has no pods of ${listOf(missing.map(applicationName))}`;
  // If other workloads have pods, the cluster itself lacks these, for example because of a quota.
  if ([...owners].some((name) => /^(Deployment|StatefulSet) /.test(name))) {
    dump.notices.push(`${lack}, so no room is kept for them`);
    return dump;
  }
  const objects = [
    ...dump.entries.flatMap(({ object, isDeleted }) => (isDeleted ? [] : object)),
    ...missing.flatMap(podsOfWorkload),
  ];
  const completed = new ClusterDump(objects.map((value) => ({ value, origin: 'the dump' })));
  for (const kind of dump.kinds) completed.kinds.add(kind);
  completed.notices.push(
    ...dump.notices,
    `${lack}, so they are created as pending pods: add the output of ${dumpCommand(['pods'])}`,
  );
  return completed;
}

/** Sends only list requests, and none for Secrets or ConfigMaps. */
async function listCluster(
  kubeconfig: string | undefined,
  context: string | undefined,
): Promise<ClusterDump> {
  const { connectCommand } = await import('../../src/host/api-connection.ts');
  const items: DumpItem[] = [];
  const notices: string[] = [];
  try {
    const { client, platform } = connectCommand(
      selectKubeconfig({ kubeconfig, context }),
      'drydock-bench-plan',
    );
    const retry = createListRetrier(platform);
    const dumped = Object.keys(dumpedKinds).map((kind) =>
      must(builtinResources.find((each) => each.kind === kind)),
    );
    for (const resource of [...dumped, horizontalPodAutoscalers, podMetrics]) {
      const { kind } = resource;
      // A broken metrics server is common, and must neither delay nor prevent a plan.
      const isMetrics = resource === podMetrics;
      const [origin, apiVersion] = [isMetrics ? 'podmetrics' : resource.resource, apiVersionOf(resource)];
      try {
        const source = client.resource<ApiObject>(resource);
        const list = await listAllPages({
          list: (page) => (isMetrics ? source.list(page) : retry(() => source.list(page))),
        });
        items.push({ value: { kind: `${kind}List` }, origin });
        for (const item of list.items) items.push({ value: { ...item, apiVersion, kind }, origin });
      } catch (error) {
        const isUnavailable = isMetrics || isApiError(error, 'Forbidden') || isApiError(error, 'NotFound');
        if (!isUnavailable || kind === 'Node' || kind === 'Pod') throw error;
        notices.push(`cannot list ${origin}: ${(error as Error).message}`);
      }
    }
  } catch (error) {
    throw usageError(`cannot read the cluster of ${kubeconfig ?? context}: ${(error as Error).message}`);
  }
  const dump = new ClusterDump(items);
  dump.notices.push(
    ...notices,
    ...dump.invalid.map(({ origin, message }) => `ignored ${origin}: ${message}`),
  );
  return dump;
}
