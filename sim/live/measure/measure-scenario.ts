/** Measures the application of a scenario on a real cluster, and formats the result as a behaviours file. */

import { dirname, relative, resolve } from 'node:path';

import { formatYaml } from '../../../src/api/yaml/format.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { findDigests } from '../../../src/host/images/find-digests.ts';
import { appliedEntries } from '../../cluster/containers/behaviour.ts';
import { configurationOf } from '../../cluster/containers/measured-images.ts';
import { containersOf } from '../../cluster/containers/validate-behaviours.ts';
import type { ParsedScenario } from '../../scenario/parse-scenario.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { runLive } from '../run-live.ts';
import { ApplicationMeasurement, type Measurement, type MeasureOptions } from './measure-application.ts';

/** The first line of every result, by which a later measurement knows that it may replace the file. */
export const measuredHeading =
  '# Written by `drydock sim measure`, which replaces this file. State corrections in behaviours of your own.';

/** Keeps the application and its nodes. A measurement has its own faults and requests, and needs only one server. */
export function measuringScenarioOf({ raw, cluster }: ParsedScenario): RawScenario {
  const { name, objects, images, 'stand-ins': standIns, 'hook-timeout': hookTimeout } = raw;
  const agents = cluster.nodes.map(({ labels, taints }) => ({
    labels,
    ...(taints.length > 0 && { taints }),
  }));
  const kept = { name, objects, images, 'stand-ins': standIns, 'hook-timeout': hookTimeout };
  return {
    ...kept,
    modes: ['real'],
    cluster: { servers: 1, agents },
    expect: { effects: false },
    duration: '0s',
  } as RawScenario;
}

/** @throws UserError if the application does not run, or does not recover from a phase */
export async function measureScenario(
  scenario: ParsedScenario,
  options: MeasureOptions,
): Promise<Measurement> {
  let part: ApplicationMeasurement | undefined;
  const { violations, folder } = await runLive(scenario, {
    seed: 1,
    onProgress: options.onProgress,
    parts: [(live) => [(part = new ApplicationMeasurement(live, options))]],
  });
  if (part?.result === undefined || violations.length > 0) {
    const logs = folder === undefined ? '' : `\nThe logs are in ${folder}`;
    throw new UserError(
      `failed to measure ${scenario.file}: ${violations.map(({ message }) => message).join('\n')}${logs}`,
    );
  }
  if (part.result.behaviours.length === 0)
    throw new UserError(
      `failed to measure ${scenario.file}: no workload keeps running an image\n${part.result.unmeasured.join('\n')}`,
    );
  return part.result;
}

/** Returns the content of the file at `path`. Each entry also records the archive of its image, for `sim test`. */
export async function measuredText(
  { behaviours, unmeasured }: Measurement,
  scenario: ParsedScenario,
  path: string,
): Promise<string> {
  const images = behaviours.map(({ measured }) => measured!.image);
  const found = await findDigests({ images, archives: scenario.images.archives });
  const containers = scenario.versions.flatMap(containersOf);
  const entries = behaviours.map((entry) => {
    const archive = found.get(entry.measured!.image)?.archive;
    const use = containers.find(({ pod, container }) => appliedEntries([entry], pod, container).length > 0);
    const measured = {
      ...entry.measured,
      ...(use && { configuration: configurationOf(use, scenario.versions) }),
      ...(archive !== undefined && { archive: relative(dirname(resolve(path)), archive) }),
    };
    return { ...entry, measured };
  });
  const notes =
    unmeasured.length === 0 ? [] : ['#', '# Not measured:', ...unmeasured.map((text) => `# - ${text}`)];
  const isInline = (depth: number): boolean => depth > 1;
  return [measuredHeading, ...notes, formatYaml(entries, { isInline })].join('\n');
}
