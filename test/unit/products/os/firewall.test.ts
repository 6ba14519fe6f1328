import { describe, expect, it } from 'vitest'
import { firewallFact } from '../../../../src/products/firewall/fact.ts'
import { listFirewallQueries, checkPortsAreOpen } from '../../../../src/procedures/apply/os/closedPorts.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { quote } from '../../../../src/plan/quote.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { step } from '../../steps/toy.ts'
import { example } from '../dtr/onSimulator.ts'
import { testBench } from '../../procedures/testBench.ts'
import { recorded } from './recorded.ts'

const rulesOf = (name: string): string => recorded('os', `firewall-${name}`).exit.stdout

function listClosed(stdout: string, source: string, ports: string): string | undefined {
  const args = { address: '10.85.1.1', from: { [source]: ports.split(' ') } }
  const answer = firewallFact.parse({ code: 0, stdout, stderr: '' }, args)
  return answer?.closed.map(({ port, by }) => `${by}:${port}`).join(' ')
}

describe('closed ports', () => {
  it.each(['firewalld', 'firewalld-iptables'])('are all but SSH under %s as installed', name => {
    expect(listClosed(rulesOf(name), 'any', '22/tcp 22/udp 443/tcp vrrp')).toBe(
      'firewalld:22/udp firewalld:443/tcp firewalld:vrrp',
    )
  })

  it.each([
    [
      '10.85.1.2',
      '443/tcp 2377/tcp 7946/udp 7946/tcp 12381/tcp 12382/tcp',
      'nftables:7946/tcp nftables:12382/tcp',
    ],
    ['10.85.1.3', '2377/tcp', 'nftables:2377/tcp'],
    ['10.85.7.9', '2377/tcp 9/udp vrrp', ''],
    // A rate limit, and a source that may be a trusted one, leave it open.
    ['10.85.1.3', '8443/tcp', ''],
    ['any', '2377/tcp', ''],
  ])('follow sets, ranges and jumps of nftables from %s: %s', (source, ports, expected) => {
    expect(listClosed(rulesOf('nftables'), source, ports)).toBe(expected)
  })

  it.each([
    ['', true],
    ['-A INPUT -p tcp -m multiport --dports 80,440:450 -j ACCEPT', false],
    ['-A INPUT -p tcp -m tcp ! --dport 443 -j ACCEPT', true],
    ['-A INPUT ! -s 10.85.0.0/16 -j ACCEPT', true],
    ['-A INPUT -i eth+ -j ACCEPT', false],
    ['-A INPUT -i docker0 -j ACCEPT', true],
    ['-A INPUT -m comment --comment "was -j ACCEPT" -j LOG', true],
    ['-A INPUT -m set --match-set peers src -j ACCEPT', false],
    ['-A INPUT -j NFQUEUE --queue-num 1', false],
    ['-A INPUT -j mine\n-A INPUT -j ACCEPT\n-A mine -j RETURN\n-A mine -j DROP', false],
    ['-A INPUT -g mine\n-A INPUT -j ACCEPT', true],
  ])('follow iptables with policy DROP and %j', (rules, isClosed) => {
    const output = `default via 10.85.0.2 dev eth0\n*filter\n:INPUT DROP [0:0]\n:mine - [0:0]\n${rules}\nCOMMIT\nend\n`
    expect(listClosed(output, '10.85.1.2', '443/tcp')).toBe(isClosed ? 'iptables:443/tcp' : '')
  })

  it('are unknown after output that is cut short, and none without rules', () => {
    const cut = rulesOf('firewalld').slice(0, 5000)
    for (const output of [cut, `${cut}\nend\n`]) expect(listClosed(output, 'any', '443/tcp')).toBeUndefined()
    expect(listClosed('end\n', 'any', '443/tcp')).toBe('')
  })
})

