/** Starts, verifies and stops the cluster of `drydock up`. */

import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';

import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Platform } from '../../platform/platform.ts';
import { chooseApiServicePort, waitForApiService } from './api-service.ts';
import { Children } from './children.ts';
import {
  savePlan,
  loadOrPlan,
  prepareCertificates,
  readSavedPlan,
  type PlanOptions,
} from './cluster-files.ts';
import { loopbackBlocksPerCluster, type ClusterPlan } from './cluster-plan.ts';
import { DirectoryInUseError, withDirectoryLocked } from '../../platform/locked-directory.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { Deadline } from './deadline.ts';
import { kubeconfig } from '../files/kubeconfig.ts';
import { openNodeRuntime } from '../runtime/node-runtime.ts';
import { checkPortsFree, reserveLoopbackBlocks } from '../ports.ts';
import { removeMemoryDirectories } from '../agent/memory-directory.ts';
import { stopPods } from '../runtime/node-cleanup.ts';
import { applyExample } from './example.ts';
import { reportPortConflicts } from './port-conflicts.ts';
import { applyAll, isReady, readManifest, waitForNodes, waitForPods, waitForServices } from './verify.ts';

/** The termination grace period of pods when the cluster stops. */
const podGraceMillis = 2000;

/** Displays the steps of the startup. */
interface Progress {
  readonly elapsedMillis: number;
  run<T>(title: string, work: (detail: (text: string) => void) => Promise<T>): Promise<T>;
  line(text: string): void;
}

interface LocalClusterOptions extends PlanOptions {
  /** An absolute path. */
  readonly dataDirectory: string;
  /** The path of the manifest that is applied to verify the cluster. */
  readonly manifest: string;
  /** Whether `manifest` is the default one, which is applied only once. */
  readonly isExample: boolean;
  readonly timeoutMillis: number;
  readonly steps: Progress;
}

/** The state that the startup steps share. */
interface StartupContext {
  readonly steps: Progress;
  readonly dataDirectory: string;
  readonly plan: ClusterPlan;
  readonly children: Children;
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly deadline: Deadline;
}

/** A running cluster whose pods and Services have been verified. */
export interface LocalCluster extends Omit<StartupContext, 'steps' | 'deadline'> {
  readonly kubeconfigPath: string;
  /** The time until all nodes were Ready. */
  readonly readyMillis: number;
  /** The pods of the manifest. */
  readonly pods: readonly Pod[];
  /** False if the user has removed the pods of the default manifest. */
  readonly hasVerifiedPods: boolean;
  /** Whether the pods of the default manifest run. */
  readonly runsExample: boolean;
}

/** Starts a cluster, calls `use`, and then stops every process and pod, also after a failure. @throws UserError */
export async function withLocalCluster(
  options: LocalClusterOptions,
  signal: AbortSignal,
  use: (cluster: LocalCluster) => Promise<void>,
): Promise<void> {
  const { dataDirectory, timeoutMillis, steps } = options;
  const objects = readManifest(resolve(options.manifest));
  const plan = loadOrPlan(dataDirectory, options);
  // An existing cluster's ports and addresses are fixed, so changing them requires another directory.
  const remedySuffix = readSavedPlan(dataDirectory) === undefined ? '' : ' and another --data-dir';
  await checkPortsFree(
    [
      ...plan.servers.flatMap(({ apiListen, members }, i) => [apiListen, members[i]!.peerAddress]),
      ...plan.agents.map(({ kubeletListen }) => kubeletListen),
    ],
    `choose other ports with --base-port${remedySuffix}`,
  );
  const releaseBlocks = await reserveLoopbackBlocks(
    plan.loopbackBlock,
    loopbackBlocksPerCluster,
    `choose others with --loopback-block${remedySuffix}`,
  );
  savePlan(dataDirectory, plan);
  const children = new Children(join(dataDirectory, 'logs'));
  const stopReports = new AbortController();
  try {
    const admin = await steps.run('certificates', () => prepareCertificates(dataDirectory, plan));
    const platform = createOsPlatform({ hostname: 'drydock-up', tls: admin });
    const client = createApiClient(platform, {
      servers: plan.servers.map((server) => server.apiListen),
      tls: 'mutual',
      userAgent: 'drydock-up',
      requestTimeoutMillis: 2000,
    });
    const deadline = new Deadline(timeoutMillis, children, signal);
    const context: StartupContext = { steps, dataDirectory, plan, children, platform, client, deadline };
    await startServers(context);
    await startAgents(context);
    const readyMillis = steps.elapsedMillis;
    void reportPortConflicts(context, stopReports.signal, (line) => steps.line(line));
    const applied = await applyManifest(context, options, objects);
    const hasVerifiedPods = applied.length > 0;
    const pods = hasVerifiedPods
      ? await verifyManifest(context, applied)
      : await waitForPods(client, [], deadline, () => {});
    await steps.run('the API responds through its Service', (detail) =>
      waitForApiService(platform, client, plan, deadline, detail),
    );
    const runsExample = options.isExample && hasVerifiedPods;
    const kubeconfigPath = join(dataDirectory, 'kubeconfig');
    writeFileAtomically(kubeconfigPath, kubeconfig(plan.servers, admin));
    await use({ ...context, kubeconfigPath, readyMillis, pods, hasVerifiedPods, runsExample });
  } finally {
    stopReports.abort();
    await steps.run('stop every process', async () => {
      await children.stopAll();
      const started = plan.agents.filter(({ nodeName }) =>
        children.all.some(({ name }) => name === nodeName),
      );
      await stopAgentPods(started, dataDirectory);
      releaseBlocks();
    });
  }
}

