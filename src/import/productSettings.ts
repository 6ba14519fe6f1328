import type { LaunchpadState } from './assemble.ts'
import { type Flag, parseInstallFlags, parseTomlSettings } from './flags.ts'
import { reportCopied, reportChanged, reportDropped, type Outcome } from './outcome.ts'
import type { Leaf } from './leaves.ts'
import { containsSecret, isSecretName } from './secrets.ts'

const PASSWORD_NOT_COPIED = 'not copied: the playbook only refers to the password (env:UCP_ADMIN_PASSWORD)'
const SWARM_MADE_BY_UCP =
  'the UCP installer creates the swarm; change its settings in your own step after ucp.install'
const ADVICE_TO_READ_EXISTING_REPLICA_IDS =
  'existing DTR replicas have different ids than runbook would generate: read them with runbook init --from ssh://MANAGER'
export const SECRET_NOT_COPIED = 'not copied: the value contains a secret'

const INSTALL_FLAGS_PATH = /^spec\.(mke|ucp|msr|msr2|dtr)\.installFlags(?:\.\*)?$/

/** Converts Launchpad's `installFlags` lists. Returns what became of each list entry, keyed by the entry's YAML path. */
export function convertInstallFlags(
  leaves: readonly Leaf[],
  state: LaunchpadState,
): ReadonlyMap<string, readonly Outcome[]> {
  const outcomes = new Map<string, Outcome[]>()
  const lists = new Map<string, Leaf[]>()
  for (const leaf of leaves) {
    const [, product] = INSTALL_FLAGS_PATH.exec(leaf.pattern) ?? []
    if (product === undefined) continue
    lists.getOrInsert(product, []).push(leaf)
    outcomes.set(leaf.path.join('.'), [])
  }
  for (const [product, list] of lists)
    for (const flag of parseInstallFlags(list)) {
      const outcome = convertInstallerFlag(flag, product, state)
      for (const { path } of flag.leaves) outcomes.get(path.join('.'))?.push(outcome)
    }
  return outcomes
}

function convertInstallerFlag(flag: Flag, product: string, state: LaunchpadState): Outcome {
  if (flag.name === '') return reportDropped('it belongs to no flag')
  if (!isSecretName(flag.name) && containsSecret(flag.value ?? ''))
    return reportDropped(`${flag.name}: ${SECRET_NOT_COPIED}`)
  const isUcp = product === 'mke' || product === 'ucp'
  return isUcp ? convertUcpFlag(flag, state) : convertDtrFlag(flag, state)
}

/** Copies an installer flag that has no playbook setting of its own into `extraFlags`. */
function addToExtraInstallFlags({ name, value }: Flag, extraFlags: string[], playbookKey: string): Outcome {
  if (isSecretName(name)) return reportDropped('not copied: runbook never passes secrets as flags')
  if (!/^--[a-z][a-z0-9-]*$/.test(name))
    return reportDropped(`${name}: write the flag's long form into ${playbookKey}`)
  extraFlags.push(value === undefined ? name : `${name}=${value}`)
  return reportCopied(playbookKey)
}

/** Converts one value under spec.mcr, spec.mke or spec.msr, including their older and newer section names. */
export function convertProductSetting(leaf: Leaf, state: LaunchpadState): Outcome | undefined {
  const [, section = '', ...rest] = leaf.path
  const key = rest.filter(part => typeof part === 'string').join('.')
  const text = String(leaf.value)
  if (section === 'mcr' || section === 'engine') return convertEngineSetting(key, text, state)
  if (section === 'mke' || section === 'ucp') return convertUcpSetting(key, text, state)
  if (section === 'msr' || section === 'msr2' || section === 'dtr') return convertDtrSetting(key, text, state)
  return undefined
}

