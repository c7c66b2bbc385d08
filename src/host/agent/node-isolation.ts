/**
 * Keeps a node from starting with less isolation than its operator has accepted.
 *
 * Invariant: a node runs below the level `oci`, without a feature of that level, or without nftables only if a
 * flag names that mode, or if its last start had it too. The nodes of a local cluster take what the machine
 * has, because their supervisor lists what is missing.
 */

import { mkdtempSync } from 'node:fs';

import { UserError } from '../../base/user-error.ts';
import { chooseProxyMode } from '../../cluster/agent/proxy-mode.ts';
import type { ClusterNetwork } from '../../cluster/cluster-network.ts';
import type { IsolationChoice } from '../../kubelet/runtime/isolation/choose-isolation.ts';
import { isolationLevels, type IsolationLevel } from '../../kubelet/runtime/isolation/isolation.ts';
import { findOciPrograms, isAddOnRuntime } from '../../kubelet/runtime/oci/oci-program.ts';
import { ProcessError } from '../../platform/errors.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Platform } from '../../platform/platform.ts';
import { machineName } from '../machine-address.ts';
import { findContainerdSocket, type RuntimeChoice } from '../runtime/agent-runtime.ts';
import { bundledRuntime, chooseNodeIsolation, hostToolPath } from '../runtime/node-runtime.ts';
import type { RuntimeName } from '../runtime/runtime-name.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { temporaryPrefix } from '../temporary-directory.ts';
import { confinementFeatures, fullIsolation, type IsolationRecord } from './isolation-record.ts';
import type { NodeNetworkOptions } from './node-network-check.ts';
import { podNetworkOfUser, readAgentConfig } from './open-agent.ts';

const featureNames = {
  limits: 'CPU and memory limits',
  appArmor: 'AppArmor',
  patchedRuntime: 'its safest OCI runtime',
} as const;

/** Returns the least isolation with which an agent may start if no flag names a mode. */
export function acceptedIsolation(config: AgentConfig | undefined): IsolationRecord {
  if (config?.registration !== 'planned') return config?.isolation ?? fullIsolation;
  return {
    runtime: 'process',
    lacks: confinementFeatures,
    proxy: config.podNetwork === 'loopback' ? 'userspace' : 'userspace-bridge',
  };
}

/** Under `auto`, a node that has run pods in containerd waits for it, because those pods may still be running. */
export function runtimeOf(named: RuntimeName | undefined, accepted: IsolationRecord): RuntimeName {
  return named === 'auto' && accepted.runtime === 'containerd' ? 'containerd' : (named ?? 'embedded');
}

/** Returns what the embedded runtime provides. @throws UserError if that is less than `runtime` and `accepted` allow */
export function requireIsolation(
  { isolation: { level }, rejections, problems }: IsolationChoice,
  runtime: RuntimeName,
  accepted: IsolationRecord,
): Omit<IsolationRecord, 'proxy'> {
  const lacks = confinementFeatures.filter((each) => level === 'process' || problems[each] !== undefined);
  if (isLevel(runtime)) return { runtime: level, lacks };
  const weakest = weakestLevelOf(accepted);
  const strength = isolationLevels.indexOf(weakest) - isolationLevels.indexOf(level);
  if (strength < 0) throw levelRefusal(weakest, rejections[isolationLevels.indexOf(weakest)] ?? '', level);
  const lost = strength > 0 ? undefined : lacks.find((each) => !accepted.lacks.includes(each));
  if (lost === undefined) return { runtime: level, lacks };
  throw new UserError(
    `this node cannot confine containers with ${featureNames[lost]} (${problems[lost]}): correct that, or pass --runtime ${level} to run them without it`,
  );
}

function isLevel(runtime: RuntimeName): runtime is IsolationLevel {
  return isolationLevels.some((level) => level === runtime);
}

function weakestLevelOf({ runtime }: IsolationRecord): IsolationLevel {
  return runtime === 'containerd' ? 'oci' : runtime;
}

function levelRefusal(level: IsolationLevel, rejection: string, weaker: IsolationLevel): UserError {
  const cause = rejection.replace(`${level}: `, '');
  return new UserError(
    `this node cannot run containers at the isolation level ${level} (${cause}): correct that, or pass --runtime ${weaker}, with which containers are not a security boundary`,
  );
}

export interface IsolationCheck extends NodeNetworkOptions, RuntimeChoice {
  /** The network settings of a cluster that the node has yet to join, if they are known. */
  readonly network?: ClusterNetwork | undefined;
  /** Whether the agent starts right after the check. */
  readonly startsNow: boolean;
}

/**
 * Checks that the agent in `directory` will get its isolation, before the caller creates, joins or stops anything.
 *
 * @throws UserError that names all problems
 */
export async function checkNodeIsolation(directory: string, options: IsolationCheck): Promise<void> {
  const platform = createOsPlatform({ hostname: machineName() });
  const config = readAgentConfig(directory);
  // The supervisor of a local cluster has checked the machine.
  if (config?.registration === 'planned') return;
  const accepted = acceptedIsolation(config);
  const isRestart = config !== undefined && options.startsNow;
  const results = await Promise.allSettled([
    checkRuntime(
      platform,
      { ...options, runtime: runtimeOf(options.runtime ?? config?.runtime, accepted) },
      accepted,
      isRestart,
    ),
    chooseProxyMode(platform, {
      choice: options.proxy ?? 'auto',
      weakest: accepted.proxy,
      podNetwork: config?.podNetwork ?? podNetworkOfUser(),
      network: config?.network ?? options.network,
    }),
  ]);
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as Error] : []));
  const bug = errors.find((error) => !(error instanceof UserError || error instanceof ProcessError));
  if (bug !== undefined) throw bug;
  if (errors.length > 0) throw new UserError(errors.map(({ message }) => message).join('\n'));
}

/**
 * At a restart, a host that has an OCI runtime is not probed here, because the agent does that. A server then still
 * starts if its disk is too full for a container.
 */
async function checkRuntime(
  platform: Platform,
  { runtime, containerRuntimeEndpoint }: RuntimeChoice & { readonly runtime: RuntimeName },
  accepted: IsolationRecord,
  isRestart: boolean,
): Promise<void> {
  if (runtime === 'containerd' || runtime === 'process') return;
  if (runtime === 'auto' && (await findContainerdSocket(platform, containerRuntimeEndpoint)) !== undefined)
    return;
  if (isRestart) {
    if ((isLevel(runtime) ? runtime : weakestLevelOf(accepted)) !== 'oci') return;
    if (!(await findOciPrograms(platform, hostToolPath(), bundledRuntime)).every(isAddOnRuntime)) return;
  }
  const directory = mkdtempSync(temporaryPrefix());
  try {
    requireIsolation(await chooseNodeIsolation(platform, { directory, choice: runtime }), runtime, accepted);
  } finally {
    removeTreeSync(directory);
  }
}
