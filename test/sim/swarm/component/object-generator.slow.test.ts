import { describe, expect, it } from 'vitest';

import { FieldCoverage } from '../../../../bench/coverage/fields.ts';
import { ApiModel } from '../../../../sim/swarm/component/api/api-model.ts';
import { ObjectGenerator, type GeneratorOptions } from '../../../../sim/swarm/component/objects/generator.ts';
import { populate } from '../../../../sim/swarm/component/objects/population.ts';
import { containers } from '../../../../sim/swarm/component/objects/vocabulary.ts';
import { Plan } from '../../../../sim/swarm/component/plan.ts';
import { RandomStream } from '../../../../sim/engine/core/random-streams.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { jobs, pods } from '../../../../src/client/resources.ts';

const metadata = { name: 'a' };
const newApi = () => new ApiModel(() => 0, new RandomStream('names'));
const streams = (length: number) => Array.from({ length }, (_, seed) => new RandomStream(`${seed}`));
const drafts = (length: number, options: GeneratorOptions) =>
  streams(length).map((random) => new ObjectGenerator(random, options).create({ metadata }));
const timelines = (length: number) =>
  streams(length).map((random) => {
    const plan = new Plan(random, 60_000);
    plan.mix(20, populate(plan, { ref: jobs, names: ['a'], owners: [pods] }));
    return plan.timeline;
  });

describe('the generator of objects', () => {
  it.each(
    `pods nodes services endpointslices deployments statefulsets daemonsets cronjobs persistentvolumes
    persistentvolumeclaims horizontalpodautoscalers poddisruptionbudgets resourcequotas roles`.split(/\s+/),
  )('generates %s and edits that the API accepts', (resource) => {
    let edits = 0;
    for (const random of streams(15)) {
      const api = newApi();
      const ref = api.refOf(resource);
      const generator = new ObjectGenerator(random, { ref });
      const draft = generator.create({ metadata });
      const created = api.create(ref, draft);
      expect(api.update(ref, structuredClone(created))).toEqual(created);
      const edit = generator.edit(draft);
      if (edit && api.patch(ref, keyOf(created), edit.patch, edit.subresource) !== created) edits++;
    }
    expect(edits).toBeGreaterThan(0);
  });

  it('repeats the steps of a seed', () => {
    expect(timelines(5)).toEqual(timelines(5));
  });

  it('reaches every field of a Job, including those that are valid only together', () => {
    const coverage = new FieldCoverage();
    coverage.add({ kind: 'Job', metadata, spec: { parallelism: 1 } });
    const missing = () => coverage.missingFields().filter((name) => name.startsWith('batch/'));
    expect(missing()).toContain('batch/v1.JobSpec.maxFailedIndexes');
    expect(missing()).not.toContain('batch/v1.JobSpec.parallelism');
    for (const object of drafts(120, { ref: jobs })) coverage.add({ create: { resource: 'jobs', object } });
    expect(missing()).toEqual([]);
  });

  it('draws a status only on request, and no unsupported field', () => {
    const text = (focus: string) => JSON.stringify(drafts(20, { ref: pods, focus: [focus] }));
    expect(text('spec.volumes')).not.toMatch(/"(status|iscsi|rbd|gitRepo)"/);
    expect(text('status.phase')).toContain('"phase":"Running"');
    expect(() => text('spec.volume')).toThrow('Pod has no field spec.volume');
  });

  it('adds the lifecycle to every population', () => {
    const text = JSON.stringify(timelines(60));
    const parts =
      `Foreground Orphan Background example.com/hold $deleteFromPrimitiveList set-owner "uid":"foreign"
      other/a example.com/note example.com/Checked`.split(/\s+/);
    expect(parts.filter((part) => !text.includes(part))).toEqual([]);
  });
});

it('updates a pod whose projected volume has no sources', () => {
  const api = newApi();
  const pod = api.create(pods, { metadata, spec: { containers, volumes: [{ name: 'a', projected: {} }] } });
  expect(api.update(pods, structuredClone(pod))).toBe(pod);
});
