/** The host side of Go's js/wasm port, for one process. */

import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { parseIpv4 } from '../../../../src/base/ipv4.ts';
import type { Timer } from '../../../../src/platform/clock.ts';
import type { OutputStream } from '../../../../src/platform/processes.ts';
import { isClusterHost } from '../cluster-hosts.ts';
import type { GuestEnvironment, GuestProcess } from '../guest.ts';
import { goFetch } from './go-fetch.ts';
import { goFileSystem } from './go-files.ts';
import { GoMemory } from './go-memory.ts';
import { GoServers } from './go-servers.ts';
import { hookedFunctions, hookImport, type HookedFunction } from './hooks.ts';
import { isProbablePrime } from './probable-prime.ts';
import { valueImports, type GoImports } from './value-imports.ts';

export interface GoExports {
  readonly mem: { readonly buffer: ArrayBuffer; grow(pages: number): void };
  /** Starts the program. Like `resume`, it returns when all goroutines are blocked. */
  run(argc: number, argv: number): void;
  resume(): void;
  getsp(): number;
}

/** Creates an instance of a module that has hooks. */
export type InstantiateGo = (imports: { readonly gojs: GoImports }) => GoExports;

/** A call of a Go function by the host, as syscall/js reads it. Null reports that a timer has fired. */
type GoEvent = { readonly id: number; readonly args: readonly unknown[] } | null;

/** What the file that drydock adds to a package registers (sim/runner/go-overlay/support.go). */
interface Support {
  /** Delivers SIGTERM to package os/signal. */
  readonly terminate: () => void;
  /** Calls `abort` when the context of the http.Request at `address` ends, provided that it has this URL. */
  readonly followContext: (address: number, url: string, abort: () => void) => void;
  /** The offsets of the dialers in an http.Transport. */
  readonly dialerOffsets: readonly number[];
}

/** Go's linker leaves this part of the memory free for the arguments and the environment. */
const argumentArea = { start: 4096, end: 12_288 };
/** The number of syscall.SIGTERM on js/wasm. */
const terminateSignal = 6;
const panicExitCode = 2;
const panicLengthMax = 2000;

const pageBytes = 2 ** 16;
/** Go grows its memory in small steps, and V8 collects all its garbage after each. Unused pages cost nothing. */
const reservedBytesMax = 128 * 2 ** 20;

/** Unwinds the stack of a program that must not continue. */
class Halt extends Error {}

