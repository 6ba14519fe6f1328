import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { LOG_IN_TO_LOCAL_REPLICA } from '../../../src/products/dtr/scripts.ts'
import { renderKeepalivedCheckScript } from '../../../src/products/balancer/keepalivedChecks.ts'
import { renderKeepalivedConfig, keepalivedPaths } from '../../../src/products/balancer/keepalivedConfig.ts'
import { mapBalancersToNetworkAddresses } from '../../../src/products/balancer/addressSteps.ts'
import { testKeepalivedScript } from '../../../src/products/balancer/addressScripts.ts'
import {
  renderHaproxyConfig,
  haproxyPaths,
  renderHaproxyStatusFrontend,
} from '../../../src/products/balancer/haproxyConfig.ts'
import { renderNginxConfig } from '../../../src/products/balancer/nginxConfig.ts'
import { listPools } from '../../../src/products/balancer/pools.ts'
import { fileFact, machineFact } from '../../../src/os/facts.ts'
import { storageToolsFact } from '../../../src/products/storage/facts.ts'
import { etcdHealthFact } from '../../../src/products/ucp/repair.ts'
import { parseSshConfig } from '../../../src/hosts/login/sshConfig.ts'
import type { Fact } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { buildVirtualIpSpec } from '../../../src/playbook/virtualAddress.ts'
import { command } from '../../lab/command.ts'
import { cannotExitCode, whyNoLab } from '../../lab/machine.ts'
import { example } from '../../unit/products/dtr/onSimulator.ts'
import { type Ended, inRoot, type Release, releases, rootOf } from './release.ts'

/** `npm run suite external/versions [RELEASE…]`: what we write and send, given to the programs of several Debian releases. Ends with 1 when one refuses it. */

/** Undefined: held. Else what was said instead. */
type Outcome = string | undefined

interface Trial {
  readonly program: string
  /** Prints its version. */
  readonly version: readonly string[]
  readonly what: string
  readonly held: (root: string) => Outcome | Promise<Outcome>
}

/** One pool has its servers by name. */
const byName = listPools(example('dtr-ha')).map(pool =>
  pool.name === 'dtr_http'
    ? { ...pool, servers: pool.servers.map(one => ({ ...one, address: 'localhost' })) }
    : pool,
)
const free = byName.map((pool, i) => ({
  ...pool,
  bind: '127.0.0.1',
  port: 28_000 + i,
  isSticky: i % 2 === 0,
}))
const put = (root: string, path: string, text: string, mode = 0o644): void => {
  mkdirSync(join(root, path, '..'), { recursive: true })
  writeFileSync(join(root, path), text)
  chmodSync(join(root, path), mode)
}
const good = ({ code, stdout, stderr }: Ended, bad = /(?!)/): Outcome =>
  code === 0 && !bad.test(stderr) ? undefined : `exit ${String(code)}: ${stderr || stdout}`

/** The answer of a fact that a host of this release gives, by its own shell or busybox. */
const answers = (root: string, fact: Fact, shell: readonly string[], args?: Json): Outcome => {
  const [, ...words] = fact.probe(args).argv.map(String)
  const ended = inRoot(root, [...shell, ...words])
  return fact.parse(ended, args) === undefined ? `${fact.name}: ${JSON.stringify(ended)}` : undefined
}

