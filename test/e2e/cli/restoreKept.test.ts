import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { forgetSetValues } from '../../../src/adapters/terminal/setValues.ts'
import { getSwarms } from '../../../src/simulated/state/docker.ts'
import { exit } from '../../../src/os/exit.ts'
import { editPlaybook, operate, type Operated } from './operated.ts'

let site: Operated
afterEach(() => site.close())

const describeSite = (keep: string) => `runbook: 1
name: site
hosts: { m1: 198.51.100.11, w1: 198.51.100.31 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
vars: { tag: '1.27' }
stacks:
  shop: { files: [files/web.yml], variables: { TAG: "\${{ vars.tag }}" }, keep: ${keep} }
`
const getWeb = () =>
  Object.values(getSwarms(site.simulation)).at(-1)?.stacks?.['shop']?.services['shop_web']?.spec
let isJoinBroken = false

async function type(code: number, command: string): Promise<string> {
  const ended = await site.type(`runbook ${command}`)
  expect(ended.code, ended.text).toBe(code)
  return ended.text
}

async function openSite(keep: string): Promise<void> {
  isJoinBroken = false
  site = await operate('site', describeSite(keep).replace(/stacks:.*/s, ''), connect => async host => {
    const session = await connect(host)
    return {
      ...session,
      exec: (line, options) =>
        isJoinBroken && host.name === 'w1' && /swarm.join/.test(line.argv.join(' '))
          ? Promise.resolve(exit(1))
          : session.exec(line, options),
    }
  })
  writeFileSync(join(site.folder, 'files/web.yml'), 'services: { web: { image: "nginx:${TAG}" } }')
  writeFileSync(join(site.folder, 'site.yml'), describeSite(keep))
}

it.each(['restore', 'resume'])('a kept variable runs after the %s of a lost swarm', async command => {
  await openSite('{ variables: [TAG] }')
  await type(0, 'apply site.yml --set tag=1.29 --yes')
  forgetSetValues()
  await type(0, 'backup create site.yml --yes')
  site.reinstall(['m1', 'w1'])
  isJoinBroken = command === 'resume'
  expect(await type(isJoinBroken ? 15 : 0, 'restore site.yml')).toMatch(
    /is restored with the backup's release; `runbook apply site.yml` then deploys the playbook's release, with the kept values/,
  )
  isJoinBroken = false
  await type(0, 'resume')
  expect(getWeb()?.TaskTemplate.ContainerSpec.Image).toContain('nginx:1.29')
})

it.each(['100.11', '101.11'])(
  'a released value outlasts the restore of a lost swarm at 198.51.%s, and the next apply',
  async address => {
    await openSite('{}')
    await type(0, 'apply site.yml --set tag=1.29 --yes')
    forgetSetValues()
    await type(0, 'backup create site.yml --yes')
    site.reinstall(['m1', 'w1'])
    editPlaybook(site, '100.11', address)
    Object.assign(site.simulation.hosts['m1'] ?? {}, { address: `198.51.${address}` })
    await type(0, 'restore site.yml')
    await type(0, 'apply site.yml --yes')
    expect(getWeb()?.TaskTemplate.ContainerSpec.Image).toContain('nginx:1.29')
    editPlaybook(site, '1.27', '1.30')
    await type(0, 'apply site.yml --yes')
    expect(getWeb()?.TaskTemplate.ContainerSpec.Image).toContain('nginx:1.30')
  },
)

it('kept replicas run after the restore of a lost swarm whose stack was edited', async () => {
  await openSite('{ replicas: [web] }')
  await type(0, 'apply site.yml --yes')
  Object.assign(getWeb()?.Mode ?? {}, { Replicated: { Replicas: 3 } })
  await type(0, 'backup create site.yml --yes')
  site.reinstall(['m1', 'w1'])
  writeFileSync(join(site.folder, 'site.yml'), describeSite('{ replicas: [web] }').replace('1.27', '1.28'))
  await type(0, 'restore site.yml')
  expect(getWeb()?.Mode.Replicated?.Replicas).toBe(3)
})
