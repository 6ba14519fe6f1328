import { machineQuery } from '../../os/facts.ts'
import { getProperty, objectOrEmpty, stringOrEmpty } from '../../os/text.ts'
import { lookUpAnswer, factQuery, factKey, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Json } from '../../plan/step.ts'
import type { Draft } from '../../playbook/draft.ts'
import type { Playbook, RegistrySection } from '../../playbook/generated/schema.gen.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import { registrySettingsQuery, type RegistrySettings } from '../../products/registry/settings.ts'
import { mountFact } from '../../steps/kinds/mount.ts'
import { draftBalancerSection, readHaproxyPoolServerAddresses } from './balancer.ts'
import type { Discovery } from './draft.ts'
import { type AddPlaybookComment, createPlaybookCommentCollector, type PlaybookComments } from './remarks.ts'
import { draftStorageSection } from './storage.ts'

export function listRegistryQueries(host: HostName): readonly FactRef[] {
  return [machineQuery(host), registrySettingsQuery(host)]
}

/** True if the host runs the open-source registry; undefined if the registry's configuration could not be read. */
export function hasOpenRegistry(host: HostName, facts: Facts): boolean | undefined {
  const settings = lookUpAnswer(registrySettingsQuery(host), facts)
  return settings === undefined ? undefined : settings !== null
}

/** Returns the query for the file system that is mounted at the registry's image folder. */
export function listFolderQueries(host: HostName, facts: Facts): readonly FactRef[] {
  const path = stringOrEmpty(lookUpAnswer(registrySettingsQuery(host), facts)?.storage['rootdirectory'])
  return path.startsWith('/') ? [factQuery(mountFact, host, { path })] : []
}

export interface DiscoveredRegistry extends Discovery {
  readonly address: string
}

/**
 * Drafts a playbook for a running registry.
 * The list of hosts is read from the load balancer, because a registry's own configuration does not name the other hosts.
 */
export function draftRegistryPlaybook(discovered: DiscoveredRegistry): Draft {
  const { facts, address, balancers } = discovered
  const settings = lookUpAnswer(registrySettingsQuery(address), facts)
  if (!settings) throw new Error(`no registry was found on ${address}`)
  const comments = createPlaybookCommentCollector()
  const { remarks, todo, note } = comments
  note(['name'], discovered.nameFrom)
  const balancerHosts = Object.keys(balancers)
  const loadBalancer = draftBalancerSection(balancerHosts, facts, todo)
  const servers = Object.entries(readHaproxyPoolServerAddresses(balancerHosts, 'registry', facts))
  const ownHostname = lookUpAnswer(machineQuery(address), facts)?.hostname ?? address
  const members = servers.some(([, hostAddress]) => hostAddress === address)
    ? servers
    : [[ownHostname, address] as const, ...servers]
  if (servers.length === 0)
    todo(
      ['registry', 'hosts'],
      'only this registry host was found: add the others, or run init with --balancer NAME=ADDRESS to read them from the load balancer',
    )
  const memberNames = members.map(([host]) => host)
  const allHosts = [...members, ...Object.entries(balancers)]
  const playbook: Playbook = {
    runbook: 1,
    name: discovered.name,
    ssh: discovered.ssh,
    hosts: Object.fromEntries(allHosts.map(([host, hostAddress]) => [host, { address: hostAddress }])),
    registry: draftRegistrySection(settings, memberNames, comments),
    storage: draftRegistryStorage(settings, findFstabEntry(address, facts), comments),
    ...(loadBalancer && { loadBalancer }),
  }
  return { playbook, remarks, head: discovered.head }
}

