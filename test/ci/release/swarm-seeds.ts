/** The seeds of a release's swarm. They follow from the version alone, so that another attempt repeats a failure. */
import { firstComponentSeed } from '../../../sim/swarm/component-seeds.ts';

const seedsPerVersion = 1e6;
const componentSeeds = 10_000;
/** A sixth of them are clusters, which take most of the step's time. */
const storeAndClusterSeeds = 600;

/** Returns the values of `--seeds`. A candidate such as 1.2.0-rc.2 has the seeds of 1.2.0. */
export function swarmSeedsOf(version: string): string[] {
  const [, major, minor, patch] = /^(\d\d?)\.(\d\d?)\.(\d\d?)(?:-|$)/.exec(version)?.map(Number) ?? [];
  if (patch === undefined)
    throw new Error(`invalid version "${version}" in package.json: expected three numbers below 100`);
  const first = ((major! * 100 + minor!) * 100 + patch) * seedsPerVersion;
  const range = (from: number, count: number): string => `${from}..${from + count - 1}`;
  return [range(firstComponentSeed + first, componentSeeds), range(first, storeAndClusterSeeds)];
}
