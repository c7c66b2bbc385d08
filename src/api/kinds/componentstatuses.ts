import { listOf, mapOf, textOf } from '../formats/json.ts';
import { nameOf } from './cells.ts';
import { defineView } from './define.ts';
import type { View } from './define.ts';

/**
 * ComponentStatuses report the health of control plane components. Health endpoints and metrics have replaced
 * them.
 */
export const componentStatuses: View = defineView('v1', 'componentstatuses', {
  deprecation: 'v1 ComponentStatus is deprecated in v1.19+',
  cells(object) {
    const health = listOf(object['conditions'])
      .map(mapOf)
      .find(({ type }) => type === 'Healthy');
    const status = health === undefined ? 'Unknown' : health['status'] === 'True' ? 'Healthy' : 'Unhealthy';
    return [nameOf(object), status, textOf(health?.['message']), textOf(health?.['error'])];
  },
});
