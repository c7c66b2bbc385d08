/** The seeds and the sample of a release. They follow from the version alone, so that another attempt repeats a failure. */
import { firstComponentSeed } from '../../../sim/swarm/component-seeds.ts';

const seedsPerVersion = 1e6;
const componentSeeds = 5000;
/** A sixth of them are clusters, which take most of the step's time. */
const storeAndClusterSeeds = 300;

/** A candidate such as 1.2.0-rc.2 has the numbers of 1.2.0. */
function parseVersion(version: string): [major: number, minor: number, patch: number] {
  const [, major, minor, patch] = /^(\d\d?)\.(\d\d?)\.(\d\d?)(?:-|$)/.exec(version)?.map(Number) ?? [];
  if (patch === undefined)
    throw new Error(`invalid version "${version}" in package.json: expected three numbers below 100`);
  return [major!, minor!, patch];
}

/** Returns the value of $DRYDOCK_SAMPLE. It advances by one with a minor release, so that the cases take turns. */
export function sampleOf(version: string): number {
  const [major, minor, patch] = parseVersion(version);
  return major + minor + patch;
}

/** Returns the values of `--seeds`. */
export function swarmSeedsOf(version: string): string[] {
  const [major, minor, patch] = parseVersion(version);
  const first = ((major * 100 + minor) * 100 + patch) * seedsPerVersion;
  const range = (from: number, count: number): string => `${from}..${from + count - 1}`;
  return [range(firstComponentSeed + first, componentSeeds), range(first, storeAndClusterSeeds)];
}
