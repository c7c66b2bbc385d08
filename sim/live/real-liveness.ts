import { pickCore } from '../checks/checkers/liveness.ts';
import type { Violation } from '../cluster/observations.ts';
import type { Expectations } from '../scenario/scenario.ts';
import { encodeUtf8 } from '../../src/base/bytes.ts';
import { GrpcError, grpcCode } from '../../src/grpc/status.ts';
import { ensureUp, type LiveCluster } from './live-cluster.ts';
import type { RealMember } from './real-member.ts';

const key = encodeUtf8('/liveness');
const value = encodeUtf8('progress');
const retryMillis = 100;
const writeMillisMax = 1000;
const hashMillisMax = 2000;

/**
 * Clears the faults on a random majority, and on the paths among it and to all non-members
 * (sim/checks/checkers/liveness.ts).
 */
export function healCore(cluster: LiveCluster): readonly RealMember[] {
  const { members, hosts } = cluster;
  const core = pickCore(cluster.random.stream('liveness'), members, Math.floor(members.length / 2) + 1);
  const healthy = [...core, ...hosts.filter((host) => !members.some((member) => member === host))];
  for (const host of core) {
    for (const other of healthy) if (other !== host) cluster.heal(host, other);
    ensureUp(host);
  }
  return core;
}

export function healAllHosts(cluster: LiveCluster): void {
  cluster.healAll();
  for (const host of [...cluster.members, ...cluster.agents]) ensureUp(host);
}

/** Returns how the healthy majority failed to make progress, or undefined if it did so in time. */
export async function awaitProgress(
  cluster: LiveCluster,
  core: readonly RealMember[],
  withinMillis: number,
): Promise<string | undefined> {
  const deadline = performance.now() + withinMillis;
  const names = core.map(({ name }) => name).join(', ');
  while (!(await anyMemberWrites(core))) {
    if (performance.now() > deadline) {
      return `${names} are healthy and connected, but acknowledged no write within ${withinMillis} ms`;
    }
    await sleep(retryMillis);
  }
  await cluster.view.refresh();
  const applied = Math.max(0, ...core.map((member) => cluster.view.statusOf(member)?.applied ?? 0));
  for (const member of core) {
    for (;;) {
      await cluster.view.refresh();
      const leader = cluster.view.leader();
      // A leader outside the majority may still be cut off from a member in it, which then need not catch up.
      if (leader !== undefined && !core.includes(leader)) return undefined;
      if ((cluster.view.statusOf(member)?.applied ?? 0) >= applied) break;
      if (performance.now() > deadline) {
        return `${member.name} is healthy, but did not reach index ${applied} within ${withinMillis} ms`;
      }
      await sleep(retryMillis);
    }
  }
  return undefined;
}

/** Returns the violation of `converged`, if the scenario expects it and the members do not agree in time. */
export async function checkConverged(
  site: LiveCluster,
  { finally: finals, withinMillis }: Expectations,
): Promise<readonly Violation[]> {
  if (!finals.some(({ type }) => type === 'converged')) return [];
  const message = await awaitConverged(site, withinMillis);
  return message === undefined ? [] : [{ checker: 'converged', atMillis: site.now, message }];
}

/** Resolves with undefined as soon as the members agree, or with their difference after `withinMillis`. */
async function awaitConverged(cluster: LiveCluster, withinMillis: number): Promise<string | undefined> {
  const deadline = performance.now() + withinMillis;
  for (;;) {
    const difference = await differenceOf(cluster);
    if (difference === undefined || performance.now() > deadline) return difference;
    await sleep(retryMillis);
  }
}

async function differenceOf(cluster: LiveCluster): Promise<string | undefined> {
  await cluster.view.refresh();
  let first: { readonly name: string; readonly applied: number; readonly state: string } | undefined;
  for (const member of cluster.members) {
    const { name } = member;
    const status = cluster.view.statusOf(member);
    if (status === undefined) return `${name} did not come back up`;
    const { applied, revision } = status;
    if (first !== undefined && applied !== first.applied) {
      return `${name} has applied ${applied} entries, ${first.name} ${first.applied}`;
    }
    let state: string;
    try {
      const { hash, compactRevision } = await member.client.hashKv(revision, hashMillisMax);
      state = `${hash} at ${revision}, compacted at ${compactRevision}`;
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      return `HashKV failed on ${name}: ${error.message}`;
    }
    first ??= { name, applied, state };
    if (state !== first.state) {
      return `${name} and ${first.name} have different data: HashKV ${state} and ${first.state}`;
    }
  }
  return undefined;
}

async function anyMemberWrites(core: readonly RealMember[]): Promise<boolean> {
  for (const member of core) {
    try {
      await member.client.put(key, value, writeMillisMax);
      return true;
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      // A write that is rejected for lack of a user went through the log too, which counts as progress.
      if (error.code === grpcCode.invalidArgument) return true;
    }
  }
  return false;
}

function sleep(millis: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, millis));
}
