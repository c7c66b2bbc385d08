/** Starts, verifies and stops a local cluster. The process that does this is the cluster's supervisor. */

import { existsSync, readdirSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';

import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { withDirectoryLocked } from '../../platform/locked-directory.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Platform } from '../../platform/platform.ts';
import { makeDirectory, writeFileAtomically } from '../files/atomic-file.ts';
import { kubeconfig } from '../files/kubeconfig.ts';
import { joinImageStore } from '../images/join-store.ts';
import { Children } from './children.ts';
import { choosePlan, reservePorts, type ClusterFlags } from './choose-plan.ts';
import type { ClusterHosts, ClusterParts } from './cluster-hosts.ts';
import { apiAddressesOf, nodesOf, type ClusterPlan } from './cluster-plan.ts';
import { serveControl } from './control.ts';
import { Deadline } from './deadline.ts';
import { applyExample } from './example.ts';
import { HostControl, type Remarks } from './host-control.ts';
import { Leftovers } from './leftovers.ts';
import { applyAll, isReady, readManifest } from './verify.ts';
import { waitForApiService, waitForNodes, waitForPods, waitForServices } from './verify.ts';
import { deleteRemovedNodes, updatePlannedNodes } from './planned-nodes.ts';
import { savePlan } from './cluster-files.ts';
import { prepareCertificates } from './cluster-certificates.ts';
import { keepPassedProbe, lendPassedProbe } from '../runtime/passed-probes.ts';

/** Displays the steps of the startup. */
interface Progress {
  readonly elapsedMillis: number;
  run<T>(title: string, work: (detail: (text: string) => void) => Promise<T>): Promise<T>;
  line(text: string): void;
}

interface LocalClusterOptions extends ClusterFlags {
  /** An absolute path. */
  readonly dataDirectory: string;
  /** The path of the manifest that is applied to verify the cluster, if there is one. */
  readonly manifest: string | undefined;
  /** Whether `manifest` is the default one, which is applied only once. */
  readonly isExample: boolean;
  readonly timeoutMillis: number;
  readonly steps: Progress;
  /** Called before the hosts start, with what the machine lacks. */
  readonly showRemarks: (remarks: Remarks) => void;
}

/** The state that the startup steps share. */
interface StartupContext {
  readonly steps: Progress;
  readonly dataDirectory: string;
  readonly plan: ClusterPlan;
  readonly hosts: ClusterHosts;
  readonly control: HostControl;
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

type Manifest = readonly NewObject<ApiObject>[];
type Use = (cluster: LocalCluster) => Promise<void>;

/** Starts a cluster, calls `use`, and then stops every process and pod, also after a failure. @throws UserError */
export async function withLocalCluster(
  options: LocalClusterOptions,
  signal: AbortSignal,
  use: Use,
): Promise<void> {
  const { dataDirectory, manifest } = options;
  const objects = manifest === undefined ? [] : readManifest(resolve(manifest));
  const { plan, ...remarks } = await choosePlan(dataDirectory, options);
  const releasePorts = await reservePorts(dataDirectory, plan);
  try {
    makeDirectory(dataDirectory);
    await withDirectoryLocked(createOsPlatform({ hostname: 'drydock-up' }), dataDirectory, async () => {
      const leftovers = new Leftovers(dataDirectory);
      await leftovers.remove();
      savePlan(dataDirectory, plan);
      const notices = [...remarks.notices, ...(await shareImages(dataDirectory, plan))];
      try {
        await supervise({ ...options, ...remarks, notices, plan, objects, leftovers }, signal, use);
      } finally {
        await leftovers.remove();
      }
    });
  } finally {
    releasePorts();
  }
}

/** Returns notices. */
function shareImages(dataDirectory: string, { settings, agents }: ClusterPlan): Promise<readonly string[]> {
  const stopPods = async (): Promise<void> => {
    // Pods in namespaces have died with their hosts.
    if (settings.namespaces !== undefined) return;
    const { stopAgentPods } = await import('./loopback-hosts.ts');
    await Promise.all(agents.map((agent) => stopAgentPods(dataDirectory, agent, 0)));
  };
  return joinImageStore({ dataDirectory, ids: settings.namespaces?.ids, stopPods });
}

interface Prepared extends LocalClusterOptions, Remarks {
  readonly plan: ClusterPlan;
  readonly objects: Manifest;
  readonly leftovers: Leftovers;
}

async function supervise(prepared: Prepared, signal: AbortSignal, use: Use): Promise<void> {
  const { dataDirectory, plan, steps, leftovers } = prepared;
  const children = new Children(join(dataDirectory, 'logs'));
  const parts = { dataDirectory, plan, children, leftovers };
  // Other processes set up the network meanwhile.
  const [opened, certificates] = await Promise.allSettled([
    openHosts(parts),
    steps.run('certificates', () => prepareCertificates(dataDirectory, plan)),
  ]);
  if (opened.status === 'rejected') throw opened.reason;
  const hosts = opened.value;
  const remarks = { missing: [...prepared.missing, ...hosts.missing], notices: prepared.notices };
  const control = new HostControl(hosts, parts, remarks);
  const stopTasks = new AbortController();
  let stopControl: (() => void) | undefined;
  try {
    prepared.showRemarks(remarks);
    stopControl = await serveControl(dataDirectory, (request) => control.handle(request));
    if (certificates.status === 'rejected') throw certificates.reason;
    const admin = certificates.value;
    // The retries of its watches are expected, because users stop servers on purpose.
    const logger = new ConsoleLogger({ level: 'error' });
    const platform = createOsPlatform({ hostname: 'drydock-up', tls: admin, logger });
    const { front, servers } = apiAddressesOf(plan.settings);
    const client = createApiClient(platform, {
      servers: servers.map((server) => server.apiListen),
      tls: 'mutual',
      userAgent: 'drydock-up',
      requestTimeoutMillis: 2000,
    });
    const deadline = new Deadline(prepared.timeoutMillis, children, signal);
    const context: StartupContext = {
      steps,
      dataDirectory,
      plan,
      hosts,
      control,
      platform,
      client,
      deadline,
    };
    await startServers(context);
    await startAgents(context);
    const readyMillis = steps.elapsedMillis;
    void hosts.run({ platform, client, print: (line) => steps.line(line) }, stopTasks.signal);
    const verified = await verify(context, prepared);
    const kubeconfigPath = join(dataDirectory, 'kubeconfig');
    writeFileAtomically(
      kubeconfigPath,
      kubeconfig(servers, admin, plan.settings.namespaces && front, dataDirectory),
    );
    control.markRunning();
    await use({ ...context, ...verified, kubeconfigPath, readyMillis });
  } finally {
    stopTasks.abort();
    await steps
      .run('stop every process', () => control.stopAll().finally(() => hosts.close()))
      .finally(stopControl);
  }
}

async function openHosts(parts: ClusterParts): Promise<ClusterHosts> {
  return parts.plan.settings.namespaces === undefined
    ? new (await import('./loopback-hosts.ts')).LoopbackHosts(parts)
    : await (await import('./namespace-hosts.ts')).NamespaceHosts.open(parts);
}

/** The agents start too, and load their code and run their probes until the servers are ready. */
async function startServers(context: StartupContext): Promise<void> {
  const { steps, dataDirectory, plan, control, platform, deadline } = context;
  const { servers } = apiAddressesOf(plan.settings);
  await steps.run(`${servers.length} servers elect a leader and serve the API`, async (detail) => {
    for (const { nodeName } of plan.agents) lendPassedProbe(join(dataDirectory, nodeName));
    await control.startAll();
    // One server at a time, because each poll competes with the starting servers for CPU.
    for (const [index, { name, apiListen }] of servers.entries()) {
      detail(`${index} of ${servers.length} ready`);
      // A server creates this file when it first listens.
      const pidFile = join(dataDirectory, name, 'pid');
      await deadline.until(
        'the API servers to be ready',
        detail,
        () => existsSync(pidFile) && isReady(platform, apiListen),
      );
    }
    detail(`${servers.length} of ${servers.length} ready`);
  });
}

async function startAgents(context: StartupContext): Promise<void> {
  const { steps, plan, hosts, control, platform, client, deadline } = context;
  await steps.run(`${plan.agents.length} nodes register and become Ready`, async (detail) => {
    await deadline.until('the Service kubernetes', detail, async () => {
      await hosts.prepareAgents(client);
      return true;
    });
    control.releaseAgents();
    await waitForNodes(platform, client, hosts, deadline, detail);
    keepPassedProbe(join(context.dataDirectory, plan.agents[0]!.nodeName));
    await deadline.until('the nodes to match the plan', detail, async () => {
      await updatePlannedNodes(client, nodesOf(plan.settings));
      const notices = await deleteRemovedNodes(client, removedAgentsOf(context));
      control.addNotices(notices);
      for (const notice of notices) steps.line(notice);
      return true;
    });
  });
}

/** A removed agent keeps its directories, so that it has its data when it returns to the plan. */
function removedAgentsOf({ dataDirectory, plan }: StartupContext): readonly string[] {
  return readdirSync(dataDirectory).filter(
    (name) => /^agent-\d+$/.test(name) && !plan.agents.some(({ nodeName }) => nodeName === name),
  );
}

async function verify(
  context: StartupContext,
  { manifest, isExample, objects }: Prepared,
): Promise<Pick<LocalCluster, 'pods' | 'hasVerifiedPods' | 'runsExample'>> {
  const { steps, hosts, platform, client, deadline } = context;
  const applied =
    manifest === undefined ? [] : await applyManifest(context, { manifest, isExample }, objects);
  const hasVerifiedPods = applied.length > 0;
  const pods = hasVerifiedPods
    ? await verifyManifest(context, applied)
    : await waitForPods(client, [], deadline, () => {});
  await steps.run('the API responds through its Service', (detail) =>
    waitForApiService(platform, client, hosts, deadline, detail),
  );
  return { pods, hasVerifiedPods, runsExample: isExample && hasVerifiedPods };
}

/** Returns the objects to verify. */
async function applyManifest(
  { steps, client, deadline }: StartupContext,
  { manifest, isExample }: { readonly manifest: string; readonly isExample: boolean },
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
  const { steps, hosts, platform, client, deadline } = context;
  const pods = await steps.run('pods run', (detail) => waitForPods(client, objects, deadline, detail));
  await steps.run('Services respond through every agent', (detail) =>
    waitForServices(platform, client, objects, hosts, deadline, detail),
  );
  return pods;
}
