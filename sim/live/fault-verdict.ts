/** Decides from the counts of the faults which steps and workloads have tested nothing, and formats those counts. */

import { assert } from '../../src/base/assert.ts';
import { sum } from '../../src/base/lists.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { isGap, itemEffect, type ItemEffect } from '../scenario/effects.ts';
import type { ClientCounts, FaultCounts } from '../checks/evidence/fault-counts.ts';

/** A shorter fault of links is within the normal variation of latency on a busy machine. */
const linksMillisMin = 100;
const containersShownMax = 4;

/** Takes the effect from each item that the counts do not support. The steps are first, in the order of the timeline. */
export function withEvidence(
  effects: readonly ItemEffect[],
  faults: readonly FaultCounts[],
): readonly ItemEffect[] {
  return effects.map((item, i) => {
    if (item.kind !== 'step')
      return itemEffect(item, item.reason ?? whyUnobserved(item.name, faults) ?? true);
    const fault = faults.find(({ index }) => index === i);
    assert(fault === undefined || fault.action === item.name, 'the effects begin with those of the steps');
    const reason = fault && (item.reason ?? whyMissed(fault));
    if (reason === undefined) return item;
    // A remedy may make an operation harmless, but a fault that misses has not tested the remedy.
    return itemEffect(fault!.kind === 'operation' ? item : { ...item, isOptional: false }, reason);
  });
}

/**
 * Takes the effect from the first step if the timeline has left the application undisturbed. A timeline with a fault
 * other than `exec` needs no such check, because that fault must hit the application itself.
 */
export function withTimelineEvidence(
  effects: readonly ItemEffect[],
  faults: readonly FaultCounts[],
  isDisturbed: boolean,
): readonly ItemEffect[] {
  const steps = effects.filter(({ kind }) => kind === 'step');
  const [first] = steps;
  if (
    first === undefined ||
    isDisturbed ||
    steps.some(isGap) ||
    faults.some(({ kind }) => kind !== 'command')
  )
    return effects;
  const reason =
    'no step stopped or replaced a process of the application, and no command of a client failed during `exec`; add a fault such as `kill-containers`';
  return effects.with(0, itemEffect({ ...first, isOptional: false }, reason));
}

/** Returns why a fault has not tested the application. */
function whyMissed(fault: FaultCounts): string | undefined {
  const { kind, packets, processes, hitsServers, fromMillis, untilMillis } = fault;
  if (kind === 'command' || hitsServers === true) return undefined;
  if (kind === 'links' && untilMillis - fromMillis < linksMillisMin)
    return `it lasted less than ${secondsText(linksMillisMin)}; heal it later`;
  return packets + processes > 0
    ? undefined
    : 'it hit no packet and no process of the application; aim it at a pod that the clients use';
}

/** Returns why the clients of a workload have not observed every fault. */
function whyUnobserved(workload: string, faults: readonly FaultCounts[]): string | undefined {
  for (const fault of faults) {
    const counts = fault.clients.find((one) => one.workload === workload);
    if (counts === undefined) continue;
    const during = `during \`${fault.action}\` on line ${fault.line}`;
    if (counts.idle.length > 0)
      return `${counts.idle.join(', ')} sent nothing ${during}; decrease \`every\`, or let the fault last longer`;
    if (counts.ran === 0 && fault.kind !== 'command')
      return `all its clients were down ${during}; run them in other pods, or move the step later`;
  }
  return undefined;
}

export function faultLine({
  action,
  line,
  fromMillis,
  untilMillis,
  packets,
  processes,
  containers,
  clients,
}: FaultCounts): string {
  const hits = `${packets} packets and ${processes} processes of the application${containersText(containers)}`;
  const during = `${secondsText(fromMillis, 1)} to ${secondsText(untilMillis, 1)}`;
  return `\`${action}\` (line ${line}, ${during}): ${hits}; ${clientsText(clients)}`;
}

function containersText(names: readonly string[]): string {
  if (names.length === 0) return '';
  const more = names.length - containersShownMax;
  return ` (${names.slice(0, containersShownMax).join(', ')}${more > 0 ? ` and ${more} more` : ''})`;
}

function clientsText(clients: readonly ClientCounts[]): string {
  const [ran, down] = [sum(clients.map((one) => one.ran)), sum(clients.map((one) => one.down))];
  const total = ran + down + sum(clients.map(({ idle }) => idle.length));
  return `${ran} of ${total} clients ran${down === 0 ? '' : `, and ${down} were down`}`;
}
