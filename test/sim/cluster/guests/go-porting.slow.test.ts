import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { guestNotices } from '../../../../sim/cluster/guests/guest-report.ts';
import { runTimedSimulation } from '../../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../../sim/runner/source.ts';
import { requires } from '../../../requirements.ts';
import { scenarioWith } from './scripted-guest.ts';

/** Imitations of modules that do not work on js/wasm. Like old modules, they have no go.mod. */
const modules = {
  'example.com/platform': {
    'platform.go': 'package platform\nfunc Size() error { return size() }\n',
    'size_linux.go': `package platform
import "golang.org/x/sys/unix"
func size() error { _, err := unix.IoctlGetWinsize(1, unix.TIOCGWINSZ); return err }`,
  },
  'github.com/fsnotify/fsnotify': {
    'fsnotify.go': 'package fsnotify\ntype Event struct{}\n',
    'backend_other.go': '//go:build !linux\n\npackage fsnotify\ntype Watcher struct{}\n',
  },
  'github.com/mitchellh/go-ps': {
    'process.go':
      'package ps\ntype Process interface{}\nfunc Processes() ([]Process, error) { return processes() }\n',
  },
  'sigs.k8s.io/controller-runtime': {
    'pkg/manager/runnable_group.go': `package manager
import ("context"; "errors")
func Start() {
  ctx, cancel := context.WithCancel(context.Background())
  cancel()
  ready := make(chan bool, 1)
  go func() { ready <- true }()
  for len(ready) == 0 {
    if err := ctx.Err(); !errors.Is(err, context.Canceled) { return }
  }
}`,
  },
  'golang.org/x/sys': { 'unix/unix_linux.go': 'package unix\ntype Termios struct{}\n' },
};

const checkout = {
  'go.mod': `module example.com/app\ngo 1.21\n${Object.keys(modules)
    .map((path) => `require ${path} v1.0.0\n`)
    .join('')}`,
  'own/name.go': '//go:build linux\n// +build linux\n\npackage own\nconst Name = "linux"\n',
  'main.go': `package main
import (
  "example.com/app/own"
  "example.com/platform"
  "fmt"
  "github.com/fsnotify/fsnotify"
  "github.com/mitchellh/go-ps"
  "os"
  "os/signal"
  "sigs.k8s.io/controller-runtime/pkg/manager"
  "syscall"
  "time"
)
var _ = syscall.SysProcAttr{Setpgid: true}
func main() {
  manager.Start()
  signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGUSR1)
  _, listed := ps.Processes()
  _, watched := fsnotify.NewWatcher()
  for _, err := range []error{listed, watched, platform.Size(), syscall.Flock(1, syscall.LOCK_EX)} {
    fmt.Println("result:", own.Name, err == syscall.ENOSYS)
  }
  time.Sleep(time.Hour)
  syscall.Exec("never", nil, nil)
}`,
};

let scratch: string;

function writeFiles(directory: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(scratch, directory, name)), { recursive: true });
    writeFileSync(join(scratch, directory, name), text);
  }
}

function readFiles(directory: string): string[][] {
  return readdirSync(join(scratch, directory), { recursive: true, encoding: 'utf8' })
    .map((name) => join(scratch, directory, name))
    .map((path) => [path, statSync(path).isFile() ? readFileSync(path, 'utf8') : '']);
}

function go(...args: string[]): string {
  return execFileSync('go', args, { cwd: join(scratch, 'app'), encoding: 'utf8', stdio: 'pipe' }).trim();
}

/** Writes the modules as Go leaves them after a download. Go compares the recorded hash only with go.sum. */
function fillModuleCache(): void {
  for (const [path, files] of Object.entries(modules)) {
    writeFiles(`modules/${path}@v1.0.0`, files);
    writeFiles(`modules/cache/download/${path}/@v`, {
      'v1.0.0.mod': `module ${path}\n`,
      'v1.0.0.ziphash': `h1:${'A'.repeat(43)}=`,
    });
  }
}

describe('a Go guest that needs what js/wasm lacks', requires('go'), () => {
  beforeEach(() => {
    scratch = mkdtempSync(join(tmpdir(), 'drydock-go-porting-'));
    writeFiles('app', checkout);
    fillModuleCache();
    const env = {
      GOCACHE: go('env', 'GOCACHE'),
      XDG_CACHE_HOME: scratch,
      GOMODCACHE: join(scratch, 'modules'),
      GOPROXY: 'off',
      GOSUMDB: 'off',
    };
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    go('mod', 'tidy');
  });

  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(scratch, { recursive: true });
  });

  it.each([
    ['vendor/', () => go('mod', 'vendor')],
    ['go.work', () => go('work', 'init', '.')],
    [
      'modules and a toolchain in the module cache',
      () => {
        symlinkSync(go('env', 'GOROOT'), join(scratch, 'modules/toolchain'));
        vi.stubEnv('GOROOT', join(scratch, 'modules/toolchain'));
      },
    ],
  ])('runs unchanged with %s, and its calls of stand-ins fail and are reported', async (_, prepare) => {
    prepare();
    const sources = () => ['app', 'modules/example.com', 'modules/github.com'].map(readFiles);
    const before = sources();
    const scenario = readScenario(scenarioWith({ program: 'app' }), 'guest.yaml', scratch);
    const log: string[] = [];
    const { violations, controllers } = await runTimedSimulation(scenario, {
      seed: 1,
      onLog: (line) => log.push(line),
    });
    expect(violations).toEqual([]);
    expect(log.filter((line) => line.includes('result: linux true'))).toHaveLength(4);
    expect(controllers[0].standIns).toEqual([
      'ps.Processes',
      'fsnotify.NewWatcher',
      'unix.IoctlGetWinsize',
      'syscall.Flock',
    ]);
    expect(guestNotices(controllers[0]).at(-1)).toContain('called syscall.Flock, which returned an error');
    expect(sources()).toEqual(before);
  });
});