const trials: readonly Trial[] = [
  {
    program: 'haproxy',
    version: ['haproxy', '-v'],
    what: 'reads the configuration without a warning',
    held: root => {
      put(root, '/etc/nsswitch.conf', 'hosts: files\n')
      put(root, '/etc/hosts', '127.0.0.1 localhost\n')
      put(root, haproxyPaths.state, '1\n')
      put(
        root,
        '/tmp/haproxy.cfg',
        renderHaproxyConfig('dtr-ha', free, renderHaproxyStatusFrontend(free)).text,
      )
      return good(inRoot(root, ['haproxy', '-c', '-f', '/tmp/haproxy.cfg']), /WARNING|ALERT/)
    },
  },
  {
    program: 'nginx',
    version: ['nginx', '-v'],
    what: 'reads the configuration',
    held: root => {
      put(root, '/tmp/nginx.conf', renderNginxConfig('dtr-ha', free, ['d2']).text)
      return good(inRoot(root, ['nginx', '-t', '-c', '/tmp/nginx.conf']))
    },
  },
  {
    program: 'keepalived',
    version: ['keepalived', '--version'],
    what: 'reads the configuration without a warning',
    held: root => {
      const hosts = { lb1: { address: '192.0.2.11' }, lb2: { address: '192.0.2.12' } }
      // It looks whether there is such an interface.
      const name = Object.keys(networkInterfaces()).find(one => one !== 'lo') ?? 'eth0'
      const address = buildVirtualIpSpec({ ip: '192.0.2.10', interface: name }, ['lb1', 'lb2'], hosts)
      put(root, keepalivedPaths.check, renderKeepalivedCheckScript('haproxy'), 0o755)
      put(
        root,
        '/tmp/keepalived.conf',
        renderKeepalivedConfig('x', address, 'lb1', mapBalancersToNetworkAddresses(address, new Map()), [
          'ucp',
          'dtr',
        ]),
      )
      const tested = inRoot(root, ['sh', '-c', testKeepalivedScript, 'test', '/tmp/keepalived.conf'])
      return good(tested, /./)
    },
  },
  {
    program: 'curl',
    version: ['curl', '--version'],
    what: 'asks a registry under its own name',
    held: async root => {
      const server = createServer((request, response) => response.end(request.headers.host))
      await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
      const port = String((server.address() as AddressInfo).port)
      const script = `${LOG_IN_TO_LOCAL_REPLICA.replaceAll('https://', 'http://')}\nas "$url/v2/"`
      const words = ['sh', '-c', script, 'x', 'dtr.example.com', port, 'a/b', 'c']
      // Not in a way that waits: this process answers.
      const { code, out, err } = await command(['chroot', root, ...words])
      server.close()
      return code === 0 && out === 'dtr.example.com' ? undefined : `exit ${String(code)}: ${out}${err}`
    },
  },
  ...[['sh'], ['busybox', 'sh']].map((shell): Trial => ({
    program: shell.join(' '),
    version:
      shell.length === 1
        ? ['sh', '-c', 'zcat /usr/share/doc/dash/changelog.Debian.gz | head -n 1']
        : ['busybox', 'sh', '-c', 'busybox | head -n 1'],
    what: 'answers what is asked of each host',
    held: root =>
      answers(root, machineFact, shell) ??
      answers(root, storageToolsFact, shell) ??
      answers(root, fileFact, shell, { path: '/etc/os-release' }),
  })),
  {
    program: 'etcdctl',
    version: ['sh', '-c', 'ETCDCTL_API=3 etcdctl version'],
    what: 'is understood, and understands',
    held: root => {
      // As the engine would run it in UCP's container, where nothing listens here.
      const docker = `#!/bin/sh\nshift\nwhile [ "$1" = --env ]; do export "$2"; shift 2; done\nshift\nexec "$@"\n`
      put(root, '/usr/local/bin/docker', docker, 0o755)
      put(root, '/usr/local/sbin/.keep', '')
      for (const name of ['ca', 'cert', 'key'])
        inRoot(root, [
          'sh',
          '-c',
          `mkdir -p /etc/docker/ssl; [ -s /etc/docker/ssl/${name}.pem ] || ${selfSigned}`,
        ])
      const [, ...words] = etcdHealthFact.probe(undefined).argv.map(String)
      const ended = inRoot(root, ['env', 'PATH=/usr/local/bin:/usr/bin:/bin', 'sh', ...words])
      const observed = etcdHealthFact.parse(ended, undefined)
      return JSON.stringify(observed) === '{"healthy":false}' ? undefined : JSON.stringify(ended)
    },
  },
  {
    program: 'ssh',
    version: ['sh', '-c', 'ssh -V 2>&1'],
    what: 'tells its configuration',
    held: root => {
      put(root, '/etc/ssh/ssh_config.d/runbook.conf', 'Host d1\n  HostName 198.51.100.21\n  ProxyJump b\n')
      const ended = inRoot(root, ['ssh', '-G', '--', 'd1'])
      const output = JSON.stringify(ended.code === 0 && parseSshConfig(ended.stdout, 'd1'))
      return output.includes('198.51.100.21') && output.includes('"b')
        ? undefined
        : `${output} ${ended.stderr}`
    },
  },
]

const selfSigned =
  'mkdir -p /etc/docker/ssl && openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=x -keyout /etc/docker/ssl/key.pem -out /etc/docker/ssl/cert.pem 2>/dev/null && cp /etc/docker/ssl/cert.pem /etc/docker/ssl/ca.pem'

const asked = process.argv.slice(2)
const reason = await whyNoLab()
if (reason === undefined) process.exitCode = (await tryAll()) === 0 ? 0 : 1
else {
  process.stdout.write(`skipped: this machine cannot carry other releases: ${reason}\n`)
  process.exitCode = cannotExitCode
}

async function tryAll(): Promise<number> {
  let refused = 0
  for (const release of releases.filter(one => asked.length === 0 || asked.includes(one)))
    refused += await tried(release)
  process.stdout.write(refused === 0 ? 'all held\n' : `${String(refused)} refused\n`)
  return refused
}

async function tried(release: Release): Promise<number> {
  const root = await rootOf(release)
  let bad = 0
  for (const { program, version, what, held } of trials) {
    const output = inRoot(root, version)
    const [number = '?'] = /\d+\.\d+[\w.:+~-]*/.exec(`${output.stdout}${output.stderr}`) ?? []
    const outcome = await held(root)
    if (outcome !== undefined) bad += 1
    process.stdout.write(
      `${release.padEnd(9)} ${program.padEnd(11)} ${number.padEnd(24)} ${outcome === undefined ? 'held' : 'REFUSED'}  ${what}${outcome === undefined ? '' : `\n    ${outcome}`}\n`,
    )
  }
  return bad
}
