import { answerTo, ask, factKey, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Json } from '../../plan/step.ts'
import type { Draft, Remark } from '../../playbook/draft.ts'
import type { Playbook, RegistrySection, SshDefaults } from '../../playbook/schema.gen.ts'
import { askMachine } from '../os/facts.ts'
import { member, objectOf, textOf } from '../os/text.ts'
import { paths } from '../registry/paths.ts'
import { askSettings, type SeenRegistry } from '../registry/settings.ts'
import { mountFact } from '../steps/mount.ts'
import { balancerOf, serversOf } from './balancer.ts'
import { storageOf as storeOf } from './storage.ts'

type Say = (path: Remark['path'], text: string) => void

/** Returns the queries that detect an open registry on a host. */
export function registryQuestions(host: HostName): readonly FactRef[] {
  return [askMachine(host), askSettings(host)]
}

/** True if the host runs an open registry; undefined if its configuration could not be read. */
export function isMember(host: HostName, facts: Facts): boolean | undefined {
  const settings = answerTo(askSettings(host), facts)
  return settings === undefined ? undefined : settings !== null
}

/** Returns the query for the file system that is mounted at the registry's image folder. */
export function folderQuestions(host: HostName, facts: Facts): readonly FactRef[] {
  const path = textOf(answerTo(askSettings(host), facts)?.storage['rootdirectory'])
  return path.startsWith('/') ? [ask(mountFact, host, { path })] : []
}

/** An open registry, discovered from one of its members. */
export interface FoundRegistry {
  readonly name: string
  readonly nameFrom: string
  readonly ssh: SshDefaults
  /** Address of the member that was queried. */
  readonly address: string
  readonly balancers: { readonly [host: HostName]: string }
  readonly facts: Facts
  readonly head: readonly string[]
}

/** Drafts a playbook for the registry. Members do not know each other, so the list comes from the load balancer. */
export function registryDraft(found: FoundRegistry): Draft {
  const { facts, address, balancers } = found
  const settings = answerTo(askSettings(address), facts)
  if (!settings) throw new Error(`${address} has no registry to tell of`)
  const remarks: Remark[] = []
  const todo: Say = (path, text) => void remarks.push({ path, text, todo: true })
  const note: Say = (path, text) => void remarks.push({ path, text })
  note(['name'], found.nameFrom)
  const balancerHosts = Object.keys(balancers)
  const loadBalancer = balancerOf(balancerHosts, facts, todo)
  const servers = Object.entries(serversOf(balancerHosts, 'registry', facts))
  const ownHostname = answerTo(askMachine(address), facts)?.hostname ?? address
  const members = servers.some(([, at]) => at === address)
    ? servers
    : [[ownHostname, address] as const, ...servers]
  if (servers.length === 0)
    todo(
      ['registry', 'hosts'],
      'a member knows no other one: add them, or have its balancer read, which names them (init --balancer NAME=ADDRESS)',
    )
  const playbook: Playbook = {
    runbook: 1,
    name: found.name,
    ssh: found.ssh,
    hosts: Object.fromEntries([
      ...members.map(([host, at]) => [host, { address: at }] as const),
      ...Object.entries(balancers).map(([host, at]) => [host, { address: at }] as const),
    ]),
    registry: sectionOf(
      settings,
      members.map(([host]) => host),
      todo,
      note,
    ),
    storage: storageOf(settings, bootMount(address, facts), todo, note),
    ...(loadBalancer && { loadBalancer }),
  }
  return { playbook, remarks, head: found.head }
}

