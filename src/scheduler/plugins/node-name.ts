import { unresolvable, type Plugin } from '../framework.ts';

const nodeNameMismatch = unresolvable("node(s) didn't match the requested node name");

/** Restricts a pod that specifies a node name to that node. */
export const nodeName: Plugin = {
  name: 'NodeName',
  preFilter: ({ nodeName: requestedName }) =>
    requestedName === undefined
      ? undefined
      : { filter: ({ name }) => (name === requestedName ? undefined : nodeNameMismatch) },
};