describe('the script', () => {
  const NO_INPUT_RULES = '*filter\n:INPUT ACCEPT [0:0]\n:FORWARD DROP [0:0]\nCOMMIT\n'

  /** Runs the script on a host whose ip, iptables-save and nft print their parts of `output`. */
  async function runScript(output: string): Promise<string> {
    const lines = output.split('\n')
    const tables = lines.filter(line => line.startsWith('{'))
    const print = (text: string): string => `printf '%s\\n' ${quote(text)}`
    const host = testBench({
      ip: `[ $1 = route ] || ${print(lines.filter(line => /^(\d+:|default) /.test(line)).join('\n'))}`,
      'iptables-save': print(/^\*filter[^]*^COMMIT/m.exec(output)?.[0] ?? ''),
      nft: `case $1$5 in
list) ${print(tables.map((_, i) => `table inet t${i}`).join('\n'))} ;;
${tables.map((table, i) => `-jt${i}) ${print(table)} ;;`).join('\n')}
esac`,
    })
    const { argv } = firewallFact.probe({ address: '10.85.1.1' })
    const { stdout } = await host.run('exec "$@"', argv as string[])
    return stdout
  }

  it.each(['firewalld', 'firewalld-iptables', 'nftables'])('prints all that decides under %s', async name => {
    const ports = '22/tcp 443/tcp 7946/tcp 12382/tcp vrrp'
    const closed = listClosed(await runScript(rulesOf(name)), '10.85.1.2', ports)
    expect(closed).toBe(listClosed(rulesOf(name), '10.85.1.2', ports))
    expect(closed).toContain('12382/tcp')
  })

  it('reads the addresses only where incoming packets can be dropped', async () => {
    const address = '2: eth0    inet 10.85.1.1/16\n'
    expect(await runScript(address + NO_INPUT_RULES)).toBe('end\n')
    const dropping = NO_INPUT_RULES.replace('ACCEPT', 'DROP')
    expect(await runScript(address + dropping)).toBe(`${address}${dropping}end\n`)
  })
})

describe('the finding about closed ports', () => {
  const findBehindFirewalld = (topology: Topology) => {
    const { exit } = recorded('os', 'firewall-firewalld')
    const answers = listFirewallQueries(topology).map(
      ref => [factKey(ref), firewallFact.parse(exit, ref.args) ?? null] as const,
    )
    return checkPortsAreOpen(topology, new Map<string, Json>(answers))
  }

  it("names UCP's ports by role", () => {
    expect(findBehindFirewalld(example('dtr-ha')).map(({ message }) => message)).toEqual([
      'firewalld on m1, m2, m3 blocks 179/tcp, 443/tcp, 2376-2377/tcp, 6443/tcp, 7946/tcp, 10250/tcp, 12376/tcp, 12379-12388/tcp, 12390/tcp, 4789/udp, 7946/udp',
      'firewalld on w1, w2 blocks 179/tcp, 7946/tcp, 10250/tcp, 12376/tcp, 4789/udp, 7946/udp',
      'firewalld on d1, d2, d3 blocks 80/tcp, 179/tcp, 443/tcp, 7946/tcp, 10250/tcp, 12376/tcp, 4789/udp, 7946/udp',
      'firewalld on lb1 blocks 80/tcp, 443/tcp, 6443/tcp, 8443/tcp',
    ])
  })

  it('offers a step for the ports that no step opens', () => {
    const swarm = example('swarm-ha')
    const opening = step({
      kind: 'firewall',
      ports: ['7000-8000', '7946/udp', '4789/udp'],
      state: 'open',
      enable: false,
    })
    const found = findBehindFirewalld({ ...swarm, steps: [{ ...opening, hosts: Object.keys(swarm.hosts) }] })
    expect(found.map(({ help }) => help?.replace(/^[^{]*/, ''))).toEqual([
      '{ name: Open ports on m1, hosts: [m1, m2, m3], before: docker, firewall: { ports: [2377/tcp] } }',
    ])
  })
})
