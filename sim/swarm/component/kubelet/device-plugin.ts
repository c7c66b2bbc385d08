import type { ServerCall } from '../../../../src/grpc/service.ts';
import { devicePluginService, kubeletService } from '../../../../src/kubelet/devices/messages.ts';
import { PluginClient } from '../../../../src/kubelet/plugins/plugin-client.ts';
import type { Handlers } from '../../../../src/kubelet/plugins/unary-methods.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { servePlugin } from '../../../cluster/cloud/serve-plugin.ts';

interface DevicePluginOptions {
  readonly directory: string;
  readonly resourceName: string;
  readonly devices: Readonly<Record<string, string>>;
  readonly handlers: Handlers<typeof devicePluginService>;
}

/** Serves a device plugin on a real or simulated host. `devices` has the health of each device, by ID. */
export async function serveDevicePlugin(
  platform: Platform,
  { directory, resourceName, devices, handlers }: DevicePluginOptions,
) {
  const endpoint = `${resourceName.split('/').at(-1)}.sock`;
  const socket = `${directory}/${endpoint}`;
  const listing = {
    open(call: ServerCall) {
      plugin.stream = call;
      plugin.list(devices);
      return { message() {}, halfClosed() {}, cancelled() {}, drained() {} };
    },
  };
  const streams = new Map([['/v1beta1.DevicePlugin/ListAndWatch', listing]]);
  const listener = await servePlugin(
    platform,
    socket,
    devicePluginService,
    { GetDevicePluginOptions: () => ({}), ...handlers },
    streams,
  );
  const plugin = {
    socket,
    stream: undefined as ServerCall | undefined,
    list(healths: typeof devices) {
      const listed = Object.entries(healths).map(([id, health]) => ({ id, health }));
      plugin.stream?.send(devicePluginService.methods.ListAndWatch[1].encode({ devices: listed }));
    },
    register(request = {}) {
      const client = new PluginClient(platform, `${directory}/kubelet.sock`, kubeletService);
      return client
        .call(
          'Register',
          { version: 'v1beta1', endpoint, resourceName, ...request },
          { timeoutMillis: 60_000 },
        )
        .finally(() => client.channel.close());
    },
    stop: () => listener.close(),
  };
  return plugin;
}
