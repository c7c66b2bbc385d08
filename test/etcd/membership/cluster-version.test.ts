import { describe, expect, it } from 'vitest';

import { decideVersion, releaseIncompatibility } from '../../../src/etcd/membership/cluster-version.ts';

const none = { enabled: false, targetVersion: '' };
const downgrading = { enabled: true, targetVersion: '3.5.0' };

describe('the cluster version that the leader proposes', () => {
  it.each([
    ['is the release of the only member', undefined, none, ['3.6.4'], '3.6.0'],
    ['is the oldest release', undefined, none, ['3.6.0', '3.5.21', '3.6.0'], '3.5.0'],
    ['waits until every release is known', undefined, none, ['3.6.0', undefined], undefined],
    ['is unchanged while one member is older', '3.5.0', none, ['3.6.0', '3.5.21', '3.6.0'], undefined],
    ['rises when the last member is upgraded', '3.5.0', none, ['3.6.0', '3.6.0', '3.6.0'], '3.6.0'],
    ['compares versions numerically', '3.9.0', none, ['3.10.0'], '3.10.0'],
    ['is not proposed twice', '3.6.0', none, ['3.6.1'], undefined],
    ['never falls without a downgrade', '3.6.0', none, ['3.5.21'], undefined],
    ['falls when a downgrade is enabled', '3.6.0', downgrading, ['3.6.0', '3.6.0'], '3.5.0'],
    ['stays down until all members are downgraded', '3.5.0', downgrading, ['3.5.21', '3.6.0'], undefined],
  ])('%s', (_what, version, downgrade, releases, expected) => {
    const decision = decideVersion({ version, downgrade }, releases);
    expect(decision).toEqual(expected && { type: 'cluster-version', version: expected });
  });

  it('ends a downgrade once all members are downgraded', () => {
    expect(decideVersion({ version: '3.5.0', downgrade: downgrading }, ['3.5.21', '3.5.9'])).toEqual({
      type: 'downgrade',
      downgrade: none,
    });
  });

  it('excludes members with an older release', () => {
    expect(releaseIncompatibility('3.5.21', '3.6.0')).toContain('release 3.5.21 is older than');
    expect(releaseIncompatibility('3.6.0', '3.6.0')).toBeUndefined();
    expect(releaseIncompatibility('3.6.0', '3.5.0')).toBeUndefined();
    expect(releaseIncompatibility('3.5.21', undefined)).toBeUndefined();
  });
});
