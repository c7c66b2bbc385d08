import { expect, it } from 'vitest';

import { defaultPullPolicy } from '../../../src/api/pods/pull-policy.ts';

const hex = 'ab'.repeat(32);

const always = [
  'app',
  `app:latest@sha256:${hex}`,
  `registry:5000/team/app:latest@sha512:${hex}${hex}`,
  '[fd00::1]:5000/app',
  'Registry/app:latest',
  'my_team.example/a__b--c',
  'a'.repeat(247),
  `example.com/${'a'.repeat(255)}:latest`,
];
const ifNotPresent = [
  '',
  'app:Latest',
  'app:latest-1',
  'registry:5000',
  `app@sha256:${hex}`,
  `app:1@sha256:${hex}`,
  'app:latest@sha256:0',
  `app:latest@md5:${hex}`,
  hex,
  'App',
  'a..b',
  'my_host:5000/app',
  'a'.repeat(248),
];

it.each(always)('always pulls %s', (image) => expect(defaultPullPolicy(image)).toBe('Always'));

it.each(ifNotPresent)('pulls %s only if it is not present', (image) =>
  expect(defaultPullPolicy(image)).toBe('IfNotPresent'),
);
