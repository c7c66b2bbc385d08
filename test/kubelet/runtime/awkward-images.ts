import type { ImageFile } from './image-archive.ts';

/** Layered file trees that are easy to unpack wrongly. Each has its layers, starting with the lowest. */

export const text = (path: string | Buffer, content = 'x', more: Partial<ImageFile> = {}): ImageFile => ({
  path,
  bytes: Buffer.from(content),
  mode: 0o644,
  mtime: 1_700_000_000,
  ...more,
});

const directories = (...paths: string[]): ImageFile[] => paths.map((path) => ({ path: `${path}/` }));

/** `security.capability` for cap_net_bind_service=ep (struct vfs_cap_data, revision 2). */
export const bindCapability = Buffer.from('0100000200040000000000000000000000000000', 'hex');

const longDirectory = Array.from({ length: 6 }, (_, i) => String(i).repeat(200)).join('/');
const repeated = [text('same'), text('.wh.between')];

export const awkwardTrees: Readonly<Record<string, readonly (readonly ImageFile[])[]>> = {
  whiteouts: [
    [text('file'), text('kept'), text('tree/a/b'), { path: 'dangling', link: '/nowhere' }, text('back/old')],
    [text('.wh.file'), text('.wh.tree'), text('.wh.dangling'), text('.wh.back'), text('.wh.never-there')],
    [...directories('back'), text('back/new'), text('file', 'again')],
  ],
  'opaque-directories': [
    [
      ...['app/lib/old.js', 'app/lib/deep/old', 'app/gone/x', 'app/.hidden', 'app/..dots', 'late/old'].map(
        (path) => text(path),
      ),
      { path: 'app/dangling', link: '/nowhere' },
    ],
    [text('app/middle'), text('app/lib/middle')],
    [
      ...directories('app'),
      text('app/.wh..wh..opq'),
      ...directories('app/lib', 'app/lib/deep'),
      text('app/lib/new.js'),
      text('late/new'),
      text('late/.wh..wh..opq'),
      text('fresh/.wh..wh..opq'),
    ],
    [text('app/lib/above')],
  ],
  'implicit-parents': [
    [
      { path: 'tmp/', mode: 0o1777 },
      { path: 'home/' },
      { path: 'home/app/', mode: 0o750, uid: 101, gid: 102, xattrs: { 'user.note': 'inherited' } },
      { path: 'was-deleted/', mode: 0o700, uid: 5 },
    ],
    [text('unrelated'), text('.wh.was-deleted')],
    [
      text('tmp/seed'),
      text('home/app/conf'),
      text('new/a/b'),
      text('was-deleted/file'),
      text('listed-late/file'),
      { path: 'listed-late/', mode: 0o711, uid: 7 },
      { path: 'shared/', mode: 0o2775, gid: 50 },
      text('shared/implicit/file'),
    ],
  ],
  'changed-types': [
    [
      text('to-file/x'),
      text('to-link/x'),
      text('from-file'),
      { path: 'from-link', link: 'to-link' },
      text('twice/old'),
    ],
    [
      text('to-file'),
      { path: 'to-link', link: 'to-file' },
      { path: 'from-file/', mode: 0o700 },
      text('from-file/x'),
      ...directories('from-link'),
      text('twice'),
    ],
    [...directories('twice'), text('twice/new')],
  ],
  'duplicate-entries': [
    [
      text('file', 'first'),
      text('file', 'second'),
      text('directory/x'),
      text('directory', 'now a file'),
      { path: 'link', link: 'file' },
      text('link', 'not written through the link'),
      { path: 'merged/', mode: 0o700 },
      text('merged/x'),
      { path: 'merged/', mode: 0o750 },
    ],
  ],
  'symlinked-parents': [
    [
      ...directories('usr'),
      { path: 'usr/lib/', mode: 0o750 },
      text('usr/lib/libc'),
      { path: 'lib', link: 'usr/lib' },
      { path: 'lib64', link: 'usr/lib' },
      text('lib64/in-the-same-layer'),
      { path: 'absolute', link: '/symlinked-parents/usr' },
      text('absolute/through-absolute'),
      { path: 'up', link: '../../../../symlinked-parents/created' },
      text('up/through-dot-dot'),
    ],
    [text('lib/in-the-next-layer')],
  ],
  'hard-links': [
    [
      text('z/original', 'shared', { mode: 0o4755, uid: 3 }),
      { path: 'a/link', hardLink: 'z/original', mode: 0o4755, uid: 3, mtime: 1_700_000_000 },
      text('replaced', 'old content'),
      { path: 'keeps-old', hardLink: './replaced', mode: 0o600 },
      text('replaced', 'new content'),
      { path: 'symlink', link: '../elsewhere' },
      { path: 'to-symlink', hardLink: 'symlink' },
    ],
    [text('z/.wh.original')],
  ],
  'modes-and-owners': [
    [
      text('setuid', 'x', { mode: 0o4711 }),
      text('setgid', 'x', { mode: 0o2755, uid: 1, gid: 42 }),
      text('nothing', 'x', { mode: 0 }),
      text('large-ids', 'x', { uid: 1_000_680_000, gid: 4_000_000_000 }),
      { path: 'sticky/', mode: 0o1777 },
      { path: 'read-only/', mode: 0o555 },
      text('read-only/file'),
      { path: 'closed/', mode: 0, uid: 9 },
      text('closed/file'),
      { path: 'owned-link', link: 'setuid', uid: 11, gid: 12 },
    ],
  ],
  'extended-attributes': [
    [
      text('capable', 'x', { mode: 0o755, uid: 101, xattrs: { 'security.capability': bindCapability } }),
      text('binary', 'x', { mode: 0o444, xattrs: { 'user.100%25': Buffer.from([0, 10, 255, 61]) } }),
      text('overlay/kept'),
    ],
    [
      { path: 'overlay/', xattrs: { 'trusted.overlay.opaque': 'y', 'user.fine': '1' } },
      text('overlay/added'),
    ],
  ],
  'special-files': [
    [
      { path: 'fifo', type: '6' },
      { path: 'dev/null', type: '3', device: [1, 3], mode: 0o666 },
      { path: 'loop', type: '4', device: [7, 300], mode: 0o660 },
      text('app/config/dev/settings.yaml'),
      text('empty', ''),
      text('large', 'abcdefg'.repeat(400_000)),
    ],
  ],
  names: [
    [
      ...[
        'héllo/世界',
        'with space/-rf',
        'line\nbreak/file',
        'line\nbreak/gone',
        '*',
        'back\\slash',
        '$(id)',
      ].map((path) => text(path)),
      text(Buffer.from('latin1-\xe9', 'latin1')),
      text(Buffer.from('gone-\xff', 'latin1')),
      text(`${longDirectory}/${'é'.repeat(120)}`),
      text('n'.repeat(100)),
      { path: 'long-link', link: longDirectory },
    ],
    [
      text('line\nbreak/.wh.gone'),
      text('.wh.*'),
      text(Buffer.from('.wh.gone-\xff', 'latin1')),
      text(`${longDirectory}/more`),
    ],
  ],
  'unclean-paths': [
    [
      text('./dot//slash'),
      text('missing/../folded'),
      text('../../../unclean-paths/from-above'),
      text('/unclean-paths/absolute'),
      { path: 'hard', hardLink: '../../../unclean-paths/folded', mode: 0o644 },
    ],
  ],
  'repeated-layers': [repeated, [], [text('between')], [], repeated],
};

/**
 * The layers of one image that has each tree in a directory of its name. They end with an empty layer and a
 * layer that is identical to the one below that.
 */
export function combineTrees(): ImageFile[][] {
  const layers: ImageFile[][] = [[], [], [], [], []];
  for (const [name, tree] of Object.entries(awkwardTrees)) {
    const inside = (path: string | Buffer): Buffer =>
      Buffer.concat([Buffer.from(path.at(0) === '/' ? '' : `${name}/`), Buffer.from(path)]);
    layers[0]!.push({ path: `${name}/` });
    for (const [i, files] of tree.entries()) {
      for (const { path, hardLink, ...rest } of files) {
        layers[i]!.push({
          ...rest,
          path: inside(path),
          ...(hardLink && { hardLink: `${name}/${hardLink}` }),
        });
      }
    }
  }
  return [...layers, [], layers.at(-1)!];
}
