import type { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { isMap, listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { applyMergePatch } from '../../../src/api/patch/merge-patch.ts';
import type { Specimen } from '../../api/specimens/specimens.ts';
import { generateObject } from './templates.ts';

/** One request to the object. */
export interface Step {
  readonly method: 'PUT' | 'PATCH' | 'DELETE';
  /** The suffix of the object's path, such as `/status?fieldManager=a`. */
  readonly suffix: string;
  readonly type: string;
  readonly body: unknown;
}

interface StepContext {
  readonly random: RandomStream;
  /** The stored object, or an empty map if it does not exist. */
  readonly stored: JsonMap;
  /** The suffix of the object's path. */
  readonly suffix: string;
  wished(extent: 'whole' | 'part'): JsonMap;
}

type StepGenerator = (context: StepContext) => Step;

const put = (suffix: string, body: unknown): Step => ({ method: 'PUT', suffix, type: 'json', body });
const patch = (type: string, suffix: string, body: unknown): Step => ({
  method: 'PATCH',
  suffix,
  type,
  body,
});
export const merge = (suffix: string, body: unknown): Step => patch('merge-patch+json', suffix, body);

const apply: StepGenerator = ({ random, suffix, wished }) =>
  patch('apply-patch+yaml', `${suffix}&force=${random.chance(0.6)}`, wished(random.pick(['whole', 'part'])));

/** Half of all steps are applies. */
const generators: readonly StepGenerator[] = [
  ...Array.from({ length: 8 }, () => apply),
  ({ suffix, wished }) => merge(suffix, wished('part')),
  ({ suffix, wished }) => patch('strategic-merge-patch+json', suffix, wished('part')),
  ({ suffix, wished }) => put(suffix, wished('whole')),
  ({ suffix, stored, wished }) => put(suffix, applyMergePatch(stored, wished('part'))),
  ({ random, suffix, stored }) =>
    patch('json-patch+json', suffix, [{ op: 'remove', path: random.pick(['/none', ...pointersOf(stored)]) }]),
  // A client-side apply, as kubectl does it.
  ({ suffix, wished }) => {
    const object = wished('whole');
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(object) };
    const body = applyMergePatch(object, { metadata: { annotations } });
    return patch('strategic-merge-patch+json', suffix.replace(/=.*/, '=kubectl-client-side-apply'), body);
  },
  ({ random, suffix, stored }) => {
    const entries = listOf(mapOf(stored['metadata'])['managedFields']).map(mapOf);
    const edit = random.pick([
      { operation: 'Apply' },
      { manager: 'a' },
      { apiVersion: 'v0' },
      { fieldsV1: {} },
      { time: '2000-01-01T00:00:00Z' },
    ]);
    const edited = entries.map((entry, index) =>
      index === entries.length - 1 ? { ...entry, ...edit } : entry,
    );
    const managedFields = random.pick([[], [{}], entries.slice(1), edited]);
    return merge(suffix, { metadata: { managedFields } });
  },
  ({ random }) => ({
    method: 'DELETE',
    suffix: '',
    type: 'json',
    body: {
      ...random.pick([
        {},
        { gracePeriodSeconds: 0 },
        { gracePeriodSeconds: 1_000 },
        { gracePeriodSeconds: 2_000 },
      ]),
      ...random.pick([{}, { orphanDependents: false }, ...policies]),
    },
  }),
];

const policies = ['Orphan', 'Foreground', 'Background'].map((propagationPolicy) => ({ propagationPolicy }));

const scale = { 'apiVersion!': 'autoscaling/v1', 'kind!': 'Scale', spec: { replicas: ['or', 0, 1, 2] } };

/**
 * Generates the next step. The same random stream yields the same step for objects that differ only in
 * server-generated values.
 */
export function generateStep(
  { name, resource, object: template }: Specimen,
  stored: JsonMap,
  random: RandomStream,
): Step {
  const exists = stored['kind'] !== undefined;
  const parts = resource.subresources
    .map((one) => one.name)
    .filter((one) => /^(status|scale|finalize|resize)$/.test(one));
  const part = exists ? random.pick(['', '', '', ...parts]) : '';
  const suffix = `${part && `/${part}`}?fieldManager=${random.pick(['a', 'b', 'kubectl'])}`;
  const wished = (extent: 'whole' | 'part'): JsonMap => {
    const object = generateObject(part === 'scale' ? scale : template, exists ? extent : 'whole', random);
    return { ...object, metadata: { ...mapOf(object['metadata']), name } };
  };
  return (exists ? random.pick(generators) : apply)({
    random,
    stored: part === 'scale' ? {} : stored,
    suffix,
    wished,
  });
}

/** Returns JSON pointers to everything in a value except its apiVersion, kind and managed fields. */
function pointersOf(value: unknown): readonly string[] {
  if (!isMap(value) && !Array.isArray(value)) return [];
  return Object.entries(value)
    .filter(([key]) => key !== 'managedFields' && !/\/|^(apiVersion|kind)$/.test(key))
    .flatMap(([key, below]) => ['', ...pointersOf(below)].map((rest) => `/${key}${rest}`))
    .toSorted();
}
