import type { Mutation } from '../../api/specimens/mutations.ts';

/** A kind of request that changes a stored object into one of its mutations. */
interface Operation {
  /** Defaults to PUT. */
  readonly method?: 'PATCH';
  /** Kinds without this subresource are skipped. */
  readonly subresource?: string;
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Whether the mutation is applied to the original specimen instead of the stored object. */
  readonly isOfSpecimen?: boolean;
  readonly accepts: (mutation: Mutation, index: number) => boolean;
}

const isOfStatus = ({ path }: Mutation): boolean => path[0] === 'status';
export const isOutsideStatus = (mutation: Mutation): boolean => !isOfStatus(mutation);

const below =
  (pattern: RegExp): Operation['accepts'] =>
  ({ path }) =>
    pattern.test(path.join('.'));

/** Requests that go through update validation each take a quarter of the mutations. */
const fourth =
  (which: number): Operation['accepts'] =>
  (mutation, index) =>
    index % 4 === which && isOutsideStatus(mutation);

const asTable = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
const applying = {
  method: 'PATCH',
  headers: { 'content-type': 'application/apply-patch+yaml' },
  isOfSpecimen: true,
} as const;

export const operations: Readonly<Record<string, Operation>> = {
  update: { accepts: isOutsideStatus },
  status: { subresource: 'status', accepts: isOfStatus },
  apply: { ...applying, accepts: fourth(0) },
  force: { ...applying, query: '&force=true', accepts: fourth(1) },
  merge: {
    method: 'PATCH',
    headers: { 'content-type': 'application/strategic-merge-patch+json' },
    isOfSpecimen: true,
    accepts: fourth(2),
  },
  row: { headers: asTable, query: '&includeObject=None', accepts: fourth(3) },
  'status-row': {
    subresource: 'status',
    headers: asTable,
    query: '&includeObject=None',
    accepts: isOfStatus,
  },
  'status-apply': {
    ...applying,
    subresource: 'status',
    accepts: (mutation, index) => index % 2 === 0 && isOfStatus(mutation),
  },
  resize: {
    subresource: 'resize',
    accepts: below(/^spec\.(resources|\w*[cC]ontainers(\.\d(\.(name|image|res.*))?)?$)/),
  },
  debug: { subresource: 'ephemeralcontainers', accepts: below(/^spec\.ephemeralContainers/) },
  approval: { subresource: 'approval', accepts: () => true },
  finalize: { subresource: 'finalize', accepts: () => true },
};
