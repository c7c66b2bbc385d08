import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { applyEdits } from '../../bench/mutants/mutant.ts';
import { clusterMutants, mutants, storeMutants } from '../../bench/mutants/registry.ts';
import { isWitnessed, summarize } from '../../bench/mutants/results.ts';
import { packageDirectory } from '../../src/host/program.ts';

const read = (file: string) => readFileSync(join(packageDirectory, file), 'utf8');

describe('the mutants', () => {
  it.each(mutants)('$name changes only product code and has a witness', (mutant) => {
    expect(mutant.edits).not.toEqual([]);
    for (const { file } of mutant.edits) {
      expect(file).toMatch(/^src\//);
      expect(applyEdits(mutant, file, read(file))).not.toBe(read(file));
    }
    expect(mutant.witnesses).not.toEqual([]);
    expect(mutant.witnesses.filter((file) => !existsSync(join(packageDirectory, file)))).toEqual([]);
  });

  it('number at least 20 in the store and 20 above it', () => {
    expect(storeMutants.length).toBeGreaterThanOrEqual(20);
    expect(clusterMutants.length).toBeGreaterThanOrEqual(20);
  });

  it('include every upstream issue that a shipped scenario cites, with that scenario as a witness', () => {
    const files = readdirSync(join(packageDirectory, 'scenarios')).filter((file) => file.endsWith('.yaml'));
    const citations = files.flatMap((name) => {
      const file = `scenarios/${name}`;
      const text = read(file).replaceAll(/\s*\n# /g, ' ');
      const lists = text.match(/\bissues? \d+((, | and )\d+)*|raft-dev \d+|Cloudflare/g) ?? [];
      return lists.flatMap((list) => (list.match(/\d+/g) ?? [list]).map((bug) => ({ file, bug })));
    });
    expect(citations).toContainEqual({ file: 'scenarios/watch-time-travel.yaml', bug: '20221' });
    const isPlanted = ({ file, bug }: (typeof citations)[number]) =>
      mutants.some(({ upstream, witnesses }) => upstream?.includes(bug) && witnesses.includes(file));
    expect(citations.filter((citation) => !isPlanted(citation))).toEqual([]);
  });

  it('have distinct names', () => {
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
  });
});

describe('an edit', () => {
  const mutant = { name: 'm', about: '', witnesses: [], edits: [{ file: 'f', find: 'a', replace: '$&b' }] };

  it('inserts its replacement literally', () => {
    expect(applyEdits(mutant, 'f', 'cat')).toBe('c$&bt');
  });

  it('must match exactly once', () => {
    expect(() => applyEdits(mutant, 'f', 'dog')).toThrow('0 times instead of once');
    expect(() => applyEdits(mutant, 'f', 'aa')).toThrow('2 times instead of once');
  });
});

describe('the results', () => {
  const missed = { seeds: 9, cpuSeconds: 20, baselineFailures: [] };
  const found = (cpuSeconds: number, checker = 'linearizable') => ({
    ...missed,
    cpuSeconds,
    failure: { seed: 1, checker, atMillis: 0, message: '' },
  });

  it('count a missed mutant as slower than every found one', () => {
    expect(summarize([found(30), missed, found(50)])).toEqual({
      searched: 3,
      found: 2,
      medianCpuSeconds: 50,
      meetsTargets: false,
    });
    expect(summarize([found(1), missed]).medianCpuSeconds).toBeNull();
    expect(summarize([found(10), found(100)])).toMatchObject({ medianCpuSeconds: 55, meetsTargets: true });
  });

  it('confirm a witness only if a checker fails, and only with the mutant', () => {
    expect(isWitnessed(found(1))).toBe(true);
    expect(isWitnessed(missed)).toBe(false);
    expect(isWitnessed(found(1, 'scenario'))).toBe(false);
    expect(isWitnessed({ ...found(1), baselineFailures: [1] })).toBe(false);
  });
});
