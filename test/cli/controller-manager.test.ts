import { expect, it } from 'vitest';

import { selectControllers } from '../../src/cli/commands/controller-manager.ts';

const namesOf = (flag: string): readonly string[] =>
  selectControllers(flag.split(',')).map(({ name }) => name);

it('--controllers accepts the value that kubeadm passes, and * excludes drydock-specific controllers', () => {
  expect(namesOf('*,bootstrapsigner,tokencleaner')).toEqual(namesOf('*'));
  expect(namesOf('*').join()).not.toMatch(/local-path|serving/);
  expect(namesOf('-job,*')).toEqual(namesOf('*').filter((name) => name !== 'job-controller'));
  expect(namesOf('job-controller,cronjob')).toEqual(['job-controller', 'cronjob-controller']);
  expect(() => namesOf('jobs')).toThrow('unknown controller "jobs"; expected one of deployment-controller');
});
