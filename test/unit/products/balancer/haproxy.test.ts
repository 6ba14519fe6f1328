import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  haproxyDowntimeFact,
  haproxyFact,
  parseHaproxyState,
} from '../../../../src/products/balancer/haproxy.ts'
import { renderHaproxyConfig } from '../../../../src/products/balancer/haproxyConfig.ts'
import { findLineRejectedByHaproxy } from '../../../../src/products/balancer/haproxyReleases.ts'
import { renderNginxConfig } from '../../../../src/products/balancer/nginxConfig.ts'
import { type ManagedSpec, listPools } from '../../../../src/products/balancer/pools.ts'
import { renderBalancerConfig } from '../../../../src/products/balancer/renderConfig.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { haproxySetStateScript } from '../../../../src/products/balancer/scripts.ts'
import { example } from '../dtr/onSimulator.ts'
import { whyMissing } from '../../../support/programs.ts'
import { testBench } from '../../procedures/testBench.ts'

const recorded = readFileSync(
  new URL('../../../support/fixtures/haproxy/info-and-stat-2.6.12.txt', import.meta.url),
  'utf8',
)
const dtrHa = listPools(example('dtr-ha'))

describe('what HAProxy 2.6 says on its socket', () => {
  it('tells for how long a server has been down', () => {
    expect(haproxyDowntimeFact.parse({ code: 0, stdout: recorded, stderr: '' }, undefined)).toEqual({
      'dtr-2': 11,
    })
  })

  it('is read: description and the state of every server', () => {
    expect(parseHaproxyState(recorded)).toEqual({
      description: 'runbook 3121cc07b7ca2190',
      servers: { dtr_https: { 'dtr-1': 'up', 'dtr-2': 'down' }, dtr_http: { 'dtr-1': 'up' } },
      endpoints: {
        dtr_https: {
          'dtr-1': { address: '127.0.0.1', port: 19443 },
          'dtr-2': { address: '127.0.0.1', port: 19444 },
        },
        dtr_http: { 'dtr-1': { address: '127.0.0.1', port: 19080 } },
      },
    })
  })

  it('knows every word for a state', () => {
    const parseWithStatus = (status: string) =>
      parseHaproxyState(recorded.replace(',UP,1,1,0,1,1,6,', `,${status},1,1,0,1,1,6,`))
    for (const [status, state] of [
      ['UP 1/3', 'up'],
      ['DOWN 1/2', 'down'],
      ['DRAIN', 'drain'],
      ['MAINT (via x/y)', 'maint'],
      ['NOLB', 'drain'],
      ['no check', 'none'],
    ] as const)
      expect(parseWithStatus(status)).toMatchObject({ servers: { dtr_https: { 'dtr-1': state } } })
  })

  it('is no answer when it is cut short or noise', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: recorded.indexOf('# pxname') }), at => {
        expect(parseHaproxyState(recorded.slice(0, at))).toBeUndefined()
      }),
      { numRuns: 50 },
    )
    expect(parseHaproxyState(recorded.slice(0, recorded.indexOf(',UP,1,1')))).toBeUndefined()
    expect(haproxyFact.parse({ code: 3, stdout: '', stderr: '' }, undefined)).toBeNull()
    expect(
      haproxyFact.parse({ code: 127, stdout: '', stderr: 'socat: not found' }, undefined),
    ).toBeUndefined()
  })
})

describe('setting a server by the socket', () => {
  it('fails on what the socket answers, as socat itself ends well', async () => {
    const one = testBench({
      socat: 'read line; case "$line" in *d9*) echo "No such server." ;; *) echo ;; esac',
    })
    const script = haproxySetStateScript.replaceAll(/\/(var\/lib|etc)\/haproxy/g, one.dir)
    writeFileSync(join(one.dir, 'haproxy.cfg'), '')
    expect(await one.run(script, ['drain', 'dtr_https/d1'])).toEqual({ code: 0, stdout: '', stderr: '' })
    const bad = await one.run(script, ['ready', 'dtr_https/d1', 'dtr_https/d9'])
    expect([bad.code, bad.stderr]).toEqual([1, 'dtr_https/d9: No such server.\n'])
    // What it does not know it sends nothing to, and that is all a drain is for.
    expect((await one.run(script, ['drain', 'dtr_https/d9'])).code).toBe(0)
  })
})

