/** Histories of a custom resource whose outcomes are expected of both drydock and kube-apiserver. */
import type { Json } from '../harness.ts';
import { definition, definitions, integer, object, odd, text, version } from './odd-kind.ts';

/** A write, such as `apply v1 one`, with its spec. Or the new versions of the definition. */
type Step = readonly [string, Json] | { readonly versions: readonly Json[] };

interface ApplyCase {
  readonly name: string;
  readonly steps: readonly Step[];
  /** For each write, the status of its rejection, or else the object's field managers. */
  readonly outcomes: readonly (number | string)[];
}

const v1 = version({ a: text }, { storage: false });
const v2 = (b: Json): Json => version({ a: text, b }, { name: 'v2' });
const defaulted = v2({ ...text, default: 'd' });
const set = (more: Json = {}): Json => ({ type: 'array', items: text, ...more });
const first: Step = ['apply v1 one', { a: '1' }];

export const applyCases: readonly ApplyCase[] = [
  {
    name: "a default that the manager's previous version lacks",
    steps: [{ versions: [v1, defaulted] }, first, ['apply v2 one', { a: '2' }], ['apply v1 one', { a: '2' }]],
    outcomes: ['one', 500, 'one'],
  },
  {
    name: "a field that another manager's version lacks",
    steps: [{ versions: [v1, v2(text)] }, first, ['apply v2 two', { a: '1' }], ['apply v2 two', { b: '1' }]],
    outcomes: ['one', 'one two', 500],
  },
  {
    name: "a patch that does not fit a manager's version",
    steps: [{ versions: [v1, v2(text)] }, first, ['merge v2 two', { b: '1' }], ['apply v2 one', { a: '2' }]],
    outcomes: ['one', '', 'before-first-apply one'],
  },
  {
    name: 'a manager whose version is no longer served',
    steps: [
      { versions: [v1, v2(text)] },
      first,
      { versions: [{ ...v1, served: false }, v2(text)] },
      ['apply v2 two', { a: '1' }],
      ['apply v2 two', { b: '1' }],
    ],
    outcomes: ['one', 'one two', 500],
  },
  {
    name: 'a later default, until the manager is migrated',
    steps: [
      { versions: [v1, v2(text)] },
      first,
      { versions: [{ ...v1, served: false }, defaulted] },
      ['apply v2 one', { a: '1' }],
      ['migrate v2 two', {}],
      ['apply v2 one', { a: '2' }],
    ],
    outcomes: ['one', 500, 'one', 'one'],
  },
  {
    name: 'a manager whose version was removed',
    steps: [
      { versions: [v1, v2(text)] },
      first,
      { versions: [v2(text)] },
      ['apply v2 one', { a: '2' }],
      ['merge v2 two', { a: '2' }],
      ['apply v2 one', { a: '3' }],
    ],
    outcomes: ['one', 500, '', 'before-first-apply one'],
  },
  {
    name: 'a stored field whose type has changed',
    steps: [
      { versions: [v2(text)] },
      ['apply v2 one', { b: '1' }],
      { versions: [v2(integer)] },
      ['apply v2 one', { b: 1 }],
    ],
    outcomes: ['one', 500],
  },
  {
    name: 'stored duplicates in a list that has become a set',
    steps: [
      { versions: [v2(set())] },
      ['apply v2 one', { b: ['x', 'x'] }],
      { versions: [v2(set({ 'x-kubernetes-list-type': 'set' }))] },
      ['apply v2 two', { a: '1' }],
    ],
    outcomes: ['one', 'one two'],
  },
  {
    name: 'nulls with and without a default',
    steps: [
      { versions: [defaulted] },
      ['apply v2 one', { a: null }],
      ['apply v2 one', { b: null }],
      ['merge v2 two', { a: null }],
    ],
    outcomes: [422, 'one', 'one'],
  },
  {
    name: 'an object that an apply empties or omits',
    steps: [
      { versions: [v2(object({ c: text }))] },
      ['apply v2 one', { a: '1', b: { c: '1' } }],
      ['apply v2 one', { a: '1', b: {} }],
      ['apply v2 one', { a: '1' }],
    ],
    outcomes: ['one', 422, 'one'],
  },
  {
    name: 'a set that an apply empties or omits',
    steps: [
      { versions: [v2(set({ 'x-kubernetes-list-type': 'set' }))] },
      ['apply v2 one', { a: '1', b: ['x'] }],
      ['apply v2 one', { a: '1', b: [] }],
      ['apply v2 one', { a: '1' }],
    ],
    outcomes: ['one', 'one', 'one'],
  },
];

type Send = (
  method: string,
  path: string,
  body?: Json,
  headers?: Record<string, string>,
) => Promise<{ status: number; body: Json }>;

const applying = { 'content-type': 'application/apply-patch+yaml' };
const merging = { 'content-type': 'application/merge-patch+json' };
const patching = { 'content-type': 'application/json-patch+json' };
const asTable = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };

/** Runs a case in an API group of its own, and returns its outcomes. */
export async function runApplyCase(
  one: ApplyCase,
  send: Send,
  waitUntil: (isReady: () => Promise<boolean>) => Promise<unknown>,
): Promise<ApplyCase['outcomes']> {
  const group = `case${applyCases.indexOf(one)}.example.com`;
  const outcomes: (number | string)[] = [];
  for (const [index, step] of one.steps.entries()) {
    if ('versions' in step) {
      // The column shows when the server has begun to use this definition.
      const column = { name: `step-${index}`, type: 'string', jsonPath: '.spec.a' };
      const versions = step.versions.map((each) => ({ ...each, additionalPrinterColumns: [column] }));
      const body = { ...definition(versions, { group }), metadata: { name: `odds.${group}` } };
      await (index === 0
        ? send('POST', definitions, body)
        : send('PATCH', `${definitions}/odds.${group}`, body, merging));
      const getTable = () => send('GET', `/apis/${group}/v2/odds`, undefined, asTable);
      await waitUntil(async () => JSON.stringify(await getTable()).includes(column.name));
      continue;
    }
    const [verb, name, manager] = step[0].split(' ');
    const path = `/apis/${group}/${name}/odds/a?fieldManager=${manager}`;
    const sent = odd(step[1], { apiVersion: `${group}/${name}` });
    const migration = [
      { op: 'replace', path: '/metadata/managedFields/0/apiVersion', value: sent['apiVersion'] },
    ];
    const { status, body } = await {
      apply: () => send('PATCH', `${path}&force=true`, sent, applying),
      merge: () => send('PATCH', path, sent, merging),
      migrate: () => send('PATCH', path, migration, patching),
    }[verb]();
    const entries: Json[] = body['metadata'].managedFields ?? [];
    outcomes.push(
      status < 300
        ? entries
            .map((entry) => entry['manager'])
            .toSorted()
            .join(' ')
        : status,
    );
  }
  return outcomes;
}
