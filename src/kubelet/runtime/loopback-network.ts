import type { Disk } from '../../platform/disk.ts';
import { AddressPool } from './address-pool.ts';
import { listIfExists, removeIfExists } from './files.ts';
import type { PodAddress, PodNetwork } from './pod-network.ts';
import { RuntimeError } from './runtime.ts';
import type { HostPort } from './runtime.ts';

/**
 * Pods on the host's own network, each with an address of its own: a part of 127.0.0.0/8 where several nodes share a machine. It needs no
 * rights. A pod is free to listen on all addresses, and then takes that port from the others.
 *
 * Disk: one empty file for each pod, named `ADDRESS_UID`. They are not synced: power loss ends the pods, too.
 */
export class LoopbackNetwork implements PodNetwork {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #podCidr: string;
  readonly #pool: AddressPool;
  readonly #addresses = new Map<string, string>();

  /** `directory` is absolute, and this network's alone. */
  static async open(disk: Disk, directory: string, podCidr: string): Promise<LoopbackNetwork> {
    const network = new LoopbackNetwork(disk, directory, podCidr);
    await disk.makeDirectory(directory);
    for (const name of await listIfExists(disk, directory)) {
      const [ip = '', uid = ''] = name.split('_', 2);
      // The block may be another one now.
      if (network.#pool.claim(ip)) network.#addresses.set(uid, ip);
      else await removeIfExists(disk, `${directory}/${name}`);
    }
    return network;
  }

  private constructor(disk: Disk, directory: string, podCidr: string) {
    this.#disk = disk;
    this.#directory = directory;
    this.#podCidr = podCidr;
    this.#pool = new AddressPool(podCidr);
  }

  async attach(uid: string, hostPorts: readonly HostPort[]): Promise<PodAddress> {
    // What listens on all addresses has its port on the host, too; another port would have to be forwarded.
    const port = hostPorts.find(({ hostPort, containerPort }) => hostPort !== containerPort);
    if (port !== undefined) {
      const message = `hostPort ${port.hostPort} leads to port ${port.containerPort} of the pod: that needs a pod network of its own, and pods of this node share the host's`;
      throw new RuntimeError('InvalidArgument', message);
    }
    const known = this.#addresses.get(uid);
    if (known !== undefined) return { ips: [known] };
    const ip = this.#pool.allocate();
    if (ip === undefined) {
      throw new RuntimeError('NoAddress', `all pod addresses of ${this.#podCidr} are in use`);
    }
    this.#addresses.set(uid, ip);
    try {
      await (await this.#disk.open(this.#pathOf(ip, uid), 'create')).close();
    } catch (error) {
      this.#addresses.delete(uid);
      this.#pool.release(ip);
      throw error;
    }
    return { ips: [ip] };
  }

  async detach(uid: string): Promise<void> {
    const ip = this.#addresses.get(uid);
    if (ip === undefined) return;
    await removeIfExists(this.#disk, this.#pathOf(ip, uid));
    this.#addresses.delete(uid);
    this.#pool.release(ip);
  }

  list(): Promise<ReadonlyMap<string, PodAddress>> {
    return Promise.resolve(new Map([...this.#addresses].map(([uid, ip]) => [uid, { ips: [ip] }])));
  }

  #pathOf(ip: string, uid: string): string {
    return `${this.#directory}/${ip}_${uid}`;
  }
}