export class GoProcess implements GuestProcess {
  readonly #environment: GuestEnvironment;
  readonly #exit = Promise.withResolvers<number>();
  readonly exited = this.#exit.promise;
  /** Undefined once the program has ended, so that its memory can be freed. */
  #exports: GoExports | undefined;
  #memory: GoMemory | undefined;
  readonly #runtime = {
    _pendingEvent: null as GoEvent,
    _makeFuncWrapper:
      (id: number) =>
      (...args: unknown[]) =>
        this.#deliver({ id, args }),
  };
  /** The calls that arrived while the program was running. It has at most one for each goroutine. */
  readonly #events: GoEvent[] = [];
  #isRunning = false;
  readonly #timers = new Map<number, Timer>();
  #lastTimerId = 0;
  #lastNanos = 0;
  /** Advances with each reading of the wall clock, so that two readings differ. */
  #wallNanos = 0;
  #support: Support | undefined;
  /** The address of the http.Request that last entered a transport, until `fetch` is called. */
  #requestAddress: number | undefined;
  readonly #servers = new GoServers(() => this.#environment.portsChanged());
  /** Whether the next dial is that of an http.Transport, which uses its own dialer instead of `fetch`. */
  #isTransportDialing = false;
  /** Set from a dial that is being refused until the program is idle. */
  #isRefusing = false;
  /** Set by `user.Current`, which loggers call at startup, until it has looked for /etc/passwd. */
  #isLookingUpUser = false;
  /** The start of what Go's runtime has printed, which is where it reports a panic. */
  #runtimeOutput = '';

  constructor(instantiate: InstantiateGo, environment: GuestEnvironment) {
    this.#environment = environment;
    const exports = instantiate({
      gojs: { ...valueImports(() => this.#memory!), ...this.#runtimeImports() },
    });
    this.#exports = exports;
    const reservedBytes = Math.min(reservedBytesMax, environment.memoryLimitBytes / 4);
    exports.mem.grow(Math.max(0, Math.floor((reservedBytes - exports.mem.buffer.byteLength) / pageBytes)));
    this.#memory = new GoMemory(exports.mem, this.#globalObject(), this.#runtime);
    const argv = this.#writeArguments(this.#memory);
    if (argv !== undefined) {
      this.#enter(() => exports.run(environment.args.length + 1, argv));
      return;
    }
    environment.write(
      'stderr',
      'the arguments and the environment exceed 8 KiB, the limit of Go on js/wasm\n',
    );
    this.#end(1);
  }

  memoryBytes(): number {
    return this.#memory?.view.byteLength ?? 0;
  }

  get servers(): GoServers | undefined {
    return this.#servers.isSupported ? this.#servers : undefined;
  }

  /** Runs the program until it is idle. Calls of its functions wait until then, so it is never reentered. */
  #enter(first: () => void): void {
    this.#isRunning = true;
    try {
      first();
      while (this.#exports !== undefined && this.#events.length > 0) {
        this.#runtime._pendingEvent = this.#events.shift()!;
        this.#exports.resume();
      }
    } catch (error) {
      if (error instanceof Halt) return;
      const { name, message } = error as Error;
      // A trap of WebAssembly, or a recursion that the engine's stack cannot hold.
      if (name !== 'RuntimeError' && !message.includes('call stack size')) throw error;
      this.#environment.panic(this.#panicText() ?? message);
      this.#end(panicExitCode);
    } finally {
      this.#isRunning = false;
      this.#isRefusing = false;
      this.#requestAddress = undefined;
    }
  }

  #deliver(event: GoEvent): void {
    if (this.#exports === undefined) return;
    this.#events.push(event);
    if (!this.#isRunning) this.#enter(() => {});
  }

  #end(exitCode: number | undefined): void {
    this.#exports = undefined;
    this.#memory = undefined;
    if (exitCode !== undefined) this.#exit.resolve(exitCode);
  }

  #panicText(): string | undefined {
    return /^(?:panic|fatal error): ([^]*)/m.exec(this.#runtimeOutput)?.[1]?.trim();
  }

  /** Writes the strings and their pointers as C does, and returns the address of the pointers if all fits. */
  #writeArguments(memory: GoMemory): number | undefined {
    const { name, args, env } = this.#environment;
    // Manifests often derive GOMAXPROCS from the CPUs, but Go crashes if it tries to start a second thread.
    const variables = 'GOMAXPROCS' in env ? { ...env, GOMAXPROCS: '1' } : env;
    const lists = [[name, ...args], Object.entries(variables).map(([key, value]) => `${key}=${value}`)];
    const pointers: number[] = [];
    let at = argumentArea.start;
    for (const list of lists) {
      for (const bytes of list.map((text) => encodeUtf8(`${text}\0`))) {
        if (at + bytes.length > argumentArea.end) return undefined;
        memory.bytesAt(at, bytes.length).set(bytes);
        pointers.push(at);
        at += bytes.length;
      }
      pointers.push(0);
    }
    const argv = Math.ceil(at / 8) * 8;
    if (argv + 8 * pointers.length > argumentArea.end) return undefined;
    for (const [i, pointer] of pointers.entries()) memory.setInteger(argv + 8 * i, pointer);
    return argv;
  }

  #globalObject(): object {
    const environment = this.#environment;
    const write = (stream: OutputStream, bytes: Uint8Array): void => {
      const text = decodeUtf8(bytes);
      environment.write(stream, text);
      // controller-runtime and client-go recover from a panic of a reconciler or a handler, and log this.
      const recovered = text.indexOf('Observed a panic');
      if (recovered >= 0) environment.panic(text.slice(recovered, recovered + panicLengthMax).trim());
    };
    const isExpected = (path: string): boolean => {
      const wasLookingUpUser = this.#isLookingUpUser;
      this.#isLookingUpUser = false;
      return wasLookingUpUser && path === '/etc/passwd';
    };
    const { fs, resolve, cwd, chdir } = goFileSystem(environment, write, isExpected);
    const ids = ['getuid', 'getgid', 'geteuid', 'getegid'].map((name) => [name, () => -1]);
    return {
      ...goFetch(environment, (url, abort) => this.#fetched(url, abort)),
      Object: () => ({}),
      Array: (length: number) => Array.from({ length }),
      Uint8Array: (length: number) => new Uint8Array(length),
      Date: () => ({ getTimezoneOffset: () => 0 }),
      console: { error: (text: unknown) => environment.write('stderr', `${String(text)}\n`) },
      fs,
      path: { resolve },
      process: {
        ...Object.fromEntries(ids),
        argv0: environment.name,
        pid: 1,
        ppid: 0,
        cwd,
        chdir,
        umask: () => 0o022,
        getgroups: () => [],
      },
      ...this.#servers.globals,
      drydockStandIn: (name: string) => environment.calledStandIn(name),
      drydockRegister: (
        terminate: () => void,
        followContext: Support['followContext'],
        ...dialerOffsets: number[]
      ) => {
        this.#support = { terminate, followContext, dialerOffsets };
      },
    };
  }

  /** The imports of Go's runtime. As in value-imports.ts, `at` is the address of the first argument. */
  #runtimeImports(): GoImports {
    const environment = this.#environment;
    const { clock, random } = environment;
    const functions: Record<string, (m: GoMemory, at: number) => void> = {
      wasmExit: (m, at) => {
        const code = m.view.getInt32(at, true);
        const panic = code === panicExitCode ? this.#panicText() : undefined;
        if (panic !== undefined) environment.panic(panic);
        this.#end(code & 255);
      },
      wasmWrite: (m, at) => {
        const text = decodeUtf8(m.bytesAt(m.integer(at + 8), m.view.getInt32(at + 16, true)));
        if (text === 'panic: ' || text === 'fatal error: ') this.#runtimeOutput = '';
        if (this.#runtimeOutput.length < panicLengthMax) this.#runtimeOutput += text.slice(0, panicLengthMax);
        environment.write(m.integer(at) === 1 ? 'stdout' : 'stderr', text);
      },
      nanotime1: (m, at) => {
        this.#lastNanos = Math.max(this.#lastNanos + 1, Math.round(clock.monotonicMillis() * 1e6));
        m.setInteger(at, this.#lastNanos);
      },
      walltime: (m, at) => {
        const millis = clock.wallMillis();
        m.setInteger(at, Math.floor(millis / 1000));
        m.view.setInt32(at + 8, (millis % 1000) * 1e6 + (this.#wallNanos++ % 1e6), true);
      },
      scheduleTimeoutEvent: (m, at) => {
        const id = ++this.#lastTimerId;
        const fire = (): void => {
          this.#timers.delete(id);
          this.#deliver(null);
        };
        this.#timers.set(id, clock.setTimer(Math.max(0, m.integer(at)), fire));
        m.view.setInt32(at + 8, id, true);
      },
      clearTimeoutEvent: (m, at) => {
        const id = m.view.getInt32(at, true);
        this.#timers.get(id)?.cancel();
        this.#timers.delete(id);
      },
      getRandomData: (m, at) => m.bytes(at).set(random.bytes(m.integer(at + 8))),
    };
    const imports = Object.entries(functions).map(([name, run]) => [
      `runtime.${name}`,
      (sp: number) => run(this.#memory!, (sp >>> 0) + 8),
    ]);
    return {
      ...Object.fromEntries(imports),
      [hookImport]: (sp) => {
        const hooked = hookedFunctions[sp];
        if (hooked === undefined) this.#memoryGrew();
        else this.#called(hooked, this.#memory!, (this.#exports!.getsp() >>> 0) + 8);
      },
    };
  }

  /**
   * Go's port ignores a request's context once the response has begun, so a cancelled watch would not end. The
   * address is still valid when the call is delivered, because the request waits for a later event.
   */
  #fetched(url: string, abort: () => void): void {
    const address = this.#requestAddress;
    this.#requestAddress = undefined;
    if (address !== undefined && /[?&](watch|follow)=/.test(url))
      this.#support?.followContext(address, url, abort);
  }

  #memoryGrew(): void {
    this.#memory!.refresh();
    if (this.memoryBytes() <= this.#environment.memoryLimitBytes) return;
    this.#environment.exceedMemoryLimit();
    this.#halt();
  }

  /** Stops the program at once. The run has failed, so it needs no exit code. */
  #halt(): never {
    this.#end(undefined);
    throw new Halt();
  }

  /** Handles a dial of the address whose string is at `at`. */
  #dialed(m: GoMemory, at: number): void {
    const address = m.string(at);
    const host = address.replace(/:\w*$/, '');
    const isApi = host === this.#environment.env['KUBERNETES_SERVICE_HOST'];
    const isTransport = this.#isTransportDialing;
    this.#isTransportDialing = false;
    if (isApi && isTransport) {
      this.#environment.escape(
        'open its own connection to the API server (custom dialers and TLS settings in a .wasm file do)',
      );
      this.#halt();
    }
    this.#isRefusing = true;
    if (host === address && m.string(at - 16) !== 'unix')
      return this.#environment.invalidCall(`dial "${address}", which has no port`);
    // The lookup of a name fails, and the network inside the module has only the program's own servers.
    if (!isApi && !isClusterHost(host)) return this.#environment.deny(`connect to ${address}`);
    this.#environment.refused(host);
    // Without its host, the address needs no DNS, and the network inside the module refuses the connection.
    const hostBytes = encodeUtf8(host).length;
    m.setInteger(at, m.integer(at) + hostBytes);
    m.setInteger(at + 8, m.integer(at + 8) - hostBytes);
  }

  /** Handles a lookup of the host whose string is at `at`. Some clients resolve a name before they dial. */
  #lookedUp(m: GoMemory, at: number): void {
    const host = m.string(at);
    if (parseIpv4(host) !== undefined || /^(localhost)?$|:/.test(host)) return;
    if (isClusterHost(host)) this.#environment.refused(host);
    else if (!this.#isRefusing) this.#environment.deny(`look up ${host} in DNS`);
    // For an empty name, Go returns "no such host" without a query.
    m.setInteger(at + 8, 0);
  }

  /** Handles a hook. `at` is the address of the function's first argument. */
  #called(hooked: HookedFunction, m: GoMemory, at: number): void {
    const support = this.#support;
    switch (hooked) {
      case 'net.__Dialer_.DialContext':
        // The address follows the receiver, the context and the network.
        return this.#dialed(m, at + 40);
      case 'net.__Resolver_.LookupHost':
        return this.#lookedUp(m, at + 24);
      case 'net.__Resolver_.lookupIPAddr':
        return this.#lookedUp(m, at + 40);
      case 'crypto_internal_fips140_rsa.isPrime':
        return m.view.setUint8(at + 24, Number(isProbablePrime(m.bytes(at))));
      case 'net.__UDPConn_.writeTo':
        return this.#environment.deny('send a UDP datagram');
      case 'os_user.current':
        this.#isLookingUpUser = true;
        return;
      case 'net.fakeConnect':
        return this.#isRefusing ? undefined : this.#environment.deny('open a network connection');
      case 'net.__sysListener_.listenTCPProto':
        // The address follows the receiver and the context.
        return this.#servers.listened(m, m.integer(at + 24));
      case 'net_http.__Server_.Serve':
        return this.#servers.served(m, at);
      case 'net_http.__Transport_.dialConn':
        this.#isTransportDialing = true;
        return;
      case 'os_exec.__Cmd_.Start':
        return this.#environment.deny(`start the program ${m.string(m.integer(at))}`);
      case 'net_http.__Transport_.RoundTrip':
        this.#requestAddress = m.integer(at + 8);
        // A transport uses `fetch` only if it has no dialer.
        for (const offset of support?.dialerOffsets ?? []) m.setInteger(m.integer(at) + offset, 0);
        return;
      case 'os_signal.signal_enable':
        if (support !== undefined && m.view.getUint32(at, true) === terminateSignal)
          this.#environment.onTerminate(() => support.terminate());
    }
  }
}
