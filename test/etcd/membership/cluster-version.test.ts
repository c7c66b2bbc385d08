import { describe, expect, it } from 'vitest';

import { decideVersion, releaseIncompatibility } from '../../../src/etcd/membership/cluster-version.ts';

const none = { enabled: false, targetVersion: '' };
const back = { enabled: true, targetVersion: '3.5.0' };

describe('the version that a leader says the cluster has', () => {
  it.each([
    ['is the release of the only member', undefined, none, ['3.6.4'], '3.6.0'],
    ['is the oldest release', undefined, none, ['3.6.0', '3.5.21', '3.6.0'], '3.5.0'],
    ['waits for who has not said what it is', undefined, none, ['3.6.0', undefined], undefined],
    ['stays while one is older', '3.5.0', none, ['3.6.0', '3.5.21', '3.6.0'], undefined],
    ['rises with the last one', '3.5.0', none, ['3.6.0', '3.6.0', '3.6.0'], '3.6.0'],
    ['compares numbers', '3.9.0', none, ['3.10.0'], '3.10.0'],
    ['is not told twice', '3.6.0', none, ['3.6.1'], undefined],
    ['never falls by itself', '3.6.0', none, ['3.5.21'], undefined],
    ['falls when that was asked for', '3.6.0', back, ['3.6.0', '3.6.0'], '3.5.0'],
    ['stays down until all have gone back', '3.5.0', back, ['3.5.21', '3.6.0'], undefined],
  ])('%s', (_what, version, downgrade, releases, expected) => {
    const said = decideVersion({ version, downgrade }, releases);
    expect(said).toEqual(expected && { type: 'cluster-version', version: expected });
  });

  it('ends a downgrade when all have gone back', () => {
    expect(decideVersion({ version: '3.5.0', downgrade: back }, ['3.5.21', '3.5.9'])).toEqual({
      type: 'downgrade',
      downgrade: none,
    });
  });

  it('is no place for an older release', () => {
    expect(releaseIncompatibility('3.5.21', '3.6.0')).toContain('release 3.5.21 is older than');
    expect(releaseIncompatibility('3.6.0', '3.6.0')).toBeUndefined();
    expect(releaseIncompatibility('3.6.0', '3.5.0')).toBeUndefined();
    expect(releaseIncompatibility('3.5.21', undefined)).toBeUndefined();
  });
});
