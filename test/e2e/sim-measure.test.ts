/** `drydock sim measure` for an ordinary user, and the commands that take its file. */
import { describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { bootUserMachine } from './user-machine.ts';

/** `web` needs `db` for its requests, and only tries `cache`. `db` listens after a second. */
const buildImage = `mkdir -p app/bin app/www/cgi-bin; cp /bin/busybox app/bin
for name in sh httpd wget sleep; do ln -s busybox app/bin/$name; done
echo ok >app/www/index.html
cat >app/www/cgi-bin/page <<'END'
#!/bin/sh
wget -qO /dev/null cache
wget -qO /dev/null db || echo Status: 503
echo
END
chmod 755 app/www/cgi-bin/page
drydock image build app --tag app:1 --env PATH=/bin --output app.tar >&2`;

function server(name: string, first = ':'): readonly object[] {
  const labels = { app: name };
  const command = ['sh', '-c', `trap exit TERM; ${first}; httpd -f -p 80 -h /www & wait`];
  const template = { metadata: { labels }, spec: { containers: [{ name, image: 'app:1', command }] } };
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name },
      spec: { selector: { matchLabels: labels }, template },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name },
      spec: { selector: labels, ports: [{ port: 80 }] },
    },
  ];
}

const objects = [...server('web'), ...server('db', 'sleep 1'), ...server('cache')];
const scenario = {
  name: 'shop',
  modes: ['sim', 'real'],
  images: ['app.tar'],
  measured: 'measured.yaml',
  cluster: { servers: 1, agents: 1 },
  objects: [{ file: 'app.yaml' }],
  workload: { service: [{ name: 'web', path: '/cgi-bin/page', timeout: '3s' }] },
  timeline: [
    { when: { settled: true }, scale: { deployment: 'db', replicas: 0 } },
    { at: '+3s', scale: { deployment: 'db', replicas: 1 } },
  ],
  expect: {},
  duration: '1s',
};

describe('drydock sim measure', requires('rootless-tools', 'busybox', 'kubectl', 'helm', 'workloads'), () => {
  it('writes the behaviours of real images, which are valid until an image changes', async () => {
    const sh = await bootUserMachine();
    const json = async (command: string) => JSON.parse(await sh(`drydock sim ${command} --json || :`));
    await sh(`${buildImage}
cat >app.yaml <<'END'\n${objects.map((one) => JSON.stringify(one)).join('\n---\n')}\nEND
echo '${JSON.stringify(scenario)}' >shop.yaml; echo '[]' >own.yaml`);
    for (const file of ['shop.yaml', 'app.yaml', 'app.tar', 'own.yaml'])
      expect(await sh(`drydock sim measure shop.yaml --out ${file} 2>&1 || echo exit $?`)).toMatch(
        /would overwrite.*\nexit 2/,
      );

    const { behaviours, unmeasured } = await json('measure shop.yaml --repeats 1');
    const [cache, db, web] = behaviours;
    expect(web['depends-on']).toMatchObject([
      { service: 'cache', for: 'nothing' },
      { service: 'db', for: 'requests' },
    ]);
    expect([cache['depends-on'], db['depends-on']]).toEqual([[], []]);
    expect(Number.parseInt(db.start)).toBeGreaterThan(500);
    expect(Number.parseFloat(web.serve.cpu)).toBeGreaterThan(0);
    expect(web.memory).toMatch(/^\d+Mi$/);
    expect(unmeasured).toEqual([expect.stringMatching(/web: its requests fail if Service cache is silent/)]);

    const simulated = await json('shop.yaml');
    expect(simulated.untested).toBeUndefined();
    expect(simulated.services[0].outages).toContainEqual(expect.objectContaining({ reason: 'dependency' }));

    const staleIn = async () =>
      (
        await json('test app.yaml --behaviours measured.yaml --faults rollout --seed 1 --skip-remedies')
      ).untested.filter(({ id }) => id?.includes('measured'));
    expect(await staleIn()).toEqual([]);
    await sh(
      'echo new >app/www/index.html; rm app.tar; drydock image build app --tag app:1 --output app.tar',
    );
    expect((await json('shop.yaml')).gaps).toMatchObject([
      { id: 'the measured behaviours of image app:1 are stale' },
    ]);
    expect(await staleIn()).toMatchObject([{ isGap: true }]);
  }, 400_000);
});
