import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { getRecordPath } from '../../../src/diagnosis/record.ts'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import { operate } from './operated.ts'
import { acceptOpenRegistry } from '../../support/openRegistry.ts'

const COMMON = `runbook: 1
name: site
hosts: { m1: 192.0.2.11, a: 192.0.2.21, b: 192.0.2.22, c: 192.0.2.23, lb: 192.0.2.8 }
storage: { kind: nfs, url: nfs://192.0.2.40/export/images }
`
const PLAYBOOKS = {
  DTR: `docker: { version: '19.03', install: { manager: apt, packages: [docker-ee] } }
ucp: { version: 3.2.6, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.7.6, replicas: [a], externalUrl: https://dtr.example.com }
loadBalancer: { kind: haproxy, hosts: [lb], dtr: { name: dtr.example.com, port: 443 } }
`,
  'the open registry': `${acceptOpenRegistry()}registry: { version: '2.8', hosts: [a], secret: env:REGISTRY_SECRET, externalUrl: http://registry.example.com:5000 }
loadBalancer: { kind: haproxy, hosts: [lb], registry: { name: registry.example.com, port: 5000 } }
`,
}

it.each(Object.entries(PLAYBOOKS))(
  'lb-loss gives a balancer other members of %s once one of them serves',
  async (_, playbook) => {
    const site = await operate('site', COMMON + playbook)
    onTestFinished(site.close)
    const setMembers = (hosts: string): void =>
      writeFileSync(join(site.folder, 'site.yml'), COMMON + playbook.replace('[a]', `[${hosts}]`))
    const expectCode = async (line: string, code: number): Promise<string> => {
      const screen = await site.type(`runbook ${line}`)
      expect(screen.code, screen.text).toBe(code)
      return screen.text
    }
    await expectCode('apply site.yml --yes', 0)
    setMembers('b')
    expect(await expectCode('recover lb-loss site.yml --yes', 12)).toContain('ignores your edit of')
    for (const { files } of Object.values(site.simulation.hosts))
      Reflect.deleteProperty(files, getRecordPath('site'))
    expect(await expectCode('recover lb-loss site.yml --yes', 12)).toContain('would be cut off from a')
    powerOff(site.simulation, 'lb')
    setMembers('a, b, c')
    await expectCode('apply site.yml --yes --without lb', 0)
    powerOn(site.simulation, 'lb')
    setMembers('b')
    await expectCode('recover lb-loss site.yml --yes', 0)
  },
)
