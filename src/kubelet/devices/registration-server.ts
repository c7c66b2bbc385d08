import { GrpcServer } from '../../grpc/server.ts';
import { transientMillisMax } from '../../platform/lasting-errors.ts';
import type { Listener } from '../../platform/network.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { containFailure, problemOf } from '../failures.ts';
import { PluginError } from '../plugins/plugin-client.ts';
import type { PluginHandler } from '../plugins/registration.ts';
import { unaryMethodsOf } from '../plugins/unary-methods.ts';
import { checkRelativePath } from '../pod/paths.ts';
import { removeIfExists } from '../runtime/files.ts';
import type { DeviceContext } from './context.ts';
import { kubeletService } from './messages.ts';

/** How long a rejected registration is reported. A plugin that exits after it is restarted within this time. */
const reportedMillis = 6 * 60_000;

/** Serves kubelet.sock from when its directory exists until `signal` aborts. */
export async function serveRegistration(
  context: DeviceContext,
  register: PluginHandler,
  signal: AbortSignal,
): Promise<void> {
  const { platform, socketDirectory, retryMillis } = context;
  do {
    try {
      if (!(await platform.disk.exists(socketDirectory))) continue;
      await removeSockets(context);
      const listener = await listen(context, register, signal);
      platform.lastingErrors?.clear('device plugins', socketDirectory);
      await new Wakeup(platform.clock).wait(Infinity, signal);
      return await listener.close();
    } catch (error) {
      const problem = containFailure(platform, 'background-task', error, { task: 'device plugin socket' });
      platform.lastingErrors?.publish({
        component: 'device plugins',
        object: socketDirectory,
        cause: problem,
        lifetimeMillis: retryMillis + transientMillisMax,
      });
      platform.logger.warn('failed to listen for device plugins, retrying', { problem });
    }
  } while (await platform.clock.sleep(retryMillis, signal));
}

/** A plugin detects the kubelet's restart by the removal of its own socket, and then registers again. */
async function removeSockets({ platform: { disk, files }, socketDirectory }: DeviceContext): Promise<void> {
  for (const name of await disk.list(socketDirectory)) {
    const path = `${socketDirectory}/${name}`;
    if ((await files.describe(path, 'shown'))?.type === 'socket') await removeIfExists(disk, path);
  }
}

function listen(
  { platform, socketDirectory }: DeviceContext,
  register: PluginHandler,
  signal: AbortSignal,
): Promise<Listener> {
  const { logger, network } = platform;
  const methods = unaryMethodsOf(kubeletService, {
    async Register({ version, endpoint, resourceName: name }) {
      const plugin = { type: 'DevicePlugin', name, endpoint: `${socketDirectory}/${endpoint}` };
      try {
        if (endpoint === '' || checkRelativePath(endpoint) !== undefined)
          throw new PluginError(
            `invalid endpoint ${JSON.stringify(endpoint)}: expected the name of a socket in ${socketDirectory}`,
          );
        await register({ ...plugin, supportedVersions: [version] }, signal);
      } catch (error) {
        platform.lastingErrors?.publish({
          component: 'device plugins',
          object: name,
          cause: problemOf(error),
          lifetimeMillis: reportedMillis,
        });
        logger.warn('failed to register device plugin', { name, problem: problemOf(error) });
        throw error;
      }
      logger.info('plugin registered', plugin);
      platform.lastingErrors?.clear('device plugins', name);
      return {};
    },
  });
  const address = { host: `${socketDirectory}/kubelet.sock`, port: 0 };
  return network.streams.listen(address, new GrpcServer(platform, { methods }).accept);
}
