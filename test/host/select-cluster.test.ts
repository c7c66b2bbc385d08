import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it, vi } from 'vitest';
import { parse } from 'yaml';

import { namedClusterDirectory } from '../../src/host/data-directory.ts';
import { kubeconfig } from '../../src/host/files/kubeconfig.ts';
import { selectKubeconfig, selectLocalCluster } from '../../src/host/kubeconfig/select-cluster.ts';

const servers = [{ name: 'server-1', apiListen: { host: '127.0.0.1', port: 1 } }];
let root;

beforeEach(() => {
  const previous = process.cwd();
  root = mkdtempSync(join(tmpdir(), 'drydock-select-'));
  process.chdir(root);
  vi.spyOn(process, 'getuid').mockReturnValue(1000);
  for (const name of ['HOME', 'XDG_DATA_HOME']) vi.stubEnv(name, root);
  vi.stubEnv('KUBECONFIG', '');
  return () => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    process.chdir(previous);
    rmSync(root, { recursive: true });
  };
});

function write(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

function create(directory) {
  write(join(directory, 'pki/ca.crt'), directory);
  const tls = { ca: directory, cert: '', key: '' };
  write(join(directory, 'kubeconfig'), kubeconfig(servers, tls, servers[0].apiListen, directory));
  return directory;
}

const textOf = (directory) => readFileSync(join(directory, 'kubeconfig'), 'utf8');
const selected = (flags = {}) => [selectKubeconfig(flags)?.localCluster, selectLocalCluster(flags)];

it('gives the kubeconfigs of local clusters names of their own', () => {
  const directories = [
    namedClusterDirectory('a'),
    namedClusterDirectory('b'),
    `${root}/x/app/.drydock`,
    `${root}/y/app/.drydock`,
  ];
  const configs = directories.map((directory) => parse(textOf(create(directory))));
  expect(configs[0].contexts.map(({ name }) => name)).toEqual(['drydock-a', 'drydock-a-server-1']);
  for (const kind of ['clusters', 'users', 'contexts']) {
    const names = configs.flatMap((config) => config[kind].map(({ name }) => name));
    expect(names).toEqual([...new Set(names)]);
  }
});

it('selects the same cluster for commands that connect and for those that need its directory', () => {
  const [fallback, home, listed, named] = ['default', 'home', 'listed', 'named'].map((name) =>
    create(namedClusterDirectory(name)),
  );
  expect(selected()).toEqual([fallback, fallback]);
  write(join(root, '.kube/config'), textOf(home));
  expect(selected()).toEqual([home, home]);
  create(join(root, '.drydock'));
  expect(selected()).toEqual(['.drydock', join(root, '.drydock')]);
  vi.stubEnv('KUBECONFIG', `${write(join(root, 'copy'), textOf(listed))}:${join(named, 'kubeconfig')}`);
  expect(selected()).toEqual([listed, listed]);
  expect(selectKubeconfig({ context: 'drydock-named' }).localCluster).toBe(named);
  expect(selected({ cluster: 'named' })).toEqual([named, named]);
  expect(() => selected({ cluster: 'other' })).toThrow('there is no cluster named other');
});

it('does not take the kubeconfig of a deleted cluster for that of a new one with its name', () => {
  const directory = create(namedClusterDirectory('a'));
  vi.stubEnv('KUBECONFIG', write(join(root, 'copy'), textOf(directory)));
  write(join(directory, 'pki/ca.crt'), 'another');
  expect(selected()).toEqual([undefined, undefined]);
});