function sectionOf(
  settings: SeenRegistry,
  hosts: readonly HostName[],
  todo: Say,
  note: Say,
): RegistrySection {
  const { port, uid, users, tls, mirrorOf, image, tokenServer } = settings
  todo(
    ['registry', 'secret'],
    'secrets are references, and no registry gives them away: set this one to REGISTRY_HTTP_SECRET or http.secret of the members, or to a new one that all will get',
  )
  if (users !== null && users.length > 0)
    todo(['registry', 'users'], 'set these to the passwords that they have; another one will be changed')
  if (tls)
    todo(
      ['registry', 'certificates'],
      `put copies of the certificate, its key and its authority here (on the members: ${paths.certificate}, ${paths.key})`,
    )
  if (tokenServer)
    todo(
      ['registry', 'tokenServer'],
      `put copies of what its tokens are verified by here (on the members: ${paths.tokenCertificates}, ${paths.tokenKeys}), and name a user who may push 'runbook/check'`,
    )
  note(['registry'], 'what else its configuration says is replaced: `runbook plan` shows the difference')
  return {
    hosts: [...hosts],
    version: settings.version.split('.').slice(0, 2).join('.'),
    secret: 'env:REGISTRY_SECRET',
    ...(port !== 5000 && { port }),
    ...adoptExternalUrl(settings, todo),
    ...(settings.redirect !== undefined && { redirect: settings.redirect }),
    ...(users !== null &&
      users.length > 0 && { users: Object.fromEntries(users.map(name => [name, passwordOf(name)])) }),
    ...(tls && {
      certificates: {
        ca: 'files/registry-ca.pem',
        cert: 'files/registry-cert.pem',
        key: 'file:files/registry-key.pem',
      },
    }),
    ...(tokenServer && {
      tokenServer: {
        realm: tokenServer.realm,
        service: tokenServer.service,
        issuer: tokenServer.issuer,
        ...(tokenServer.certificates && { rootCertBundle: 'files/token-certificates.pem' }),
        ...(tokenServer.keys && { jwks: 'files/token-keys.json' }),
        username: 'runbook',
        password: 'env:TOKEN_PASSWORD',
      },
    }),
    ...(uid !== 5000 && { uid }),
    ...(mirrorOf && {
      mirrorOf: {
        url: mirrorOf.url,
        ...(mirrorOf.username !== null && { username: mirrorOf.username, password: 'env:MIRROR_PASSWORD' }),
      },
    }),
    ...(image !== undefined && { image }),
  }
}

/** Keeps `http.host`, and reports the parts of the registry's URL that a playbook cannot express. */
function adoptExternalUrl(
  { externalUrl, prefix }: SeenRegistry,
  todo: Say,
): Pick<RegistrySection, 'externalUrl'> {
  if (prefix !== undefined)
    todo(
      ['registry'],
      `http.prefix is ${prefix}, and apply serves the registry at /v2/: change the proxy in front of it first`,
    )
  if (externalUrl === undefined) return {}
  if (/^https?:\/\/[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:\d{1,5})?\/?$/i.test(externalUrl)) return { externalUrl }
  todo(
    ['registry'],
    `http.host is ${externalUrl}, which is not https://name[:port]: write 'externalUrl', or the registry will answer with relative URLs`,
  )
  return {}
}

/** Returns the secret reference for a user's password, such as 'env:ALICE_PASSWORD'. */
function passwordOf(user: string): string {
  return `env:${user.toUpperCase().replaceAll(/[^A-Z0-9]+/g, '_')}_PASSWORD`
}

/** Returns the fstab entry for the image folder, which has the mount options as originally written. */
function bootMount(host: HostName, facts: Facts): { readonly [name: string]: Json } {
  const [question] = folderQuestions(host, facts)
  return objectOf(member(question && facts.get(factKey(question)), 'boot'))
}

function storageOf(
  { driver, storage }: SeenRegistry,
  mount: { readonly [name: string]: Json },
  todo: Say,
  note: Say,
): NonNullable<Playbook['storage']> {
  if (driver !== 'filesystem') return storeOf({ ...storage, kind: driver }, todo, note)
  const folder = textOf(storage['rootdirectory'])
  const options = textOf(mount['options'])
  const [, server, path] = /^(.+?):(\/.*)$/.exec(textOf(mount['source'])) ?? []
  // runbook mounts an NFS export only at its own standard folder.
  if (folder === paths.shared && server !== undefined && path !== undefined)
    return {
      kind: 'nfs',
      url: `nfs://${server}${path}`,
      ...(options !== 'defaults' && { options }),
    }
  return folder === paths.data ? { kind: 'local' } : { kind: 'path', path: folder }
}