async function startServers(context: StartupContext): Promise<void> {
  const { steps, dataDirectory, plan, children, platform, deadline } = context;
  await steps.run(`${plan.servers.length} servers elect a leader and serve the API`, async (detail) => {
    for (const { name } of plan.servers) {
      children.start(name, ['server', '--data-dir', join(dataDirectory, name)]);
    }
    // One server at a time, because each poll competes with the starting servers for CPU.
    for (const [index, { name, apiListen }] of plan.servers.entries()) {
      detail(`${index} of ${plan.servers.length} ready`);
      // A server creates this file when it first listens.
      const pidFile = join(dataDirectory, name, 'pid');
      await deadline.until(
        'the API servers to be ready',
        detail,
        () => existsSync(pidFile) && isReady(platform, apiListen),
      );
    }
    detail(`${plan.servers.length} of ${plan.servers.length} ready`);
  });
}

async function startAgents(context: StartupContext): Promise<void> {
  const { steps, dataDirectory, plan, children, platform, client, deadline } = context;
  await steps.run(`${plan.agents.length} nodes register and become Ready`, async (detail) => {
    await deadline.until('the Service kubernetes', detail, async () => {
      await chooseApiServicePort(client, plan);
      return true;
    });
    for (const { nodeName } of plan.agents) {
      children.start(nodeName, ['agent', '--data-dir', join(dataDirectory, nodeName)]);
    }
    await waitForNodes(platform, client, plan, deadline, detail);
  });
}

type Manifest = readonly NewObject<ApiObject>[];

/** Returns the objects to verify. */
async function applyManifest(
  { steps, client, deadline }: StartupContext,
  { manifest, isExample }: LocalClusterOptions,
  objects: Manifest,
): Promise<Manifest> {
  let applied = objects;
  await steps.run(`apply ${basename(manifest)}`, async (detail) => {
    await deadline.until('the manifest to be accepted', detail, async () => {
      if (isExample) applied = await applyExample(client, objects);
      else await applyAll(client, objects);
      return true;
    });
    if (applied.length === 0) detail('skipped, because hello was deleted or scaled to 0');
  });
  return applied;
}

async function verifyManifest(context: StartupContext, objects: Manifest): Promise<readonly Pod[]> {
  const { steps, plan, platform, client, deadline } = context;
  const pods = await steps.run('pods run', (detail) => waitForPods(client, objects, deadline, detail));
  await steps.run('Services respond through every agent', (detail) =>
    waitForServices(platform, client, objects, plan, deadline, detail),
  );
  return pods;
}

/**
 * Stops the pods of the given agents, because pods outlive their agent. If the user has restarted an agent by
 * hand, it holds the directory lock and its pods are left running.
 */
async function stopAgentPods(agents: ClusterPlan['agents'], dataDirectory: string): Promise<void> {
  await Promise.all(
    agents.map(async ({ nodeName, podCidr }) => {
      const directory = join(dataDirectory, nodeName);
      const platform = createOsPlatform({ hostname: nodeName, logger: new ConsoleLogger({ level: 'warn' }) });
      try {
        await withDirectoryLocked(platform, directory, async () => {
          const { runtime } = await openNodeRuntime(platform, {
            directory,
            podCidr,
            choice: 'auto',
            onlyStops: true,
          });
          const containers = await runtime.listContainers();
          await Promise.all(containers.map(({ id }) => runtime.stopContainer(id, podGraceMillis)));
          await stopPods(runtime);
          await removeMemoryDirectories(platform, directory);
        });
      } catch (error) {
        if (!(error instanceof DirectoryInUseError)) throw error;
      }
    }),
  );
}
