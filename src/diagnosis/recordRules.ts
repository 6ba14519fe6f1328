/**
 * After applying a playbook, runbook stores some of its settings on the hosts for later repairs.
 * This file is the allowlist of those settings, and says how a repair uses each of them.
 */
import type { ExternalBalancer, ManagedBalancer, Playbook } from '../playbook/generated/schema.gen.ts'

/**
 * Says whether a playbook key is stored on the hosts, and which value a repair uses after the user has edited the key:
 * - 'follow': the stored value. Never use this for a command, a login, or an address that a secret is sent to.
 * - A regular expression: the stored value, if the edit changed only the matched part, such as a version number.
 * - 'compare': the playbook's value. The key is stored just so that we can tell the user about the edit.
 * - 'omit': the playbook's value. The key is not stored, because it may contain a password or is not a cluster setting.
 */
export type RecordRule = 'follow' | RegExp | 'compare' | 'omit' | RecordRules
export type RecordRules = { readonly [key: string]: RecordRule }

type RulesFor<Section> = { readonly [Key in keyof Required<Section>]: RecordRule }
type SectionRules<Name extends keyof Playbook> = RulesFor<NonNullable<Playbook[Name]>>

const VERSION = /^[\d.]+(m\d+)?(-(ee|ce|rc|beta|tp)[\d.-]*)?$/
/** Matches the version in a package name, such as 'docker-ee=5:19.03.5~3-0~ubuntu-bionic' or 'docker-ee-19.03.5-3.el7'. */
const PACKAGE_VERSION = /(=|-(?=\d+[.:]))\d[a-z\d.:~+_-]*$/
const IMAGE_VERSION = /(:\d[\d.]*)?(@sha256:[0-9a-f]{64})?$/
const URL_PORT = /(:\d+)?\/?$/

const FRONTEND = { name: 'compare', port: 'follow', bind: 'compare' } as const

export const RECORD_RULES = {
  docker: {
    version: VERSION,
    install: { manager: 'compare', packages: PACKAGE_VERSION, source: 'omit', key: 'compare' },
    upgrade: 'compare',
  } satisfies SectionRules<'docker'>,
  ucp: {
    version: VERSION,
    repository: 'compare',
    managers: 'follow',
    workers: 'follow',
    keepNodes: 'follow',
    adminUsername: 'omit',
    adminPassword: 'omit',
    unlockKey: 'omit',
    sans: 'compare',
    controllerPort: 'follow',
    upgrade: 'compare',
    config: 'omit',
    podCidr: 'follow',
    license: 'compare',
    certificates: 'compare',
    extraFlags: 'omit',
  } satisfies SectionRules<'ucp'>,
  swarm: {
    managers: 'follow',
    workers: 'follow',
    keepNodes: 'follow',
    advertiseAddr: 'compare',
    dataPathAddr: 'compare',
    dataPathPort: 'follow',
    defaultAddrPool: 'follow',
    defaultAddrPoolMaskLength: 'follow',
    autolock: 'follow',
    unlockKey: 'omit',
    nodes: 'follow',
    networks: 'follow',
  } satisfies SectionRules<'swarm'>,
  dtr: {
    version: VERSION,
    repository: 'compare',
    replicas: 'follow',
    externalUrl: URL_PORT,
    certificates: 'compare',
    moveImages: 'follow',
    extraFlags: 'omit',
  } satisfies SectionRules<'dtr'>,
  registry: {
    hosts: 'follow',
    version: VERSION,
    secret: 'compare',
    port: 'follow',
    externalUrl: URL_PORT,
    certificates: 'compare',
    users: 'compare',
    uid: 'follow',
    mirrorOf: 'compare',
    image: IMAGE_VERSION,
    tokenServer: 'omit',
    redirect: 'follow',
    moveImages: 'follow',
    foreignLayers: 'compare',
  } satisfies SectionRules<'registry'>,
  loadBalancer: {
    kind: 'follow',
    hosts: 'follow',
    // runbook's test client sends its login to this address, so a forged value could leak the password.
    // `listDoubtsThatOldVirtualIpIsInUse` therefore checks that a load balancer really has the stored address.
    address: 'follow',
    ucp: FRONTEND,
    dtr: { ...FRONTEND, servedBy: 'compare' },
    registry: FRONTEND,
    host: 'compare',
    add: 'omit',
    remove: 'omit',
    list: 'omit',
  } satisfies RulesFor<ManagedBalancer> & RulesFor<ExternalBalancer>,
  // The storage settings are not stored on the hosts.
  // If the storage is lost, a repair must use the new storage from the playbook.
  storage: 'omit',
  runbook: 'omit',
  name: 'omit',
  ssh: 'omit',
  hosts: 'omit',
  extends: 'omit',
  hostsFrom: 'omit',
  roles: 'omit',
  stacks: 'omit',
  services: 'omit',
  bundle: 'omit',
  bundleStore: 'omit',
  backup: 'omit',
  varsFiles: 'omit',
  vars: 'omit',
  facts: 'omit',
  steps: 'omit',
  notify: 'omit',
  procedure: 'omit',
  inputs: 'omit',
  absent: 'omit',
  copy: 'omit',
  accept: 'omit',
  support: 'omit',
  minFreeDiskMb: 'omit',
} as const satisfies RulesFor<Playbook>
