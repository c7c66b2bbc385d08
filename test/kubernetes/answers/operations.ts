import type { Mutation } from '../../api/specimens/mutations.ts';

/** A kind of request that changes a stored object into one of its mutations. */
interface Way {
  /** Defaults to PUT. */
  readonly method?: 'PATCH';
  /** Kinds without this subresource are skipped. */
  readonly subresource?: string;
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Whether the mutation is applied to the original specimen instead of the stored object. */
  readonly isOfSpecimen?: boolean;
  readonly takes: (mutation: Mutation, index: number) => boolean;
}

const isOfStatus = ({ path }: Mutation): boolean => path[0] === 'status';
export const isOutsideStatus = (mutation: Mutation): boolean => !isOfStatus(mutation);

const below =
  (place: RegExp): Way['takes'] =>
  ({ path }) =>
    place.test(path.join('.'));

/** Requests that go through update validation each take a quarter of the mutations. */
const fourth =
  (which: number): Way['takes'] =>
  (mutation, index) =>
    index % 4 === which && isOutsideStatus(mutation);

const asTable = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
const applying = {
  method: 'PATCH',
  headers: { 'content-type': 'application/apply-patch+yaml' },
  isOfSpecimen: true,
} as const;

export const ways: Readonly<Record<string, Way>> = {
  update: { takes: isOutsideStatus },
  status: { subresource: 'status', takes: isOfStatus },
  apply: { ...applying, takes: fourth(0) },
  force: { ...applying, query: '&force=true', takes: fourth(1) },
  merge: {
    method: 'PATCH',
    headers: { 'content-type': 'application/strategic-merge-patch+json' },
    isOfSpecimen: true,
    takes: fourth(2),
  },
  row: { headers: asTable, query: '&includeObject=None', takes: fourth(3) },
  'status-row': { subresource: 'status', headers: asTable, query: '&includeObject=None', takes: isOfStatus },
  'status-apply': {
    ...applying,
    subresource: 'status',
    takes: (mutation, index) => index % 2 === 0 && isOfStatus(mutation),
  },
  resize: {
    subresource: 'resize',
    takes: below(/^spec\.(resources|\w*[cC]ontainers(\.\d(\.(name|image|res.*))?)?$)/),
  },
  debug: { subresource: 'ephemeralcontainers', takes: below(/^spec\.ephemeralContainers/) },
  approval: { subresource: 'approval', takes: () => true },
  finalize: { subresource: 'finalize', takes: () => true },
};
