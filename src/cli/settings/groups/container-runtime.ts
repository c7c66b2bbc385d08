import { runtimeChoices } from '../../../host/runtime/runtime-name.ts';
import { group, optional } from '../setting.ts';
import { choice, text } from '../value-types.ts';

export const containerRuntime = group('Container runtime', {
  runtime: optional(
    choice('name', runtimeChoices),
    'container runtime: containerd; embedded, the default, with the strongest isolation that the host allows; an isolation level, for the embedded runtime at that level; or auto, which prefers containerd if it is running',
  ),
  'container-runtime-endpoint': optional(
    text('socket'),
    'containerd socket (default: $CONTAINER_RUNTIME_ENDPOINT, otherwise the standard paths)',
  ),
});
