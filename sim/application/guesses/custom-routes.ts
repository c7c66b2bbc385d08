/** Finds the Service ports that a custom resource names, such as an IngressRoute, without knowing its kind. */

import { mapOf } from '../../../src/api/formats/json.ts';

interface PortUse {
  readonly service: string;
  readonly namespace: string | undefined;
  readonly port: number | string | undefined;
}

const address = /^(?:\w+:\/\/)?([a-z][\w-]*)(?:\.([\w-]+)(?:\.svc[\w.]*)?)?(?::(\d+))?(?:\/|$)/;

/** `value` is the resource's spec or a part of it. A map names a Service with a port, or with `kind: Service`. */
export function portUsesIn(value: unknown, home: string | undefined): readonly PortUse[] {
  if (typeof value !== 'object' || value === null) return [];
  const {
    kind,
    namespace: stated,
    name,
    service,
    serviceName,
    host,
    url,
    servicePort,
    port = servicePort,
  } = mapOf(value);
  const own = [name, service, serviceName, host, url].flatMap((text) => {
    const [, target, namespace = stated ?? home, suffix] =
      address.exec(typeof text === 'string' ? text : '') ?? [];
    const used = suffix ?? mapOf(port)['number'] ?? mapOf(port)['name'] ?? port;
    const isService = kind === undefined ? used !== undefined : kind === 'Service';
    return target !== undefined && isService
      ? ({ service: target, namespace, port: Number(used) || used } as PortUse)
      : [];
  });
  return [...own, ...Object.values(value).flatMap((item) => portUsesIn(item, home))];
}
