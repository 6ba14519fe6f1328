import { expect, it } from 'vitest'
import { draftBalancerSection, listBalancerConfigQueries } from '../../../../src/procedures/adopt/balancer.ts'
import { renderKeepalivedConfig } from '../../../../src/products/balancer/keepalivedConfig.ts'
import { mapBalancersToNetworkAddresses } from '../../../../src/products/balancer/addressSteps.ts'
import { renderHaproxyConfig } from '../../../../src/products/balancer/haproxyConfig.ts'
import { listPools } from '../../../../src/products/balancer/pools.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { VirtualAddress } from '../../../../src/playbook/generated/schema.gen.ts'
import { buildVirtualIpSpec } from '../../../../src/playbook/virtualAddress.ts'
import { example } from '../../products/dtr/onSimulator.ts'

it('reads names and ports out of its configuration, and out of that of earlier versions', () => {
  const { text } = renderHaproxyConfig('dtr-ha', listPools(example('dtr-ha')))
  const earlier = text
    .replaceAll(/^(frontend .*)_in$/gm, '$1')
    .replaceAll(
      /option tcp-check\n.*Host:\\ ([^\\]+).*\n.*\n.*/g,
      (_, name: string) =>
        String.raw`option httpchk GET /_ping HTTP/1.1\r\nHost:\ ${name}` +
        '\n    http-check expect status 200',
    )
  expect(earlier).toMatch(/^frontend dtr_https$[^]*Host:\\ dtr.example.com$/m)
  const [asked] = listBalancerConfigQueries(['lb1'])
  if (!asked) throw new Error('one host, one question')
  for (const content of [text, earlier])
    expect(
      draftBalancerSection(['lb1'], new Map([[factKey(asked), { text: content }]]), () => {
        throw new Error('nothing to remark')
      }),
    ).toEqual({
      kind: 'haproxy',
      hosts: ['lb1'],
      ucp: { name: 'ucp.example.com', port: 8443 },
      dtr: { name: 'dtr.example.com' },
    })
})

it('reads the address that balancers share out of the configuration of keepalived', () => {
  const { text } = renderHaproxyConfig('dtr-ha', listPools(example('dtr-ha')))
  const read = (address: VirtualAddress) => {
    const spec = buildVirtualIpSpec(address, ['lb1'], { lb1: { address: '192.0.2.11' } })
    const shared = renderKeepalivedConfig(
      'dtr-ha',
      spec,
      'lb1',
      mapBalancersToNetworkAddresses(spec, new Map()),
      ['dtr'],
    )
    const answers = listBalancerConfigQueries(['lb1']).map((asked, i) => [
      factKey(asked),
      { text: [text, shared][i] ?? '' },
    ])
    const found = draftBalancerSection(['lb1'], new Map(answers as [string, Json][]), () => undefined)
    return found?.kind === 'haproxy' ? found.address : undefined
  }
  expect(read('192.0.2.10')).toBe('192.0.2.10')
  expect(read({ ip: '192.0.2.10/24', routerId: 51 })).toEqual({ ip: '192.0.2.10/24', routerId: 51 })
})

it('writes an IPv6 bind address without the brackets of HAProxy', () => {
  const pools = listPools(example('dtr-ha')).map(pool => ({ ...pool, bind: '2001:db8::1' }))
  const { text } = renderHaproxyConfig('dtr-ha', pools)
  const facts = new Map(listBalancerConfigQueries(['lb1']).map(query => [factKey(query), { text }]))
  expect(draftBalancerSection(['lb1'], facts, () => undefined)?.dtr?.bind).toBe('2001:db8::1')
})
