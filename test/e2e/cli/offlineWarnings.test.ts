import { expect, it, onTestFinished } from 'vitest'
import { operate } from './operated.ts'

it.each([
  ['22', true],
  ['22, 443', false],
])(
  "an offline plan tells if a firewall with ports %s closes the balancer's port",
  async (ports, isClosed) => {
    const step = `{ name: Firewall, hosts: [lb1, lb2], firewall: { enable: true, ports: [${ports}] } }`
    const site = await operate('registry-ha', `\nsteps: [${step}]\n`)
    onTestFinished(site.close)
    const { code, text } = await site.type('runbook plan registry-ha.yml --offline')
    expect([code, text.includes('blocks 443/tcp, which cuts off the clients')], text).toEqual([0, isClosed])
  },
)
