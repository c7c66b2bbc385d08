import { unresolvable, type Plugin } from '../framework.ts';

const otherNode = unresolvable("node(s) didn't match the requested node name");

/** Restricts a pod that specifies a node name to that node. */
export const nodeName: Plugin = {
  name: 'NodeName',
  preFilter: ({ nodeName: wanted }) =>
    wanted === undefined ? undefined : { filter: ({ name }) => (name === wanted ? undefined : otherNode) },
};
