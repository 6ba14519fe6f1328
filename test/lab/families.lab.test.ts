import { cpSync, mkdirSync, readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type Lab, labDown, labUp } from './harness.ts'
import { sharedAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { placeExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Marks the update of tool-a as a security fix. */
const UPDATE_INFO = `<updates><update from="lab" status="stable" type="security" version="1"><id>LAB-1</id><title>tool-a</title>
<issued date="2024-01-01 00:00:00"/><pkglist><collection><package name="tool-a" epoch="0" version="2" release="1" arch="x86_64">
<filename>tool-a-2-1.x86_64.rpm</filename></package></collection></pkglist></update></updates>`

const EXTRA_REPOSITORY = `set -e; export INTO=/srv/extra
for version in 1 2; do lab-rpm tool-a $version 'Requires: tool-lib'; lab-rpm tool-b $version; done
lab-rpm tool-lib 1; lab-rpm tool-c 1 'Conflicts: tool-b'; lab-rpm glibc 2.37
cat >$INTO/updateinfo.xml; lab-index $INTO`

describe.skipIf(reason !== undefined).each(['dnf', 'zypper'])('hosts with %s and without apt', manager => {
  let lab: Lab
  const sites: Site[] = []
  beforeAll(async () => {
    await labDown()
    lab = await labUp({
      hosts: ['m1', 'm2', 'm3', 'w1', 'w2'].map(name => `${name}@${manager}`),
      images: false,
    })
    expect(
      await on('w1', 'for name in apt-get dpkg docker dnf zypper; do command -v $name; done; true'),
    ).toBe(`/usr/bin/${manager}`)
  })
  afterAll(async () => {
    await labDown()
    for (const site of sites) site.discard()
  })

  const on = (host: string, line: string): Promise<string> => lab.host(host).must(line)
  const place = async (example: string, hosts: Readonly<Record<string, string>> = {}): Promise<Site> => {
    const site = await placeExample(lab, example, { hosts })
    sites.push(site)
    return site
  }
  const applyTwice = async (site: Site, ...more: string[]): Promise<void> => {
    await site.done('apply', site.file, '--yes', ...more)
    expect(await site.done('apply', site.file, '--yes', ...more)).toMatch(/\b0 changes\b/)
  }

  test.each([
    ['people', 'id -u ann', '2001'],
    ['chrony', 'systemctl is-active chronyd; grep -c example.org /etc/chrony.conf', 'active\n2'],
    ['sshd', 'sshd -T | grep x11forwarding', 'x11forwarding no'],
    ['certificates', 'rpm -q --qf %{NAME} nginx; systemctl stop nginx', 'nginx'],
    ['rotation', 'ls /etc/logrotate.d/app', '/etc/logrotate.d/app'],
  ])('everyday/%s.yml', async (name, line, expected) => {
    await applyTwice(await place(`everyday/${name}.yml`))
    expect(await on('w1', line)).toBe(expected)
  })

  test('everyday/keepalived.yml', async () => {
    await applyTwice(await place('everyday/keepalived.yml', { b1: 'w1', b2: 'w2' }))
    await expect
      .poll(() => on('w1', 'ip -4 address'), { timeout: 30_000, interval: 1000 })
      .toContain(sharedAddress(lab.layout))
    for (const host of ['w1', 'w2']) await on(host, 'systemctl disable --now keepalived')
  })

  test('everyday/monitoring.yml', async () => {
    const folder = 'node_exporter-1.8.2.linux-amd64'
    const sha256 = await on(
      'm1',
      `mkdir -p /srv/www/${folder} && cd /srv/www && cp /usr/bin/prometheus-node-exporter ${folder}/node_exporter &&
      tar -cf - ${folder} | gzip -1 >n.tar.gz && busybox httpd -p 8000 && sha256sum <n.tar.gz | cut -d ' ' -f 1`,
    )
    const site = await place('everyday/monitoring.yml')
    site.set('steps.0.with', { url: `http://${lab.host('m1').address}:8000/n.tar.gz`, sha256 })
    await applyTwice(site)
    expect(await on('w1', 'curl -s localhost:9100/metrics')).toContain('node_')
  })

  test('everyday/rolling.yml', async () => {
    const web = { w1: 'w1', w2: 'w2', w3: 'm3' }
    const servers = Object.entries(web).map(
      ([name, host]) => `server ${name} ${lab.host(host).address}:80 check inter 500ms`,
    )
    const config = `global\nstats socket /run/haproxy/admin.sock level admin\nlisten myapplb\nbind :80\n${servers.join('\n')}\n`
    await lab
      .host('m1')
      .must(
        `${manager} ${manager === 'dnf' ? '-y' : '-n'} install haproxy socat && mkdir -p /run/haproxy && cat >/etc/haproxy/haproxy.cfg && systemctl start haproxy`,
        config,
      )
    await applyTwice(await place('everyday/rolling.yml', { ...web, lb: 'm1' }))
    expect(await on('m1', 'curl -s localhost/release')).toBe('r4')
  })

  test('packageSource and package: versions, security updates, conflicts and removal', async () => {
    await lab.host('w1').must(EXTRA_REPOSITORY, UPDATE_INFO)
    const site = await place('everyday/rotation.yml')
    const setStep = (action: object): void => {
      site.set('steps', [{ name: 'Step', ...action }])
    }
    const listTools = (): Promise<string> =>
      on('w1', "rpm -qa --qf '%{NAME}-%{VERSION}\\n' 'tool-*' | sort | xargs")
    const expectRefused = async (action: object, output: RegExp): Promise<void> => {
      setStep(action)
      const { code, out, err } = await site.run(['apply', site.file, '--yes'])
      expect([code, `${out}${err}`.replaceAll(/\s+/g, ' ')]).toEqual([15, expect.stringMatching(output)])
    }
    await expectRefused(
      { packageSource: { name: 'extra', url: 'file:///srv/none', unsigned: true } },
      /extra cannot be used/,
    )
    cpSync(lab.host('w1').path('/var/lib/lab/rpm-key.asc'), join(site.directory, 'key.asc'))
    // The step's key has to get into rpm's database. Without any key there, dnf refuses to work beside a source that names none.
    await on(
      'w1',
      'rpm -e gpg-pubkey && if [ -d /etc/yum.repos.d ]; then echo gpgkey=file:///none >>/etc/yum.repos.d/base.repo; fi',
    )
    site.set('steps', [
      { name: 'Source', packageSource: { name: 'extra', url: 'file:///srv/extra', key: 'key.asc' } },
      { name: 'Tools', package: { names: ['tool-a=1-1', 'tool-b=1-1'] } },
    ])
    await applyTwice(site)
    expect(await listTools()).toBe('tool-a-1 tool-b-1 tool-lib-1')
    setStep({ package: { upgrade: 'security' } })
    await applyTwice(site)
    await expectRefused({ package: { names: ['tool-c'] } }, /conflicts with/)
    await expectRefused({ package: { names: ['tool-lib'], state: 'absent' } }, /needed by .*tool-a/)
    await expectRefused({ package: { names: ['tool-z'] } }, /do not offer that package/)
    expect(await listTools()).toBe('tool-a-2 tool-b-1 tool-lib-1')
    site.set('steps', [
      { name: 'Replace', package: { names: ['tool-c'], replaces: ['tool-b'] } },
      { name: 'Remove', package: { names: ['tool-a'], state: 'absent' } },
    ])
    await applyTwice(site)
    expect(await listTools()).toBe('tool-c-1 tool-lib-1')
  })

  test('everyday/patch.yml reboots only the host that got a new C library', async () => {
    const readBootIds = (): Promise<string[]> =>
      Promise.all(['w1', 'w2'].map(host => on(host, 'cat /proc/sys/kernel/random/boot_id')))
    const before = await readBootIds()
    await applyTwice(await place('everyday/patch.yml', { w3: 'm3' }))
    expect(await on('w1', 'rpm -q glibc')).toBe('glibc-2.37-1.x86_64')
    expect((await readBootIds()).map((id, i) => id === before[i])).toEqual([false, true])
  })

  test('swarm-ha.yml: the first engine comes from a bundle, the others from a repository', async () => {
    const site = await place('swarm-ha.yml')
    const refused = await site.run(['plan', site.file])
    expect([refused.code, `${refused.out}${refused.err}`]).toEqual([12, expect.stringContaining('RB1231')])
    site.set('docker.install', { manager, packages: ['docker-ce'] })

    const first = await place('swarm-ha.yml')
    first.set('hosts', { m1: { address: lab.host('m1').address } })
    first.set('swarm', { managers: ['m1'], defaultAddrPool: ['10.20.0.0/16'] })
    first.set('docker.install', { manager, packages: ['in-no-repository'] })
    first.set('bundle', 'bundle')
    const [from, to] = [
      lab.host('m1').path(`/var/lib/lab/rpms/${manager}`),
      join(first.directory, 'bundle/engine-20.10'),
    ]
    mkdirSync(to, { recursive: true })
    for (const name of readdirSync(from).filter(file => /^(docker-ce|socat)-/.test(file)))
      cpSync(join(from, name), join(to, name))
    await first.done('bundle', first.file)
    const last = join(to, readdirSync(to).at(-1) ?? '')
    renameSync(last, `${last}.away`)
    expect((await first.run(['plan', first.file])).err).toContain('RB0231')
    renameSync(`${last}.away`, last)
    await first.done('apply', first.file, '--yes')

    await applyTwice(site)
    expect(await on('m1', "docker node ls --format '{{.Status}}' | xargs")).toBe(
      'Ready Ready Ready Ready Ready',
    )
  })
})