function draftRegistrySection(
  settings: RegistrySettings,
  hosts: readonly HostName[],
  { todo, note }: PlaybookComments,
): RegistrySection {
  const { port, uid, users, tls, mirrorOf, image, tokenServer } = settings
  todo(
    ['registry', 'secret'],
    "runbook does not read the registry's secret: set this variable to the hosts' current REGISTRY_HTTP_SECRET or http.secret, or to a new value, which apply gives to all hosts",
  )
  const hasUsers = users !== null && users.length > 0
  if (hasUsers)
    todo(
      ['registry', 'users'],
      "set these variables to the users' current passwords; apply changes every password that differs",
    )
  if (tls)
    todo(
      ['registry', 'certificates'],
      `copy the TLS certificate, its key and its CA certificate to these paths (on the registry hosts: ${registryPaths.certificate}, ${registryPaths.key})`,
    )
  if (tokenServer)
    todo(
      ['registry', 'tokenServer'],
      `copy the certificates or keys that verify the tokens to these paths (on the registry hosts: ${registryPaths.tokenCertificates}, ${registryPaths.tokenKeys}), and name a user who may push to 'runbook/check'`,
    )
  note(
    ['registry'],
    "apply replaces all other settings in the registry's configuration file: `runbook plan` shows the difference",
  )
  return {
    hosts: [...hosts],
    version: settings.version.split('.').slice(0, 2).join('.'),
    secret: 'env:REGISTRY_SECRET',
    ...(port !== 5000 && { port }),
    ...adoptExternalUrl(settings, todo),
    ...(settings.redirect !== undefined && { redirect: settings.redirect }),
    ...(hasUsers && { users: Object.fromEntries(users.map(name => [name, passwordReferenceFor(name)])) }),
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

/** Turns the registry's `http.host` setting into `externalUrl`. Adds a to-do for a URL that a playbook cannot express. */
function adoptExternalUrl(
  { externalUrl, prefix }: RegistrySettings,
  todo: AddPlaybookComment,
): Pick<RegistrySection, 'externalUrl'> {
  if (prefix !== undefined)
    todo(
      ['registry'],
      `the registry's http.prefix is ${prefix}, but after apply it serves /v2/ without a prefix: change the proxy in front of the registry first`,
    )
  if (externalUrl === undefined) return {}
  const isPlainOrigin = /^https?:\/\/[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:\d{1,5})?\/?$/i.test(externalUrl)
  if (isPlainOrigin) return { externalUrl }
  todo(
    ['registry'],
    `http.host is ${externalUrl}, which is not https://name[:port]: write 'externalUrl', or the registry will answer with relative URLs`,
  )
  return {}
}

/** Returns the secret reference for a user's password, such as 'env:ALICE_PASSWORD'. */
function passwordReferenceFor(user: string): string {
  return `env:${user.toUpperCase().replaceAll(/[^A-Z0-9]+/g, '_')}_PASSWORD`
}

/** Returns the fstab entry for the image folder, which has the mount options as originally written. */
function findFstabEntry(host: HostName, facts: Facts): { readonly [name: string]: Json } {
  const [query] = listFolderQueries(host, facts)
  return objectOrEmpty(getProperty(query && facts.get(factKey(query)), 'boot'))
}

function draftRegistryStorage(
  { driver, storage }: RegistrySettings,
  mount: { readonly [name: string]: Json },
  comments: PlaybookComments,
): NonNullable<Playbook['storage']> {
  if (driver !== 'filesystem') return draftStorageSection({ ...storage, kind: driver }, comments)
  const folder = stringOrEmpty(storage['rootdirectory'])
  const options = stringOrEmpty(mount['options'])
  const [, server, path] = /^(.+?):(\/.*)$/.exec(stringOrEmpty(mount['source'])) ?? []
  // `kind: nfs` means that runbook mounts the export at its own mount point. An export mounted elsewhere becomes `kind: path`.
  if (folder === registryPaths.shared && server !== undefined && path !== undefined)
    return { kind: 'nfs', url: `nfs://${server}${path}`, ...(options !== 'defaults' && { options }) }
  return folder === registryPaths.data ? { kind: 'local' } : { kind: 'path', path: folder }
}
