/** Supplies what a Go program lacks on js/wasm and in the simulator. The Go sources are in go-overlay/. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { packageDirectory } from '../../src/host/program.ts';
import type { GoPackage, GoToolchain } from './go-toolchain.ts';

interface StandIn {
  /** The file in go-overlay/ that is added to the package. */
  readonly source: string;
  /** Matches the source of a version that needs no stand-in. */
  readonly unless: RegExp;
  /** The package's files that the stand-in replaces. */
  readonly replaces?: readonly string[];
}

const fsnotify: StandIn = {
  source: 'fsnotify.go',
  unless: /^\s*Events\s+chan\b/m,
  replaces: ['backend_other.go', 'fsnotify_unsupported.go'],
};

const standIns: ReadonlyMap<string, StandIn> = new Map([
  ['github.com/fsnotify/fsnotify', fsnotify],
  ['github.com/mitchellh/go-ps', { source: 'ps.go', unless: /^func processes\(/m }],
  ['golang.org/x/sys/unix', { source: 'unix.go', unless: /^type Termios\b/m }],
  ['gopkg.in/fsnotify.v1', fsnotify],
]);
const standInFile = 'drydock.go';

/** The fields that syscall.SysProcAttr lacks on js/wasm. */
const processAttributes =
  'Chroot string; Credential *Credential; Setsid, Setpgid, Setctty, Noctty, Foreground bool; Ctty, Pgid int; Pdeathsig Signal';

function readSource(name: string): string {
  return readFileSync(join(packageDirectory, 'sim/runner/go-overlay', name), 'utf8');
}

/** The names sort first, so that their `init` runs before those of the main package's own files. */
export function addSupport(go: GoToolchain, directory: string): void {
  for (const name of ['exec.go', 'servers.go', 'support.go'])
    go.setFile(join(directory, `0drydock-${name}`), readSource(name));
}

export function completeSyscall(go: GoToolchain): void {
  const types = join(go.root, 'src/syscall/syscall_js.go');
  go.setFile(
    types,
    readFileSync(types, 'utf8').replace('type SysProcAttr struct {', `$& ${processAttributes}`),
  );
  go.setFile(join(go.root, 'src/syscall', standInFile), readSource('syscall.go'));
}

/** Adds a stand-in to each of `packages` that needs one and has none yet. */
export function addStandIns(go: GoToolchain, packages: readonly GoPackage[]): void {
  for (const found of packages) {
    const { ImportPath: path, Dir: original, GoFiles: files = [] } = found;
    const standIn = standIns.get(path);
    if (standIn === undefined || original === undefined || files.includes(standInFile)) continue;
    if (files.some((name) => standIn.unless.test(readFileSync(join(original, name), 'utf8')))) continue;
    const directory = go.editableDirectory(found);
    for (const name of standIn.replaces ?? []) go.setFile(join(directory, name), undefined);
    go.setFile(join(directory, standInFile), readSource(standIn.source));
  }
}

/**
 * If controller-runtime's manager stops during its start, it polls a cancelled context until its runnables are ready.
 * Without preemption they never are, so the loop gets a pause.
 */
export function pauseManagerLoop(go: GoToolchain, packages: readonly GoPackage[]): void {
  const name = 'runnable_group.go';
  const manager = packages.find(
    ({ ImportPath }) => ImportPath === 'sigs.k8s.io/controller-runtime/pkg/manager',
  );
  if (manager?.GoFiles?.includes(name) !== true) return;
  const text = readFileSync(join(manager.Dir!, name), 'utf8');
  const poll = 'if err := ctx.Err(); !errors.Is(err, context.Canceled) {';
  if (!text.includes(poll)) return;
  go.setFile(
    join(go.editableDirectory(manager), name),
    text
      .replace(/^package manager/m, '$&; import drydockTime "time"')
      .replace(poll, 'drydockTime.Sleep(10 * drydockTime.Millisecond); $&'),
  );
}

/**
 * Makes packages consist of the files that they have on Linux, which often need nothing that js/wasm lacks.
 * Returns whether that changes any of them.
 */
export function useLinuxFiles(go: GoToolchain, packages: readonly GoPackage[]): boolean {
  const paths = packages.map(({ ImportPath }) => ImportPath).filter((path) => !standIns.has(path));
  if (paths.length === 0) return false;
  let hasChanged = false;
  for (const linux of go.list(['-find', ...paths], { GOOS: 'linux', GOARCH: 'amd64' })) {
    const current = packages.find(({ ImportPath }) => ImportPath === linux.ImportPath)?.GoFiles ?? [];
    const wanted = linux.GoFiles ?? [];
    const added = wanted.filter((name) => !current.includes(name));
    if (added.length === 0 || linux.Module === undefined) continue;
    hasChanged = true;
    const directory = go.editableDirectory(linux);
    for (const name of [...added, ...current.filter((one) => !wanted.includes(one))])
      go.setFile(join(directory, name), undefined);
    for (const name of added) {
      const text = readFileSync(join(linux.Dir!, name), 'utf8').replaceAll(
        /^\/\/(go:build| ?\+build) .*/gm,
        '',
      );
      // The end of a file's name is a build constraint too. Messages keep the original name.
      go.setFile(
        join(directory, name.replace('.', '_drydock.')),
        `//line ${linux.ImportPath}/${name}:1\n${text}`,
      );
    }
  }
  return hasChanged;
}