describe('the configuration', () => {
  it('passes TLS through, checks /_ping everywhere and keeps idle connections for an hour', () => {
    const { text, description } = renderHaproxyConfig('dtr-ha', dtrHa)
    expect(text).toContain(`    description ${description}\n`)
    expect(text).toContain('    timeout tunnel 1h\n')
    expect(text).toContain('level admin expose-fd listeners')
    expect(text).not.toMatch(/mode http|bind .* ssl/)
    expect(text.split('\n').filter(line => line.startsWith('frontend '))).toEqual([
      'frontend ucp_https_in',
      'frontend ucp_kube_in',
      'frontend dtr_https_in',
      'frontend dtr_http_in',
    ])
    expect(text).toContain(
      'frontend dtr_http_in\n    bind *:80\n    default_backend dtr_http\n\nbackend dtr_http\n    balance leastconn\n' +
        '    option tcp-check\n    tcp-check send GET\\ /_ping\\ HTTP/1.1\\r\\nHost:\\ dtr.example.com\\r\\nConnection:\\ close\\r\\n\\r\\n\n' +
        '    tcp-check comment "GET /_ping answers 200"\n    tcp-check expect rstring ^HTTP/1..\\ 200\n    timeout check 2s\n    default-server inter 1s fastinter 150ms fall 7 rise 2 on-marked-down shutdown-sessions\n' +
        '    server d1 198.51.100.21:80 check port 443 check-ssl verify none\n',
    )
  })

  it('is the same text for every release from 1.8 on, so that it survives the upgrade of a distribution', () => {
    const { text } = renderHaproxyConfig('dtr-ha', dtrHa)
    for (const release of ['1.8.8-1ubuntu0.13', '2.0.13', '2.2.9', '2.6.12', '2.8.5', '3.0.11', '3.2.1'])
      expect(findLineRejectedByHaproxy(text, release)).toBeUndefined()
    expect(findLineRejectedByHaproxy(text, '1.5.18-9.el7')).toMatchObject({
      why: expect.stringMatching(/expose-fd/) as string,
    })
    // The two forms that each are refused by some.
    const hidden = '    option httpchk GET /_ping HTTP/1.1\\r\\nHost:\\ dtr.example.com'
    const sent =
      '    option httpchk\n    http-check send meth GET uri /_ping ver HTTP/1.1 hdr Host dtr.example.com'
    expect(['2.0.13', '2.6.12', '2.8.5'].map(one => findLineRejectedByHaproxy(hidden, one)?.number)).toEqual([
      undefined,
      undefined,
      1,
    ])
    expect(['2.0.13', '2.6.12', '2.8.5'].map(one => findLineRejectedByHaproxy(sent, one)?.number)).toEqual([
      2,
      undefined,
      undefined,
    ])
  })

  it.each([
    ['haproxy', /backend (\S+)\n +balance source\n +hash-type consistent/g],
    ['nginx', /upstream (\S+) \{\n +hash \$remote_addr consistent;/g],
  ] as const)('of %s keeps a client on one replica where replicas share a path', (kind, pattern) => {
    const topology = example('dtr-ha')
    const spec = { ...topology.loadBalancer, kind } as ManagedSpec
    const stickyPools = (storage: Topology['storage']) =>
      [...renderBalancerConfig({ ...topology, storage }, spec).text.matchAll(pattern)].map(([, name]) => name)
    expect(stickyPools({ kind: 'path', path: '/srv/images' })).toEqual(['dtr_https', 'dtr_http'])
    expect(stickyPools(example('dtr-5-s3').storage)).toEqual([])
  })

  it('leads to the port that Kubernetes was installed with', () => {
    const topology = example('dtr-ha')
    const { ucp } = topology
    if (!ucp) throw new Error('dtr-ha has UCP')
    const moved = listPools({ ...topology, ucp: { ...ucp, extraFlags: ['--kube-apiserver-port=7443'] } })
    const kube = moved.find(({ name }) => name === 'ucp_kube')
    expect([kube?.port, kube?.servers[0]?.port, kube?.servers[0]?.checkPort]).toEqual([7443, 7443, 443])
  })

  it('gives a refused connection to another server, and leaves one out within two seconds of its first failed check', () => {
    const { text } = renderHaproxyConfig('dtr-ha', dtrHa)
    expect(text).toMatch(/^defaults\n(?: {4}.*\n)* {4}option redispatch\n/m)
    expect(text).toMatch(/^ {4}retries [1-3]$/m)
    const checks = [...text.matchAll(/default-server inter (\d+)s fastinter (\d+)ms fall (\d+)/g)]
    expect(checks).toHaveLength(dtrHa.length)
    for (const [, inter, fastinter, fall] of checks)
      expect(Number(inter) * 1000 + Number(fastinter) * (Number(fall) - 1)).toBeLessThan(2000)
  })

  it('changes its description if and only if its content changes', () => {
    const one = renderHaproxyConfig('dtr-ha', dtrHa)
    expect(renderHaproxyConfig('dtr-ha', listPools(example('dtr-ha')))).toEqual(one)
    expect(renderHaproxyConfig('dtr-ha', dtrHa.slice(1)).description).not.toBe(one.description)
    expect(renderNginxConfig('dtr-ha', dtrHa).description).not.toBe(
      renderNginxConfig('dtr-ha', dtrHa, ['d1']).description,
    )
  })

  const free = dtrHa.map((pool, i) => ({ ...pool, bind: '127.0.0.1', port: 28_000 + i }))
  const tested = (name: string, text: string, argv: (path: string) => readonly string[]) => {
    const dir = mkdtempSync(join(tmpdir(), 'runbook-lb-'))
    writeFileSync(join(dir, name), text.replaceAll('/var/lib/haproxy', dir))
    writeFileSync(join(dir, 'runbook.state'), '1\n')
    const [program = '', ...words] = argv(join(dir, name))
    const { status, stderr } = spawnSync(program, words, { encoding: 'utf8' })
    rmSync(dir, { recursive: true, force: true })
    return { status, stderr }
  }

  it.skipIf(whyMissing('haproxy') !== undefined)(
    'passes the test of a real HAProxy without a warning',
    () => {
      const good = renderHaproxyConfig('dtr-ha', free).text
      const { status, stderr } = tested('h.cfg', good, path => ['haproxy', '-c', '-f', path])
      expect([status, /WARNING|ALERT/.test(stderr) ? stderr : '']).toEqual([0, ''])
      expect(
        tested('h.cfg', good.replace('mode tcp', 'mode tpc'), path => ['haproxy', '-c', '-f', path]).status,
      ).not.toBe(0)
    },
  )

  it.skipIf(
    whyMissing('nginx', '/usr/lib/nginx/modules/ngx_stream_module.so') !== undefined ||
      process.getuid?.() !== 0,
  )('passes the test of a real NGINX (needs root)', () => {
    const good = renderNginxConfig('dtr-ha', free, ['d2']).text
    expect(tested('n.conf', good, path => ['nginx', '-t', '-c', path])).toEqual({
      status: 0,
      stderr: expect.stringContaining('test is successful') as string,
    })
  })
})
