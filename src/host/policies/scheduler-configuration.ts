/** Selects the KubeSchedulerConfiguration of a scheduler program. The program validates it, because it may have its own plugins. */

import { basename } from 'node:path';

import { listOf, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import { usageError } from '../options.ts';
import type { PolicyBundle } from '../../scheduler/loading/bundle.ts';

export interface ProgramConfiguration {
  /** Has exactly one profile. */
  readonly value: JsonMap;
  /** Names the profile for the output. */
  readonly about: string;
  /** The fields, parameters and other profiles that the program does not receive. */
  readonly omitted: readonly string[];
}

export const configurationKind = 'KubeSchedulerConfiguration';
/** The default of 50 requests per second would make the client's rate limiter the bottleneck. */
const requestsPerSecond = 5000;
export const noListener = '--secure-port=0';
/** kube-scheduler rejects a file that has these extensions of drydock. */
const extensions: ReadonlySet<string> = new Set(['policy', 'sampling', 'tieBreak', 'seed']);

/** Returns the configuration file among a policy's parts, or else the program's defaults. @throws UserError */
export function configurationIn({ name, parts }: PolicyBundle, schedulerName: string): ProgramConfiguration {
  const file = parts.find((part) => part.type === 'configuration');
  if (file === undefined) {
    return {
      value: {
        apiVersion: 'kubescheduler.config.k8s.io/v1',
        kind: configurationKind,
        profiles: [{ schedulerName }],
      },
      about: `its default profile${name === 'kube-default' ? '' : `, not ${name}`}`,
      omitted: [],
    };
  }
  const value = mapOf(file.value);
  const profiles = listOf(value['profiles']).map(mapOf);
  const named = (wanted: string) => profiles.find((each) => each['schedulerName'] === wanted);
  const profile =
    profiles.length <= 1 ? (profiles[0] ?? {}) : (named(schedulerName) ?? named('default-scheduler'));
  if (profile === undefined)
    throw usageError(
      `${file.path} has no profile ${schedulerName}: give one that name, or in a live run select one with --scheduler-name`,
    );
  const omitted = [
    ...Object.keys({ ...value, ...profile }).filter((field) => extensions.has(field)),
    ...Object.entries(file.values).map((pair) => pair.join('=')),
    ...parts.filter((part) => part !== file).map((part) => part.name),
  ];
  const about = `profile ${textOf(profile['schedulerName']) || 'default-scheduler'} of ${basename(file.path)}`;
  return {
    // In a shared cluster, further profiles would bind pods that are not part of the run.
    value: { ...withoutExtensions(value), profiles: [{ ...withoutExtensions(profile), schedulerName }] },
    about: omitted.length === 0 ? about : `${about}, without ${omitted.join(', ')}`,
    omitted: [
      ...omitted,
      ...profiles
        .filter((each) => each !== profile)
        .map((each) => `profile ${textOf(each['schedulerName'])}`),
    ],
  };
}

/** Returns the fields that connect a program to a run's API server, in place of those of its configuration. */
export function connectionTo(kubeconfig: string): {
  readonly clientConnection: JsonMap;
  readonly leaderElection: JsonMap;
} {
  return {
    clientConnection: { kubeconfig, qps: requestsPerSecond, burst: requestsPerSecond },
    leaderElection: { leaderElect: false },
  };
}

function withoutExtensions(fields: JsonMap): JsonMap {
  return Object.fromEntries(Object.entries(fields).filter(([field]) => !extensions.has(field)));
}
