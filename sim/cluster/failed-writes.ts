import { mapOf, textOf } from '../../src/api/formats/json.ts';

/** How long a disk stays reserved after a failed request to attach it, including the next retry. */
const reservationMillis = 150_000;

/** Records the failed writes after which a component waits by design. */
export class FailedWrites {
  /** By attachment name, the disks that are reserved for a node, because a failed creation may still take effect or be retried. */
  readonly reservations = new Map<string, { readonly node: string; readonly untilMillis: number }>();
  /** By `namespace/name`, when the scheduler last failed to write the status of a pod. */
  readonly podStatusAtMillis = new Map<string, number>();

  /** Records the end of a request to create an attachment. Each retry renews a reservation. */
  attachmentEnded(attachment: unknown, status: number | undefined, atMillis: number): void {
    const { metadata, spec } = mapOf(attachment);
    const [name, node] = [textOf(mapOf(metadata)['name']), textOf(mapOf(spec)['nodeName'])];
    if ((status ?? 500) >= 400 || atMillis < (this.reservations.get(name)?.untilMillis ?? 0))
      this.reservations.set(name, { node, untilMillis: atMillis + reservationMillis });
  }

  requestEnded(user: string, path: string, status: number | undefined, atMillis: number): void {
    if (user !== 'system:kube-scheduler' || (status ?? 500) < 400) return;
    const [, namespace, name] = /\/namespaces\/([^/]+)\/pods\/([^/]+)\/status/.exec(path) ?? [];
    if (name !== undefined) this.podStatusAtMillis.set(`${namespace}/${name}`, atMillis);
  }
}
