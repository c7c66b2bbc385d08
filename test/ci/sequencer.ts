import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

import { readCosts } from './costs.ts';
import { root } from './projects.ts';
import { readUnitCosts } from './unit-costs.ts';

/**
 * Starts the slowest files of each project first, so that no run ends with one long file on an idle machine. The unit
 * file with a real cluster is last instead, because its processes need the cores that the first files and CI's
 * installation of tools take.
 */
export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const seconds = new Map(readUnitCosts());
    seconds.set('test/three-uses.test.ts', -1);
    for (const { file, wallSeconds } of readCosts()) seconds.set(file, wallSeconds);
    const secondsOf = ({ moduleId }: TestSpecification): number => seconds.get(relative(root, moduleId)) ?? 0;
    // Projects stay apart, because a worker is reused only within one.
    return (await super.sort(files)).toSorted(
      (a, b) => a.project.name.localeCompare(b.project.name) || secondsOf(b) - secondsOf(a),
    );
  }
}
