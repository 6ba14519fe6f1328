// The open registry on a few hosts of a lab, and its move to others. Balancers keep their shared address, in place of a change of DNS.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { must, until } from './command.ts'
import type { Lab } from './harness.ts'
import { initOf } from './host.ts'
import { hostDirectory, portName, switchName } from './layout.ts'
import type { Minio } from './minio.ts'
import { resticPassword } from './restic.ts'
import { removeTree } from './root.ts'
import type { Site } from './shipped.ts'
import { diskOf } from './storage.ts'
import { listStore } from '../support/folders.ts'

export const getExportFolder = ({ lab }: Site, server: string): string =>
  join(diskOf(lab.layout), 'export', server)

/** Makes a host the NFS server, with an empty export, and writes that into the playbook. */
export function useFileServer(site: Site, server: string): void {
  const { address } = site.lab.host(server)
  mkdirSync(getExportFolder(site, server), { mode: 0o755 })
  for (const host of site.lab.hosts.filter(one => one.on()))
    writeFileSync(host.path('/var/lib/lab/storage-server'), `NAME=${server}\nADDRESS=${address}\n`)
  site.set('storage.url', `nfs://${address}/export/${server}`)
}

/** Writes these hosts into the playbook, in place of all others. */
export function useHosts(site: Site, members: readonly string[], balancer: string, server = balancer): void {
  site.set('hosts', {})
  for (const name of [...members, balancer]) site.addHost(name)
  site.set('registry.hosts', members)
  site.set('loadBalancer.hosts', [balancer])
  useFileServer(site, server)
}

/** Gives each host an interface in a private network, until its next start. Returns the hosts' addresses there. */
export async function addSecondNetwork(lab: Lab, device: string): Promise<ReadonlyMap<string, string>> {
  const { layout } = lab
  const onSwitch = (line: string) => must(['ip', '-n', switchName(layout), 'link', ...line.split(' ')])
  const addresses = new Map<string, string>()
  await onSwitch('add br1 up type bridge')
  for (const host of layout.hosts) {
    const [port, address] = [`${portName(layout, host)}b`, `192.168.77.${host.index}`]
    await onSwitch(
      `add ${port} up master br1 type veth peer name ${device} netns ${initOf(layout, host)?.pid}`,
    )
    await lab.host(host.name).must(`ip addr add ${address}/24 dev ${device} && ip link set ${device} up`)
    addresses.set(host.name, address)
  }
  return addresses
}

export async function deleteHosts(site: Site, names: readonly string[]): Promise<void> {
  for (const name of names) {
    await site.lab.host(name).kill()
    await removeTree(hostDirectory(site.lab.layout, name))
    rmSync(getExportFolder(site, name), { recursive: true, force: true })
  }
}

/** A swarm needs some seconds to notice that a node is dead. Until then, runbook takes it for a working member. */
export async function awaitNodesDown(site: Site, manager: string, count: number): Promise<void> {
  await until(`${count} nodes that are down`, 90_000, async () => {
    const states = await site.lab.host(manager).must("docker node ls --format '{{.Status}}'")
    return states.match(/Down/g)?.length === count || undefined
  })
}

/** Leaves in the controller's folder only what git has: the playbook and its files. */
export function deleteControllerState({ directory, file }: Site): void {
  for (const name of readdirSync(directory).filter(one => one !== file && one !== 'files'))
    rmSync(join(directory, name), { recursive: true })
}

/** Copies the repository into the bucket `copy` by `restic copy`, empties the original, and writes the copy into the playbook. */
export async function keepOnlyCopyOfRepository(site: Site, minio: Minio): Promise<void> {
  const copy = `s3:${minio.endpoint}/copy`
  const env = {
    PATH: process.env['PATH'],
    RESTIC_PASSWORD: resticPassword,
    RESTIC_FROM_PASSWORD: resticPassword,
    AWS_ACCESS_KEY_ID: minio.accessKey,
    AWS_SECRET_ACCESS_KEY: minio.secretKey,
  }
  for (const words of [['init'], ['copy', '--from-repo', `s3:${minio.endpoint}/restic`]])
    await must(['restic', '--no-cache', '--repo', copy, ...words], { env })
  await minio.mc('rm', '--recursive', '--force', 'lab/restic')
  site.set('backup.restic.repository', copy)
}

/** Makes a backup, and returns the name of its set. */
export async function backUp(site: Site): Promise<string> {
  await site.done('backup', 'create', site.file, '--yes')
  return (
    listStore(join(site.directory, 'backups'))
      .filter(name => /^\d/.test(name))
      .sort()
      .at(-1) ?? ''
  )
}
