// A run does not wait for a setting, or for anything else that only its own step brings about.
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { readJournal } from '../../../src/run/journal.ts'
import { editPlaybook, installForTest, type Operated, rewritePlaybook, succeed } from './operated.ts'
import { replaceMachines } from './otherMachines.ts'
import { getSimulatedBalancer } from '../../../src/simulated/state/balancer.ts'

const HEAD = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, w1: 198.51.100.21 }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
`
const SWARM = `${HEAD}docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm:
  managers: [m1]
  workers: [w1]
  nodes: { m1: { availability: drain }, w1: { labels: { holds: orders } } }
  networks: { proxy: {} }
`
const UCP = `${HEAD}docker: { version: '19.03', install: { manager: apt, packages: [docker-ee] } }
ucp:
  version: 3.2.6
  managers: [m1]
  workers: [w1]
  adminPassword: env:UCP_ADMIN_PASSWORD
  license: files/docker_subscription.lic
  config: { auth: { default_new_user_role: viewonly } }
`
const DTR = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, m2: 198.51.100.12, m3: 198.51.100.13, d1: 198.51.100.21, w1: 198.51.100.31, lb1: 198.51.100.51 }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
docker: { version: '19.03', install: { manager: apt, packages: [docker-ee] } }
ucp:
  version: 3.2.6
  managers: [m1, m2, m3]
  workers: [w1]
  adminPassword: env:UCP_ADMIN_PASSWORD
  license: files/docker_subscription.lic
dtr: { version: 2.7.6, replicas: [d1], externalUrl: https://dtr.example.com }
storage: { kind: nfs, url: nfs://198.51.100.40/export/dtr }
loadBalancer: { kind: haproxy, hosts: [lb1], ucp: ucp.example.com, dtr: dtr.example.com }
`

/** Lists the steps of the last run that have waited, and have then had to act all the same. */
function listStepsThatWaitedInVain({ folder }: Operated): readonly string[] {
  const runs = join(folder, '.runbook/runs')
  const paths = readdirSync(runs, { recursive: true, encoding: 'utf8' })
  const journals = paths
    .filter(path => path.endsWith('journal.jsonl'))
    .map(path => readJournal(join(runs, path)).events)
  return journals.flatMap(events => {
    const acting = events.flatMap(event => (event.kind === 'op-started' && event.op === 0 ? event.step : []))
    const findFirst = (step: string) =>
      events.find(
        event => ['waiting', 'op-started'].includes(event.kind) && 'step' in event && event.step === step,
      )
    return acting.filter(step => findFirst(step)?.kind === 'waiting')
  })
}

it.each([
  ['a swarm', SWARM],
  ['UCP', UCP],
])('%s on other machines gets its settings at once', async (_, playbook) => {
  const site = await installForTest('site', playbook)
  await succeed(site, 'runbook backup create site.yml --yes')
  await replaceMachines(site, text => text.replaceAll(/\b[mw]1\b/g, 'new-$&').replaceAll('100.', '101.'))
  await succeed(site, 'runbook restore site.yml --yes-name site')
  expect(listStepsThatWaitedInVain(site)).toEqual([])
})

it('a stack that differs from the restored swarm is deployed at once', async () => {
  const site = await installForTest('site', SWARM)
  const writeCompose = (tag: number) =>
    writeFileSync(
      join(site.folder, 'shop.yml'),
      `version: '3.8'\nservices: { web: { image: 'web:${tag}' } }\n`,
    )
  writeCompose(1)
  rewritePlaybook(site, text => `${text}stacks: { shop: { files: [shop.yml] } }\n`)
  await succeed(site, 'runbook apply site.yml --yes')
  await succeed(site, 'runbook backup create site.yml --yes')
  writeCompose(2)
  editPlaybook(site, 'holds: orders', 'holds: carts')
  site.reinstall(['m1', 'w1'])
  await succeed(site, 'runbook restore site.yml --yes-name site')
  expect(listStepsThatWaitedInVain(site)).toEqual([])
})

it('a new worker of a restored DTR gets the certificate authority at once', async () => {
  const site = await installForTest('site', DTR)
  await succeed(site, 'runbook backup create site.yml --yes')
  site.reinstall(['m1', 'm2', 'm3', 'd1', 'w1'])
  await succeed(site, 'runbook restore site.yml --yes-name site')
  expect(listStepsThatWaitedInVain(site)).toEqual([])
})

it('logins that work again once their manager is back are moved to the balancer at once', async () => {
  const site = await installForTest('site', DTR.replace(', ucp: ucp.example.com', ''))
  rewritePlaybook(site, () => DTR)
  await succeed(site, 'runbook exec -f site.yml m1 --write --yes -- systemctl stop docker')
  await succeed(site, 'runbook apply site.yml --yes')
  expect(listStepsThatWaitedInVain(site)).toEqual([])
})

it('a stopped replica that was left drained gets clients again at once', async () => {
  const site = await installForTest('dtr-ha')
  Object.assign(getSimulatedBalancer(site.simulation, 'lb1')?.admin ?? {}, { 'dtr_https/d2': 'drain' })
  await succeed(site, 'runbook exec -f dtr-ha.yml d2 --write --yes -- systemctl stop docker')
  await succeed(site, 'runbook apply dtr-ha.yml --yes')
  expect(listStepsThatWaitedInVain(site)).toEqual([])
})
