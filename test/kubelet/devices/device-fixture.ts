import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { resolveCdi } from '../../../src/kubelet/devices/cdi.ts';
import { writeFileAtomically } from '../../../src/kubelet/runtime/files.ts';
import { root, withPlugins } from '../plugin-fixture.ts';
import { serveDevicePlugin } from '../../../sim/swarm/component/kubelet/device-plugin.ts';

export const gpu = 'example.com/gpu';
export const healthy = (ids: Iterable<string>) =>
  Object.fromEntries(Array.from(ids, (id) => [id, 'Healthy']));

/** Returns a container that requests `count` devices and keeps running. */
export function using(name: string, count: number, { resource = gpu, ...more } = {}) {
  const limits = { [resource]: String(count) };
  return { name, image: 'host', command: ['run'], resources: { limits, requests: limits }, ...more };
}

export function withDevices(work): Promise<void> {
  return withPlugins({ devicePlugins: { resolveCdi } }, (lab) => work({ ...lab, ...deviceTools(lab) }));
}

function deviceTools({ world: { platform }, apply, sleep, node, containerConfigs }) {
  async function servePlugin({ resourceName = gpu, ids = 'abcd', allocation = {}, ...handlers } = {}) {
    const Allocate = ({ containers: [request] }) => ({
      containers: [{ envs: [{ key: 'IDS', value: request.ids.join('') }], ...allocation }],
    });
    const plugin = await serveDevicePlugin(platform, {
      directory: `${root}/device-plugins`,
      resourceName,
      devices: healthy(ids),
      handlers: { Allocate, ...handlers },
    });
    await sleep(3);
    return plugin;
  }
  return {
    servePlugin,
    async startPlugin(options) {
      const plugin = await servePlugin(options);
      await plugin.register();
      await sleep(1);
      return plugin;
    },
    /** Creates a pod whose name is also its UID and its container's name. */
    run(name: string, count: number, { container = {}, ...spec } = {}) {
      apply(
        name,
        { does: 'run' },
        { metadata: { uid: name }, container: using(name, count, container), spec },
      );
      return sleep(7);
    },
    /** Returns `ALLOCATABLE/CAPACITY`. */
    offered: () => `${node().status.allocatable[gpu]}/${node().status.capacity[gpu]}`,
    /** Returns `CONTAINER=IDS` for each container that was created. */
    starts: () => containerConfigs().map(({ name, environment }) => `${name}=${environment.IDS ?? ''}`),
    async write(directory: string, name: string, content: unknown) {
      await platform.disk.makeDirectory(directory);
      await writeFileAtomically(
        platform.disk,
        directory,
        name,
        encodeUtf8(typeof content === 'string' ? content : JSON.stringify(content)),
      );
    },
  };
}
