import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { text } from './awkward-images.ts';
import { tar } from './image-archive.ts';
import { describeRuntimes, openImageRuntime, shellLayer } from './image-runtimes.ts';
import type { ImageRuntime } from './image-runtimes.ts';

const image = 'drydock.test/reader:1';

describeRuntimes('an image volume under %s', (kind) => {
  let subject: ImageRuntime;
  let layered: string;
  let single: string;
  beforeAll(async () => {
    subject = await openImageRuntime(kind);
    await subject.import(image, [shellLayer('cat', 'ls', 'touch')]);
    single = await subject.import('drydock.test/single:1', [tar([text('only', 'one layer\n')])]);
    layered = await subject.import('drydock.test/layered:1', [
      tar([
        text('data/old'),
        text('data/a, b:é/kept', 'lower\n'),
        { path: 'host', link: '../../../../../../../../../etc' },
      ]),
      tar([text('data/.wh.old'), text('data/new', 'upper\n'), { path: 'current', link: 'data/a, b:é' }]),
    ]);
  }, 120_000);
  afterAll(() => subject.close(), 120_000);

  const mount = (containerPath: string, imageRef: string, subPath?: string) => ({
    hostPath: '',
    containerPath,
    readOnly: true,
    image: { imageRef, subPath },
  });

  it('shows the merged layers, or a directory of them, read-only and to any user', async () => {
    const mounts = [mount('/all', layered), mount('/part', layered, 'current'), mount('/single', single)];
    const script =
      'ls /all /all/data; cat /all/data/new /part/kept /single/only; touch /all/x /part/x /single/x';
    const security = kind === 'user-namespaces' ? {} : { user: 101 };
    expect((await subject.run(image, script, { mounts, security })).split('\n')).toEqual([
      '/all:',
      'current',
      'data',
      'host',
      '',
      '/all/data:',
      expect.stringContaining('a, b:'),
      'new',
      'upper',
      'lower',
      'one layer',
      ...['all', 'part', 'single'].map((name) => `touch: /${name}/x: Read-only file system`),
      '',
    ]);
  });

  it.each(['missing', 'data/new', 'data/old', 'host'])('rejects the subPath %s', async (subPath) => {
    await expect(
      subject.start(image, 'true', { mounts: [mount('/v', layered, subPath)] }),
    ).rejects.toMatchObject({
      code: 'InvalidArgument',
      message: expect.stringContaining(`cannot mount subPath "${subPath}"`),
    });
  });

  if (kind !== 'containerd')
    it('retains its format 1 layers until no container uses them', async () => {
      const [name, layer] = ['drydock.test/old:1', tar([text('file')])];
      const imageRef = await subject.import(name, [layer]);
      const store = `${subject.directory}/images`;
      const images = JSON.parse(readFileSync(`${store}/images.json`, 'utf8'));
      const { layerFormat: _format, layers, ...stored } = images.pop();
      renameSync(`${store}/layers/${layers[0]}`, `${store}/layers/old`);
      writeFileSync(`${store}/images.json`, JSON.stringify([...images, { ...stored, layers: ['old'] }]));
      await subject.runtime.pullImage(name, { never: true });
      const id = await subject.start(image, 'exec sleep 600', { mounts: [mount('/v', imageRef)] });
      await expect(subject.start(image, 'true', { mounts: [mount('/v', imageRef, 'a')] })).rejects.toThrow(
        'an older release',
      );

      await subject.import(name, [layer]);
      await subject.restart();
      expect(existsSync(`${store}/layers/old/file`)).toBe(true);
      await subject.runtime.stopContainer(id, 0);
      await subject.restart();
      expect(existsSync(`${store}/layers/old`)).toBe(false);
    });

  it('is mounted again after the agent restarts, and is released with the pod', async () => {
    await subject.restart();
    expect(await subject.run(image, 'cat /v/data/new', { mounts: [mount('/v', layered)] })).toBe('upper\n');
    await subject.runtime.removePodSandbox(subject.sandbox);
    expect(readFileSync('/proc/self/mounts', 'utf8')).not.toContain(subject.directory);
    const mountPoints = `${subject.directory}/logs-image-volumes`;
    expect(existsSync(mountPoints) ? readdirSync(mountPoints) : []).toEqual([]);
    expect((await subject.containerd?.listSnapshots()) ?? '').not.toContain('View');
  });
});
