import { expect, it, vi } from 'vitest';

import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { services } from '../../../src/etcd/proto/services.ts';
import { GrpcChannel } from '../../../src/grpc/channel.ts';
import type { MessageType } from '../../../src/grpc/message-type.ts';
import { scenarioSourceOf } from '../../../sim/dispatch/source.ts';

/** What no workload of the swarm sends, each with the reason. A method stands for its options too. */
const notSent: Record<string, string> = {
  'AlarmRequest.alarm=CORRUPT':
    '`store-responses` takes every such alarm for a finding of the corruption check',
  'AuthUserAddRequest.hashedPassword': 'the store ignores it, as etcd does for a request from a client',
  'AuthUserChangePasswordRequest.hashedPassword':
    'the store ignores it, as etcd does for a request from a client',
  'Health/Check': 'it returns a constant; `requests` checks /health and /readyz, which depend on the member',
  'Health/Watch': 'as Health/Check',
  'ServerReflection/ServerReflectionInfo': 'it returns constant descriptors, which no fault can affect',
};

const methods = new Map(
  services.flatMap(({ name, methods: own }) =>
    own.map((method) => [`/${name}/${method.name}`, method] as const),
  ),
);
const shortName = (name: string) => name.split('.').at(-1)!;

/**
 * Yields the fields of a message and the nonzero values of its enums: all of them, or those that `value` sets. An
 * option is named by its message, so it counts once, even if several methods contain that message.
 */
function* optionsOf(type: MessageType<object>, value?: object, seen = new Set<object>()): Generator<string> {
  if (value === undefined && seen.has(type)) return;
  seen.add(type);
  for (const field of type.fields) {
    const name = `${shortName(type.name)}.${field.protoName}`;
    const given = value?.[field.property];
    for (const item of value !== undefined && field.repeated ? given : [given]) {
      const isSet = field.oneof === undefined ? Boolean(item) && item.length !== 0 : item !== undefined;
      if (value !== undefined && !isSet) continue;
      yield name;
      if (typeof field.type === 'function') yield* optionsOf(field.type(), item, seen);
      else if (typeof field.type === 'object')
        for (const [label, number] of Object.entries(field.type.values))
          if (number !== 0 && (value === undefined || item === number)) yield `${name}=${label}`;
    }
  }
}

/** Records the methods and options of all well-formed requests from now on. */
function recordRequests(): Set<string> {
  const sent = new Set<string>();
  const record = (path: string, bytes: Uint8Array) => {
    const { request } = methods.get(path)!;
    let value: object;
    try {
      value = request.decode(bytes);
    } catch {
      return;
    }
    for (const name of [shortName(path), ...optionsOf(request, value)]) sent.add(name);
  };
  // oxlint-disable-next-line typescript/unbound-method
  const { unary, stream } = GrpcChannel.prototype;
  vi.spyOn(GrpcChannel.prototype, 'unary').mockImplementation(function (path, bytes, ...rest) {
    record(path, bytes);
    return unary.call(this, path, bytes, ...rest);
  });
  vi.spyOn(GrpcChannel.prototype, 'stream').mockImplementation(function (path, ...rest) {
    const call = stream.call(this, path, ...rest);
    const send = call.send.bind(call);
    call.send = (bytes) => {
      record(path, bytes);
      return send(bytes);
    };
    return call;
  });
  return sent;
}

/** Names the workloads of a scenario that use gRPC, and their options without the numbers. */
function featuresOf(workloads: object): string[] {
  const usesLinks = (name, { client }) =>
    ['kv', 'watch', 'lease', 'lock'].includes(name) && client !== 'grpc';
  return Object.entries(workloads)
    .filter(([name, options]) => !usesLinks(name, options))
    .flatMap(([name, options]) =>
      Object.entries(options).flatMap(([option, value]) =>
        [value].flat().map((one) => `${name} ${option} ${String(one).replace(/^\d.*/, '')}`),
      ),
    );
}

it('sends every RPC of the store and every option of a request, or states why not', async () => {
  const sent = recordRequests();
  const missing = () =>
    [...methods].flatMap(([path, { request }]) =>
      sent.has(shortName(path))
        ? [...optionsOf(request)].filter((name) => !sent.has(name))
        : [shortName(path)],
    );
  const features = new Set<string>();
  // Only the workloads that have a new option are run, and without faults.
  for (let seed = 1; seed <= 2000 && missing().some((name) => !(name in notSent)); seed++) {
    // One run may not choose a rare call, so each option gets further runs until nothing is missing.
    if (seed % 500 === 0) features.clear();
    const scenario = loadScenario(scenarioSourceOf({ type: 'swarm', scope: 'store' }), seed);
    const added = featuresOf(scenario.workload).filter((feature) => !features.has(feature));
    if (added.length === 0) continue;
    for (const feature of added) features.add(feature);
    const workload = Object.fromEntries(
      Object.entries(scenario.workload).filter(([name]) => added.some((one) => one.startsWith(`${name} `))),
    );
    const phases = { hungDiskMillis: undefined, faultyMinorityMillis: undefined };
    await runTimedSimulation(
      { ...scenario, workload, timeline: [], expect: { ...scenario.expect, ...phases } },
      { seed },
    );
  }
  expect([...new Set(missing())].toSorted()).toEqual(Object.keys(notSent).toSorted());
}, 900_000);
