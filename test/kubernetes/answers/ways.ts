import type { Mutation } from '../../api/specimens/mutations.ts';

/** How a stored object is asked to become a mutation of itself. */
interface Way {
  /** Default PUT. */
  readonly method?: 'PATCH';
  /** Kinds without it are not asked. */
  readonly subresource?: string;
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Whether what is changed and sent is the specimen as its author wrote it, and not what the server has made of it. */
  readonly isOfSpecimen?: boolean;
  readonly takes: (mutation: Mutation, index: number) => boolean;
}

const isOfStatus = ({ path }: Mutation): boolean => path[0] === 'status';
export const isOutsideStatus = (mutation: Mutation): boolean => !isOfStatus(mutation);

const below =
  (place: RegExp): Way['takes'] =>
  ({ path }) =>
    place.test(path.join('.'));

/** Ways that end in the rules of an update share the mutations among them. */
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
