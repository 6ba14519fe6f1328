import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { offerFromDebian } from '../archive.ts'
import { type Lab, type LabHost, labUp } from '../harness.ts'
import { hostDirectory } from '../layout.ts'
import { removeTree, rootFileSystem } from '../root.ts'
import { hardSecrets } from '../secrets.ts'
import { placeExample, type Site } from '../shipped.ts'
import type { Database } from './databases.ts'
import { RowClient } from './rowClient.ts'

const MACHINES = ['n1', 'n2', 'n3', 'n4']

/** The library's example of a database, on bare hosts with Debian's packages. n4 is a spare. */
export interface DatabaseSite {
  readonly database: Database
  readonly site: Site
  readonly client: RowClient
}

const raiseHosts = (): Promise<Lab> =>
  labUp({ hosts: [...MACHINES, 'app'], images: false, release: 'bookworm' })

async function offerPackages(lab: Lab, hosts: readonly LabHost[], { packages }: Database): Promise<void> {
  await offerFromDebian(hosts, await rootFileSystem(lab.layout, 'bookworm', () => undefined), [
    ...packages,
    'ufw',
  ])
}

export async function raiseDatabaseSite(database: Database): Promise<DatabaseSite> {
  const lab = await raiseHosts()
  await offerPackages(lab, lab.hosts, database)
  const site = await placeExample(lab, `library/examples/${database.name}.yml`, {
    clients: lab.host('app').address,
  })
  Object.assign(site.env, { DB_PASSWORD: hardSecrets[0], SHOP_PASSWORD: hardSecrets[1] })
  const client = new RowClient(lab.host('app'))
  await client.install(database, hardSecrets[1])
  return { database, site, client }
}

/** Lists the hosts that the playbook has now. */
export function listMembers({ lab, directory, file }: Site): readonly LabHost[] {
  const { hosts } = parse(readFileSync(join(directory, file), 'utf8')) as { hosts: object }
  return Object.keys(hosts).map(name => lab.host(name))
}

/** Puts new machines at the addresses of all database hosts. */
export async function replaceAllMachines({ site: { lab }, database }: DatabaseSite): Promise<void> {
  const hosts = MACHINES.map(name => lab.host(name))
  await Promise.all(hosts.map(host => host.kill()))
  for (const name of MACHINES) await removeTree(hostDirectory(lab.layout, name))
  await raiseHosts()
  await offerPackages(lab, hosts, database)
}
