import { hostPortsConflict } from '../../api/pods/host-ports.ts';
import { unschedulable, type Plugin } from '../framework.ts';

const portConflict = unschedulable("node(s) didn't have free ports for the requested pod ports");

/** Rejects nodes on which one of the pod's host ports is already in use. */
export const nodePorts: Plugin = {
  name: 'NodePorts',
  reads: 'resources',
  filter({ hostPorts }, node) {
    if (hostPorts.length === 0) return undefined;
    for (const { shape } of node.entries.values()) {
      for (const used of shape.hostPorts) {
        if (hostPorts.some((requested) => hostPortsConflict(requested, used))) return portConflict;
      }
    }
    return undefined;
  },
};
