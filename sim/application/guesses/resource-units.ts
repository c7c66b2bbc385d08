import { mustParseQuantity, quantityMilliValue } from '../../../src/api/formats/quantity.ts';
import type { Container } from '../../../src/api/types/pod.ts';

const [mebibyte, gibibyte] = [1024 ** 2, 1024 ** 3];

/** Describes a quantity whose unit seems wrong. A large request is plausible if the other resource matches it. */
export function unitSlipOf({ resources: { requests, limits } = {} }: Container): string | undefined {
  const amountOf = (quantity: unknown = 0) => quantityMilliValue(mustParseQuantity(String(quantity))) / 1000;
  const { cpu, memory } = { ...limits, ...requests };
  const [cores, bytes] = [amountOf(cpu), amountOf(memory)];
  if (cores >= 100 && bytes < (cores * gibibyte) / 4) return `requests ${cores} cores, which few nodes have`;
  if (cores > 0 && bytes >= Math.max(cores, 1) * 128 * gibibyte)
    return `requests ${memory} of memory, which few nodes have, with a CPU request of only ${cpu}`;
  const tiny = [limits?.['memory'], memory].find((one) => amountOf(one) > 0 && amountOf(one) < mebibyte);
  return tiny === undefined ? undefined : `has a memory request or limit of ${amountOf(tiny)} bytes`;
}
