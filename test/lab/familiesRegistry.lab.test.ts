import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import type { Finding } from '../../src/findings/finding.ts'
import { showValue } from '../../src/plan/show.ts'
import { firewallFact } from '../../src/products/firewall/fact.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { RegistryClient } from './registryClient.ts'
import { offerImageScript, registryImage } from './registryImage.ts'
import { placeExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const NFTABLES = `flush ruleset
table inet filter {
  chain input {
    type filter hook input priority 0; policy drop;
    ct state established,related accept
    iif lo accept
    tcp dport 22 accept
  }
}
`

const FIREWALLD_RULES = `set -e
firewall-cmd --permanent --add-port=9001-9002/tcp
firewall-cmd --permanent --add-rich-rule='rule family=ipv4 source address=PEER port port=9003 protocol=tcp accept' \\
  --add-rich-rule='rule family=ipv4 source not address=PEER port port=9004 protocol=tcp accept' \\
  --add-rich-rule='rule family=ipv4 source address=PEER port port=9002 protocol=tcp reject'
for port in 9001 9002 9003 9004 9005; do busybox httpd -p $port; done`

describe.skipIf(reason !== undefined)(
  'registry-ha.yml on hosts with dnf and zypper, behind their firewalls',
  () => {
    let lab: Lab
    let site: Site
    beforeAll(async () => {
      await labDown()
      lab = await labUp({ hosts: ['r1@dnf', 'r2@zypper', 'r3@dnf', 'lb1@dnf', 'lb2@zypper'], images: false })
      site = await placeExample(lab, 'registry-ha.yml')
    })
    afterAll(async () => {
      await labDown()
      site.discard()
    })

    const plan = async (code: string): Promise<readonly Finding[]> => {
      const { out } = await site.run(['plan', site.file, '--format', 'json'])
      return (JSON.parse(out) as { readonly findings: readonly Finding[] }).findings.filter(
        each => each.code === code,
      )
    }

    test.each(['iptables', 'nftables'])(
      'the closed ports of firewalld with %s are those that refuse a connection',
      async backend => {
        const [host, peer] = [lab.host('lb2'), lab.host('r1')]
        await host.must(
          `systemctl stop firewalld; sed -i 's/^FirewallBackend=.*/FirewallBackend=${backend}/' /etc/firewalld/firewalld.conf; systemctl start firewalld`,
        )
        if (backend === 'iptables') await host.must(FIREWALLD_RULES.replaceAll('PEER', peer.address))
        await host.must('firewall-cmd --reload')
        const refusing = await peer.must(
          `for port in $(seq 9001 9005); do nc -z -w 3 ${host.address} $port || echo $port/tcp; done`,
        )
        expect(refusing).toBe('9002/tcp\n9004/tcp\n9005/tcp')
        const args = {
          address: host.address,
          from: { [peer.address]: [9001, 9002, 9003, 9004, 9005].map(port => `${String(port)}/tcp`) },
        }
        const { code, out, err } = await host.enter(firewallFact.probe(args).argv.map(showValue))
        const closed = firewallFact.parse({ code, stdout: out, stderr: err }, args)?.closed
        expect(closed).toEqual(
          refusing.split('\n').map(port => ({ port, from: peer.address, by: 'firewalld' })),
        )
      },
    )

    test('the registry as a package is refused', async () => {
      expect((await plan('RB1233')).map(({ host }) => host)).toEqual(['r1', 'r2', 'r3'])
    })

    test('the plan names closed ports, its advice opens them, and the registry in containers serves a client', async () => {
      await lab.host('r1').must('cat >/etc/nftables.conf && systemctl enable --now nftables', NFTABLES)
      await lab.host('lb1').must('systemctl enable --now firewalld')
      for (const name of ['r1', 'r2', 'r3'])
        await lab
          .host(name)
          .must(
            `${name === 'r2' ? 'zypper -n' : 'dnf -y'} install docker-ce && systemctl enable --now docker\n${offerImageScript('')}`,
          )
      site.set('registry.image', registryImage)
      const closed = await plan('RB1230')
      expect(closed.map(({ message }) => message)).toEqual([
        'nftables on r1 blocks 5000/tcp',
        'firewalld on lb1, lb2 blocks 443/tcp',
        expect.stringMatching(/^firewalld on lb1, lb2 blocks VRRP/),
      ])
      const advice = closed.map(({ help = '' }) => help)
      site.set(
        'steps',
        advice.slice(0, 2).map(help => parse(help.slice(help.indexOf('{'))) as unknown),
      )
      for (const name of ['lb1', 'lb2'])
        await lab.host(name).must(advice[2]?.replace('run there: ', '') ?? 'false')
      expect(await plan('RB1230')).toEqual([])

      await site.done('apply', site.file, '--yes')
      const client = new RegistryClient(site)
      const { pushes, pulls } = await client.during('installed', () =>
        expect.poll(() => client.acknowledged.length, { timeout: 60_000 }).toBeGreaterThan(2),
      )
      expect({ ...pushes.reasons, ...pulls.reasons }).toEqual({})
      expect(await client.findLost()).toEqual([])
      expect(await site.done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
      site.remove('steps')
      expect(await plan('RB1230')).toEqual([])
      expect(await lab.host('r2').must('rpm -qf /usr/sbin/mount.nfs')).toMatch(/^nfs-client-/)
    })
  },
)
