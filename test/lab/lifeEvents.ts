import { sleep } from './command.ts'
import { hardSecrets } from './secrets.ts'
import type { Site } from './shipped.ts'

/** Something that happens to the open registry. @param pick draws one of the items by the life's seed */
type LifeEvent = (site: Site, pick: <T>(items: readonly T[]) => T) => unknown

const members = ['r1', 'r2', 'r3']
const balancers = ['lb1', 'lb2']
/** Duration of a power cut or of a pulled cable. */
const OUTAGE_MS = 15_000

async function cutPower(site: Site, hosts: readonly string[]): Promise<void> {
  await Promise.all(hosts.map(name => site.lab.host(name).kill()))
  await sleep(OUTAGE_MS)
  await Promise.all(hosts.map(name => site.lab.host(name).start()))
}

async function pullCable(site: Site, host: string): Promise<void> {
  await site.lab.host(host).cable('out')
  await sleep(OUTAGE_MS)
  await site.lab.host(host).cable('in')
}

/** Number of edits so far, so that each edit sets a new value. */
let edits = 0

function changePort(site: Site): void {
  site.set('registry.port', 5001 + edits++)
}

/** The events of `npm run suite lab/life`. After each, the operator follows the advice of `status`. */
export const lifeEvents: { readonly [name: string]: LifeEvent } = {
  'a member loses power': (site, pick) => cutPower(site, [pick(members)]),
  'a balancer loses power': (site, pick) => cutPower(site, [pick(balancers)]),
  'all members and balancers lose power': site => cutPower(site, [...members, ...balancers]),
  'a cable is pulled': (site, pick) => pullCable(site, pick([...members, ...balancers])),
  'the storage is away': site => pullCable(site, 'nfs'),
  'a member is stopped by hand': (site, pick) =>
    site.lab.host(pick(members)).must('systemctl stop docker-registry'),
  'a balancer is stopped by hand': (site, pick) =>
    site.lab.host(pick(balancers)).must('systemctl stop haproxy'),
  'the port changes': changePort,
  'the secret changes'(site) {
    Object.assign(site.env, { REGISTRY_SECRET: `${hardSecrets[3]}${edits++}` })
  },
  'a user is added'(site) {
    site.set(`registry.users.user${edits++}`, 'env:CI_PASSWORD')
  },
  async 'the controller is killed while the port changes'(site, pick) {
    changePort(site)
    await site.run(['apply', site.file, '--yes'], { limitMs: pick([5_000, 10_000, 15_000]) })
  },
  'a backup is made': site => site.done('backup', 'create', site.file, '--yes'),
}
