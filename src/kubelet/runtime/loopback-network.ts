import type { Disk } from '../../platform/disk.ts';
import { AddressPool } from './address-pool.ts';
import { listIfExists, removeIfExists } from './files.ts';
import type { PodAddress, PodNetwork } from './pod-network.ts';
import { RuntimeError } from './runtime.ts';
import type { HostPort } from './runtime.ts';

/**
 * A pod network that needs no privileges. Pods share the host's network namespace, and each gets its own
 * address, from part of 127.0.0.0/8 if several nodes share a machine. A pod that listens on all addresses
 * takes that port from all other pods.
 *
 * Each allocation is an empty file named `ADDRESS_UID`. The files are not synced, because a power loss also
 * kills the pods.
 */
export class LoopbackNetwork implements PodNetwork {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #podCidr: string;
  readonly #pool: AddressPool;
  readonly #addresses = new Map<string, string>();

  /** `directory` is an absolute path that only this network uses. */
  static async open(disk: Disk, directory: string, podCidr: string): Promise<LoopbackNetwork> {
    const network = new LoopbackNetwork(disk, directory, podCidr);
    await disk.makeDirectory(directory);
    for (const name of await listIfExists(disk, directory)) {
      const [ip = '', uid = ''] = name.split('_', 2);
      // The pod CIDR may have changed since the address was allocated.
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
    // A pod that listens on all addresses already has its port on the host. A different host port would need
    // forwarding.
    const port = hostPorts.find(({ hostPort, containerPort }) => hostPort !== containerPort);
    if (port !== undefined) {
      const message = `cannot map hostPort ${port.hostPort} to container port ${port.containerPort}: pods on this node share the host's network, so the ports must be equal`;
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