function convertUcpOrDtrSetting(
  product: 'ucp' | 'dtr',
  key: string,
  text: string,
  state: LaunchpadState,
): Outcome | undefined {
  const target = state[product]
  switch (key) {
    case 'version':
      if (!/^\d+\.\d+\.\d+/.test(text)) return reportDropped(`${text} is not set: write the version`)
      target.version = text
      return reportCopied(`${product}.version`)
    case 'imageRepo':
      if (text.startsWith('$'))
        return reportDropped(`${text} is not set, so the version's public image repository is used`)
      target.repository = text.replace(/^(index\.)?docker\.io\//, '')
      return reportCopied('repository')
    case 'upgradeFlags':
      return reportDropped('runbook sets the upgrade flags itself, and requires a backup first')
    case 'caCertPath':
      target.certificates = { ...target.certificates, ca: text }
      return reportCopied(`${product}.certificates.ca`)
    case 'certPath':
      target.certificates = { ...target.certificates, cert: text }
      return reportCopied(`${product}.certificates.cert`)
    case 'keyPath':
      target.certificates = { ...target.certificates, key: `file:${text}` }
      return reportChanged(`${product}.certificates.key, as a reference to the key file`)
    case 'caCertData':
    case 'certData':
      return reportDropped(`save the certificate to a file, and name the file in ${product}.certificates`)
    case 'keyData':
      return reportDropped(
        `not copied: write the key into a file that only you can read, and name it in ${product}.certificates.key`,
      )
    default:
      return undefined
  }
}

function convertEngineSetting(key: string, text: string, state: LaunchpadState): Outcome | undefined {
  switch (key) {
    case 'version':
      if (!/^\d+(\.\d+)*$/.test(text)) return reportDropped(`${text} is not set: write the version`)
      state.engine = text
      return reportCopied('docker.version')
    case 'channel': {
      // Since Launchpad v1.6, the name of the engine's release channel may end in the version, as in 'stable-23.0'.
      const version = /-(\d+(?:\.\d+)*)$/.exec(text)?.[1]
      if (version === undefined)
        return reportDropped('docker.install names packages and their source instead')
      state.engine ??= version
      return reportChanged(`docker.version: ${version}`)
    }
    case 'repoURL':
    case 'installURLLinux':
    case 'installURLWindows':
    case 'license':
      return reportDropped(
        'docker.install names the package manager, the packages with versions, and their source',
      )
    case 'swarmInstallFlags':
    case 'swarmUpdateCommands':
      return reportDropped(SWARM_MADE_BY_UCP)
    case 'prune':
    case 'forceUpgrade':
      return reportDropped('runbook has no such switch')
    default:
      return undefined
  }
}

function convertUcpSetting(key: string, text: string, state: LaunchpadState): Outcome | undefined {
  const { ucp: target } = state
  switch (key) {
    case 'adminUsername':
      target.adminUsername = text
      return reportCopied('ucp.adminUsername')
    case 'adminPassword':
      return reportChanged(PASSWORD_NOT_COPIED)
    case 'licenseFilePath':
      target.license = text
      return reportCopied('ucp.license')
    case 'configData': {
      const { settings, left: skipped } = parseTomlSettings(text)
      target.config = settings
      if (skipped.length === 0) return reportChanged('ucp.config')
      return reportDropped(
        `ucp.config takes plain values by section; not carried over: ${skipped.join('; ')}`,
      )
    }
    case 'configFile':
      return reportDropped('copy the settings that you need into ucp.config, by section')
    case 'cloud':
      return reportDropped('runbook does not set up Kubernetes cloud providers')
    case 'nodesHealthRetry':
      return reportDropped('each step waits for healthy nodes, with its own timeout')
    case 'swarmInstallFlags':
    case 'swarmUpdateCommands':
      return reportDropped(SWARM_MADE_BY_UCP)
    default:
      return convertUcpOrDtrSetting('ucp', key, text, state)
  }
}

function convertUcpFlag(flag: Flag, { ucp: target }: LaunchpadState): Outcome {
  const { name, value } = flag
  switch (name) {
    case '--san':
      if (value === undefined || value === '' || value.startsWith('$'))
        return reportDropped('the name is not set')
      target.sans.push(value)
      return reportCopied('ucp.sans')
    case '--admin-username':
      target.adminUsername ??= value ?? 'admin'
      return reportChanged('ucp.adminUsername')
    case '--admin-password':
      return reportChanged(PASSWORD_NOT_COPIED)
    case '--controller-port':
      target.controllerPort = Number(value)
      return reportChanged('ucp.controllerPort')
    case '--pod-cidr':
      target.podCidr = value ?? ''
      return reportChanged('ucp.podCidr')
    case '--force-minimums':
      return reportDropped(
        "runbook reports undersized hosts as RB0843: if that appears, list it with a reason under 'accept'",
      )
    case '--host-address':
      return reportDropped("the host's address under 'hosts' is used")
    case '--external-server-cert':
    case '--license':
      return reportDropped('see ucp.certificates and ucp.license')
    default:
      return addToExtraInstallFlags(flag, target.flags, 'ucp.extraFlags')
  }
}

function convertDtrSetting(key: string, text: string, state: LaunchpadState): Outcome | undefined {
  if (key !== 'replicaIDs') return convertUcpOrDtrSetting('dtr', key, text, state)
  if (text !== 'sequential') return reportDropped(ADVICE_TO_READ_EXISTING_REPLICA_IDS)
  state.dtr.hasSequentialReplicaIds = true
  return reportChanged('dtr.replicas.*.id: 000000000001 and on')
}

function convertDtrFlag(flag: Flag, { dtr: target }: LaunchpadState): Outcome {
  const { name, value } = flag
  switch (name) {
    case '--dtr-external-url':
      target.externalUrl = value?.replace(/\/+$/, '').replace(/^(?!https?:)/, 'https://')
      return reportChanged('dtr.externalUrl')
    case '--replica-http-port':
      target.httpPort = Number(value)
      return reportChanged('dtr.replicas.*.httpPort')
    case '--replica-https-port':
      target.httpsPort = Number(value)
      return reportChanged('dtr.replicas.*.httpsPort')
    case '--nfs-storage-url':
      target.nfsUrl = value
      return reportChanged('storage: nfs')
    case '--nfs-options':
      target.nfsOptions = value
      return reportChanged('storage.options')
    case '--dtr-storage-volume':
      target.path = value
      return reportChanged('storage: path')
    case '--ucp-url':
      return reportDropped("the DTR installer always gets a manager's address, never a load balancer's")
    case '--ucp-insecure-tls':
      return reportDropped("runbook fetches UCP's CA certificate from the manager, and trusts it")
    case '--ucp-username':
    case '--ucp-password':
      return reportChanged('ucp.adminUsername and ucp.adminPassword are used')
    case '--ucp-ca':
    case '--ucp-node':
    case '--replica-id':
    case '--existing-replica-id':
      return reportDropped('runbook chooses the replica id')
    case '--dtr-ca':
    case '--dtr-cert':
    case '--dtr-key':
      return reportDropped('not copied: name the files in dtr.certificates')
    default:
      return addToExtraInstallFlags(flag, target.flags, 'dtr.extraFlags')
  }
}
