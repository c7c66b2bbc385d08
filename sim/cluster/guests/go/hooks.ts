/**
 * Go's js/wasm port handles sockets, processes and signals inside the module, where the host cannot see them. A
 * few instructions at the start of some functions of the standard library report these calls to the host.
 */

import { concatBytes, decodeUtf8 } from '../../../../src/base/bytes.ts';

const certWatcher = 'sigs.k8s.io_controller_runtime_pkg_certwatcher';

/**
 * The functions that return zero values at once, with the offset and the size in bytes of their results.
 * controller-runtime's certificate watcher needs fsnotify, which fails on js/wasm. No TLS handshake ever asks it for a
 * certificate, so the webhook server's readiness check, which is a handshake, is skipped too.
 */
const skippedFunctions: Readonly<Record<string, readonly [offset: number, size: number]>> = {
  [`${certWatcher}.New`]: [32, 24],
  [`${certWatcher}.__CertWatcher_.Start`]: [24, 16],
  [`${certWatcher}.__CertWatcher_.RegisterCallback`]: [16, 0],
  'sigs.k8s.io_controller_runtime_pkg_webhook.__DefaultServer_.StartedChecker.func1': [8, 16],
};

const remoteCommand = 'k8s.io_client_go_tools_remotecommand';

/** The functions that jump to another with the same signature, if the module has it (sim/runner/go-overlay/). */
const redirectedFunctions: Readonly<Record<string, string>> = {
  [`${remoteCommand}.__spdyStreamExecutor_.StreamWithContext`]: 'main.drydockExecSPDY',
  [`${remoteCommand}.__wsStreamExecutor_.StreamWithContext`]: 'main.drydockExecSocket',
  // Older versions of client-go have only this executor.
  [`${remoteCommand}.__streamExecutor_.StreamWithContext`]: 'main.drydockExecSPDY',
  [`${remoteCommand}.__streamExecutor_.Stream`]: 'main.drydockExecWithoutContext',
  'net.__TCPListener_.Close': 'main.drydockCloseListener',
  'main.drydockDecodeStatus': `${remoteCommand}.__errorDecoderV4_.decode`,
};

/** The hooked functions, named as in the module's name section. */
export const hookedFunctions = [
  'crypto_internal_fips140_rsa.isPrime',
  'net.__Dialer_.DialContext',
  'net.__Resolver_.LookupHost',
  'net.__Resolver_.lookupIPAddr',
  'net.__UDPConn_.writeTo',
  'net.__sysListener_.listenTCPProto',
  'net.fakeConnect',
  'net_http.__Server_.Serve',
  'net_http.__Transport_.RoundTrip',
  'net_http.__Transport_.dialConn',
  'os_exec.__Cmd_.Start',
  'os_signal.signal_enable',
  'os_user.current',
] as const;

export type HookedFunction = (typeof hookedFunctions)[number];

/** The hooked functions that return after the hook, which writes their results. */
const hostFunctions: ReadonlySet<string> = new Set<HookedFunction>(['crypto_internal_fips140_rsa.isPrime']);

/**
 * A hook calls this import with its index in `hookedFunctions` in place of the stack pointer, which is never
 * that low. A new import would change the index of every function.
 */
export const hookImport = 'runtime.resetMemoryDataView';

const headerBytes = 8;
const sectionIds = { custom: 0, imports: 2, code: 10 };

/** Reads the binary format of WebAssembly. */
class Reader {
  readonly #bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.at = at;
  }

  /** Reads an unsigned LEB128 number. @throws RangeError at the end of the module */
  number(): number {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.at++];
      if (byte === undefined) throw new RangeError('it is truncated');
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }

  /** Skips bytes that are prefixed with their length, and returns where they start. */
  skip(): number {
    const length = this.number();
    this.at += length;
    return this.at - length;
  }

  name(): string {
    return decodeUtf8(this.#bytes.subarray(this.skip(), this.at));
  }
}

interface Section {
  readonly id: number;
  /** The offset of its length. */
  readonly lengthAt: number;
  readonly start: number;
  readonly end: number;
}

/**
 * Returns a Go js/wasm module with hooks. A module that was linked with `-s` has no names, and gets none.
 *
 * @throws RangeError if it is malformed or is another kind of module
 */
