/** sim/cluster/chaos reads the PodChaos and NetworkChaos experiments of Chaos Mesh, and models their effects. */

import { listOf } from '../../../src/api/formats/json.ts';
import type { ExperimentField } from './experiment-field.ts';
import { readPodChoice, type PodChoice } from './pod-choice.ts';

export interface Impairment {
  readonly latencyMillis: number;
  readonly jitterMillis: number;
  /** The probability that a packet is lost. */
  readonly loss: number;
  readonly bytesPerSecond: number;
}

export interface Experiment {
  /** The kind and name. */
  readonly title: string;
  readonly pods: PodChoice;
  /** Undefined if the experiment lasts until it is deleted. */
  readonly durationMillis: number | undefined;
  readonly effect: Effect;
  /** The fields that are accepted, but have no effect in simulation. */
  readonly unused: readonly string[];
}

type Effect =
  | { readonly type: 'pod-kill'; readonly gracePeriodSeconds: number }
  | { readonly type: 'pod-failure' }
  | { readonly type: 'container-kill'; readonly containers: readonly string[] }
  | NetworkEffect;

export interface NetworkEffect {
  readonly type: 'network';
  readonly direction: 'to' | 'from' | 'both';
  /** The other end of the affected traffic. */
  readonly target: PodChoice | 'any';
  readonly impairment: Impairment;
}

/** `pod-failure` gives containers this image, which runs but never serves. */
export const pauseImage = 'chaos-mesh.org/pause:1';

export const durationMillisMax = 3_600_000;
const commonKeys = ['action', 'mode', 'value', 'selector', 'duration'];
const netemKeys = ['delay', 'loss', 'duplicate', 'corrupt', 'rate'];
const unmodelledKeys = ['externalTargets', 'device', 'targetDevice'];
/** The keys of each setting of NetworkChaos. Only `modelledKeys` change the time that a request takes. */
const settingKeys: Readonly<Record<string, readonly string[]>> = {
  delay: ['latency', 'jitter', 'correlation', 'reorder'],
  loss: ['loss', 'correlation'],
  corrupt: ['corrupt', 'correlation'],
  duplicate: ['duplicate', 'correlation'],
  rate: ['rate'],
  bandwidth: ['rate', 'limit', 'buffer', 'peakrate', 'minburst'],
};
const modelledKeys = new Set(['latency', 'jitter', 'loss', 'corrupt', 'rate']);

export function isChaosMeshObject({ apiVersion }: { readonly apiVersion: string }): boolean {
  return apiVersion.startsWith('chaos-mesh.org/');
}

/** Reports whether an object belongs to a tool that injects faults: Chaos Mesh, Litmus or ChaosBlade. */
export function isChaosObject({ apiVersion }: { readonly apiVersion: string }): boolean {
  return /^(chaos-mesh\.org|litmuschaos\.io|chaosblade\.io)\//.test(apiVersion);
}

/** Returns why a valid experiment cannot be simulated. @throws FieldError */
export function whyUnsupported(kind: string, spec: ExperimentField): string | undefined {
  if (kind !== 'PodChaos' && kind !== 'NetworkChaos')
    return `${kind} has no model; only PodChaos and NetworkChaos do`;
  if (spec.optional('remoteCluster')) return 'it runs in a remote cluster';
  if (spec.optional('scheduler')) return 'it has the `scheduler` of Chaos Mesh 1; use a Schedule';
  if ((spec.optional('duration')?.millis() ?? 0) > durationMillisMax) return 'it lasts for more than 1h';
  if (spec.field('action').value === 'duplicate') return 'duplicate packets have no model';
  const isExternal = !spec.optional('target') && listOf(spec.field('externalTargets').value).length > 0;
  return isExternal ? 'it affects only targets outside the cluster' : undefined;
}

/** Reads the spec of a PodChaos or a NetworkChaos. @throws FieldError */
export function readExperiment(
  kind: string,
  spec: ExperimentField,
  { title, namespace }: { readonly title: string; readonly namespace: string },
): Experiment {
  const effects = kind === 'PodChaos' ? readPodEffect(spec) : readNetworkEffect(spec, namespace);
  const durationMillis = spec.optional('duration')?.millis();
  return { title, pods: readPodChoice(spec, namespace), durationMillis, ...effects };
}

function readPodEffect(spec: ExperimentField): Pick<Experiment, 'effect' | 'unused'> {
  const options = { gracePeriod: 'pod-kill', containerNames: 'container-kill', duration: 'pod-failure' };
  spec.keys([...commonKeys, 'gracePeriod', 'containerNames']);
  const type = spec.field('action').oneOf(['pod-kill', 'pod-failure', 'container-kill']);
  const unused = Object.entries(options).flatMap(([key, action]) =>
    action !== type && spec.optional(key) ? key : [],
  );
  if (type === 'pod-failure') return { effect: { type }, unused };
  if (type === 'container-kill')
    return { effect: { type, containers: spec.field('containerNames').texts() }, unused };
  return {
    effect: {
      type,
      gracePeriodSeconds: Math.ceil(spec.optional('gracePeriod')?.number(0, durationMillisMax / 1000) ?? 0),
    },
    unused,
  };
}

function readNetworkEffect(spec: ExperimentField, namespace: string): Pick<Experiment, 'effect' | 'unused'> {
  const keys = spec.keys([
    ...commonKeys,
    ...Object.keys(settingKeys),
    ...unmodelledKeys,
    'direction',
    'target',
  ]);
  const action = spec
    .field('action')
    .oneOf(['partition', 'netem', 'delay', 'loss', 'duplicate', 'corrupt', 'bandwidth']);
  if (action in settingKeys) spec.field(action).keys();
  const applied = action === 'partition' ? [] : action === 'bandwidth' ? [action] : netemKeys;
  const setting = (key: string) => (applied.includes(key) ? spec.optional(key) : undefined);
  if (action === 'netem' && !applied.some(setting)) spec.reject(`one of ${netemKeys.join(', ')}`);
  const unused = keys.flatMap((key) => {
    if (!applied.includes(key)) return key in settingKeys || unmodelledKeys.includes(key) ? key : [];
    return spec
      .field(key)
      .keys(settingKeys[key])
      .flatMap((one) => (modelledKeys.has(one) ? [] : `${key}.${one}`));
  });
  // A corrupt packet fails its checksum, so it is lost too.
  const survival = (key: string): number => 1 - (setting(key)?.field(key).number(0, 100) ?? 0) / 100;
  const impairment = {
    latencyMillis: setting('delay')?.field('latency').millis() ?? 0,
    jitterMillis: setting('delay')?.optional('jitter')?.millis() ?? 0,
    loss: action === 'partition' ? 1 : 1 - survival('loss') * survival('corrupt'),
    bytesPerSecond: (setting('bandwidth') ?? setting('rate'))?.field('rate').bytesPerSecond() ?? Infinity,
  };
  const direction = spec.optional('direction')?.oneOf(['to', 'from', 'both']) ?? 'to';
  const pods = spec.optional('target');
  pods?.keys(['selector', 'mode', 'value']);
  const target = pods === undefined ? 'any' : readPodChoice(pods, namespace);
  return { effect: { type: 'network', direction, target, impairment }, unused };
}
