import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { nginxActivate } from '../../../../src/products/balancer/activation.ts'
import { deliveryScript } from '../../../../src/products/balancer/addressDelivery.ts'
import { haproxyFact } from '../../../../src/products/balancer/haproxy.ts'
import { loadBalancer } from '../../../../src/procedures/catalog/balancer.ts'
import { renderNginxConfig } from '../../../../src/products/balancer/nginxConfig.ts'
import { resolveNamesScript } from '../../../../src/products/balancer/nginxNames.ts'
import { listPools } from '../../../../src/products/balancer/pools.ts'
import { haproxyStateScript } from '../../../../src/products/balancer/scripts.ts'
import { type Listener, occupyPort } from '../../../../src/os/listener.ts'
import { example, observe, createSetup } from '../dtr/onSimulator.ts'
import { testBench } from '../../procedures/testBench.ts'

/** A folder that stands in for the balancer's own, with stand-ins for programs. */
function hostWith(programs: { readonly [name: string]: string }) {
  const host = testBench(programs)
  const at = (name: string) => join(host.dir, name)
  const localize = (text: string) =>
    text.replaceAll(/\/(etc|var\/lib)\/(nginx|haproxy|keepalived)/g, host.dir)
  return {
    at,
    run: (script: string, ...words: string[]) => host.run(localize(script), words),
    read: (name: string) => readFileSync(at(name), 'utf8'),
  }
}

describe('a port of the balancer', () => {
  const findingsWith = async (listener: Listener) => {
    const topology = example('dtr-ha')
    const setup = createSetup(topology)
    occupyPort(setup.simulation, 'lb1', 80, listener)
    return loadBalancer.findings(topology, await observe(topology, setup))
  }

  it('is named in the plan if another program has it', async () => {
    expect(await findingsWith({ program: 'apache2', unit: 'apache2' })).toMatchObject([
      {
        code: 'RB0641',
        severity: 'error',
        message: 'haproxy needs port 80 on lb1, but apache2 (apache2.service) listens there',
      },
    ])
    expect(await findingsWith({ program: 'haproxy', unit: 'haproxy' })).toEqual([])
  })

  it('that cannot be bound leaves the former configuration in place, and no unit that restarts for ever', async () => {
    const host = hostWith({ systemctl: 'echo "$1" >>$BENCH/did; [ "$1" = enable ]' })
    writeFileSync(host.at('nginx.conf'), '# Written by runbook: former')
    writeFileSync(host.at('nginx.conf.runbook'), '# Written by runbook: new')
    expect(await host.run(nginxActivate)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/former one was put back/) as string,
    })
    expect(host.read('nginx.conf')).toBe('# Written by runbook: former')
    expect(host.read('did')).toMatch(/restart\nstop\n$/)
  })
})

it.skipIf(!existsSync('/proc/uptime')).each([
  [3, 1, { description: '', servers: {}, restarts: 3 }],
  [3, 60, null],
  [1, 1, null],
])('reports a crash loop by %i restarts, the last %i s ago (needs /proc)', async (restarts, age, answer) => {
  const since = Math.round((Number.parseFloat(readFileSync('/proc/uptime', 'utf8')) - age) * 1e6)
  const host = hostWith({
    systemctl: `echo NRestarts=${restarts}; echo ActiveEnterTimestampMonotonic=${since}`,
  })
  const { code, ...result } = await host.run(haproxyStateScript)
  expect(haproxyFact.parse({ ...result, code: code ?? -1 }, undefined)).toEqual(answer)
})

it('gives NGINX the last addresses of a name while DNS is away, and refuses a name that it never knew', async () => {
  const host = hostWith({ getent: 'cat $BENCH/dns' })
  const byName = (port: number) =>
    listPools(example('registry-ha')).map(pool => ({
      ...pool,
      servers: [{ host: 'r1', address: 'r1.example.com', port, checkPort: port }],
    }))
  const resolve = (port: number, down: readonly string[] = []) => {
    writeFileSync(host.at('nginx.conf'), renderNginxConfig('x', byName(port), down).text)
    return host.run(resolveNamesScript, host.at('nginx.conf'))
  }
  expect(await resolve(5000)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/r1.example.com does not resolve/) as string,
  })
  expect(host.read('nginx.conf')).not.toMatch(/^ *server r1/m)
  writeFileSync(host.at('dns'), '192.0.2.1  STREAM r1\n192.0.2.1  DGRAM\n2001:db8::1  STREAM\n')
  await resolve(5000)
  await host.run('rm /etc/nginx/dns')
  expect(await resolve(5001, ['r1'])).toMatchObject({ code: 0 })
  expect(host.read('runbook-names/registry.conf')).toBe(
    'server 192.0.2.1:5001 max_fails=0 fail_timeout=30s down;\nserver [2001:db8::1]:5001 max_fails=0 fail_timeout=30s down;\n',
  )
})

it.each([
  ['delivered', 'echo Connection refused >&2; exit 1'],
  ['dropped', 'case $3 in TCP:192.0.2.10:*) exit 1 ;; esac'],
  ['untold', 'exit 1'],
])('blames the network only if the other balancer answers at its own address: %s', async (word, socat) => {
  const host = hostWith({ socat })
  const config = '# Written by runbook for x: 192.0.2.10. \nunicast_peer {\n  192.0.2.12 # lb2\n}\n'
  writeFileSync(host.at('keepalived.conf'), config)
  expect(await host.run(deliveryScript, '192.0.2.10', '443')).toMatchObject({ code: 0, stdout: `${word}\n` })
})