export function insertHooks(module: Uint8Array): Uint8Array {
  if (decodeUtf8(module.subarray(0, 4)) !== '\0asm') throw new RangeError('it is not a WebAssembly module');
  const sections: Section[] = [];
  for (const reader = new Reader(module, headerBytes); reader.at < module.length;) {
    sections.push({ id: reader.number(), lengthAt: reader.at, start: reader.skip(), end: reader.at });
    if (reader.at > module.length) throw new RangeError('it is truncated');
  }
  const imports = readImports(
    module,
    sections.find(({ id }) => id === sectionIds.imports),
  );
  const code = sections.find(({ id }) => id === sectionIds.code);
  if (code === undefined || !imports.includes(hookImport)) throw new RangeError('Go did not build it');
  const names = findFunctions(module, sections, [
    ...hookedFunctions,
    ...Object.keys(skippedFunctions),
    ...Object.entries(redirectedFunctions).flat(),
  ]);
  const rewrite = (name: string, body: Uint8Array): Uint8Array => {
    const hook = hookedFunctions.indexOf(name as HookedFunction);
    if (hook >= 0)
      return withHook(
        hostFunctions.has(name) ? zeroResultsBody(0, 0) : body,
        hook,
        imports.indexOf(hookImport),
      );
    const results = skippedFunctions[name];
    if (results !== undefined) return zeroResultsBody(...results);
    const [target] = [...names].find(([, other]) => other === redirectedFunctions[name]) ?? [];
    return target === undefined ? body : jumpBody(target);
  };
  const parts: Uint8Array[] = [];
  const reader = new Reader(module, code.start);
  let copiedTo = code.start;
  for (let i = 0, count = reader.number(); i < count; i++) {
    const lengthAt = reader.at;
    const start = reader.skip();
    const name = names.get(imports.length + i);
    if (name === undefined) continue;
    const body = rewrite(name, module.subarray(start, reader.at));
    parts.push(module.subarray(copiedTo, lengthAt), encodeNumber(body.length), body);
    copiedTo = reader.at;
  }
  parts.push(module.subarray(copiedTo, code.end));
  const length = encodeNumber(parts.reduce((sum, part) => sum + part.length, 0));
  return concatBytes([module.subarray(0, code.lengthAt), length, ...parts, module.subarray(code.end)]);
}

/** Returns the names of the imported functions, in order. */
function readImports(module: Uint8Array, section: Section | undefined): readonly string[] {
  if (section === undefined) return [];
  const reader = new Reader(module, section.start);
  return Array.from({ length: reader.number() }, () => {
    const [from, name] = [reader.name(), reader.name()];
    if (from.startsWith('wasi')) throw new RangeError('it was built for WASI');
    if (from !== 'gojs') throw new RangeError(`it imports ${name} from ${from}`);
    // The kind of the import, and the index of its type.
    reader.number();
    reader.number();
    return name;
  });
}

/** Returns those of `wanted` that the module has, by the index of their function. */
function findFunctions(
  module: Uint8Array,
  sections: readonly Section[],
  wanted: readonly string[],
): ReadonlyMap<number, string> {
  const names = new Map<number, string>();
  const lengths = new Set(wanted.map(({ length }) => length));
  for (const { id, start } of sections) {
    const reader = new Reader(module, start);
    // Go writes only the subsection with the names of functions, whose ID is 1.
    if (id !== sectionIds.custom || reader.name() !== 'name' || reader.number() !== 1) continue;
    reader.number();
    for (let count = reader.number(); count > 0; count--) {
      const index = reader.number();
      const nameAt = reader.skip();
      if (!lengths.has(reader.at - nameAt)) continue;
      const name = decodeUtf8(module.subarray(nameAt, reader.at));
      if (wanted.includes(name)) names.set(index, name);
    }
  }
  return names;
}

/** The parameter of a Go function is 0 when it is called, and otherwise says where its goroutine resumes. */
function withHook(body: Uint8Array, hook: number, importIndex: number): Uint8Array {
  const reader = new Reader(body, 0);
  // Each group of locals has a count and a type.
  for (let numbers = 2 * reader.number(); numbers > 0; numbers--) reader.number();
  // local.get 0; i32.eqz; if; i32.const HOOK; call IMPORT; end
  const call = Uint8Array.of(0x20, 0, 0x45, 0x04, 0x40, 0x41, hook, 0x10, ...encodeNumber(importIndex), 0x0b);
  return concatBytes([body.subarray(0, reader.at), call, body.subarray(reader.at)]);
}

/** Returns the body of a Go function that only clears its results. Global 0 points to the return address. */
function zeroResultsBody(offset: number, size: number): Uint8Array {
  // global.get 0; i64.const 0; i64.store OFFSET
  const clear = (_: unknown, i: number) => [0x23, 0, 0x42, 0, 0x37, 3, ...encodeNumber(8 + offset + 8 * i)];
  // global.get 0; i32.const 8; i32.add; global.set 0; i32.const 0; end
  const leave = [0x23, 0, 0x41, 8, 0x6a, 0x24, 0, 0x41, 0, 0x0b];
  const localGroups = 0;
  return Uint8Array.of(localGroups, ...Array.from({ length: size / 8 }, clear).flat(), ...leave);
}

/** Returns the body of a Go function that leaves its arguments and its return address to another. */
function jumpBody(target: number): Uint8Array {
  // No locals; local.get 0; call TARGET; end
  return Uint8Array.of(0, 0x20, 0, 0x10, ...encodeNumber(target), 0x0b);
}

function encodeNumber(value: number): Uint8Array {
  return value < 128
    ? Uint8Array.of(value)
    : Uint8Array.of((value & 127) | 128, ...encodeNumber(value >>> 7));
}
