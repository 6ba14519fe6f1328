import type { Assembly } from './assemble.ts'
import { type Flag, flagsOf, settingsOf } from './flags.ts'
import { carried, changed, left, type Outcome } from './outcome.ts'
import type { Leaf } from './leaves.ts'
import { holdsSecret, isSecretName } from './secrets.ts'

const PASSWORD =
  'not copied: the playbook names where it is found (env:UCP_ADMIN_PASSWORD), never the password'
export const SECRET = 'not copied: there is a secret in it'

const FLAGS = /^spec\.(mke|ucp|msr|msr2|dtr)\.installFlags(?:\.\*)?$/

/**
 * Converts all `installFlags` lists and returns the outcomes by entry path. An entry may hold several flags, or only
 * the value of the previous flag.
 */
export function flagLeaves(
  leaves: readonly Leaf[],
  assembly: Assembly,
): ReadonlyMap<string, readonly Outcome[]> {
  const outcomes = new Map<string, Outcome[]>()
  const lists = new Map<string, Leaf[]>()
  for (const leaf of leaves) {
    const [, product] = FLAGS.exec(leaf.pattern) ?? []
    if (product === undefined) continue
    const list = lists.get(product) ?? []
    list.push(leaf)
    lists.set(product, list)
    outcomes.set(leaf.path.join('.'), [])
  }
  for (const [product, list] of lists)
    for (const flag of flagsOf(list)) {
      const outcome = flagLeaf(flag, product === 'mke' || product === 'ucp' ? ucpFlag : dtrFlag, assembly)
      for (const { path } of flag.leaves) outcomes.get(path.join('.'))?.push(outcome)
    }
  return outcomes
}

function flagLeaf(
  flag: Flag,
  convert: (flag: Flag, assembly: Assembly) => Outcome,
  assembly: Assembly,
): Outcome {
  if (flag.name === '') return left('it belongs to no flag')
  if (!isSecretName(flag.name) && holdsSecret(flag.value ?? '')) return left(`${flag.name}: ${SECRET}`)
  return convert(flag, assembly)
}

/** Passes a flag that has no playbook key through as an extra flag. */
function extraFlag({ name, value }: Flag, flags: string[], key: string): Outcome {
  if (isSecretName(name)) return left('not copied: secrets are never flags')
  if (!/^--[a-z][a-z0-9-]*$/.test(name)) return left(`${name}: write the long form into ${key}`)
  flags.push(value === undefined ? name : `${name}=${value}`)
  return carried(key)
}

/** Converts one value under spec.mcr, spec.mke or spec.msr, including their older and newer section names. */
export function productLeaf(leaf: Leaf, assembly: Assembly): Outcome | undefined {
  const [, section = '', ...rest] = leaf.path
  const key = rest.filter(part => typeof part === 'string').join('.')
  const text = String(leaf.value)
  if (section === 'mcr' || section === 'engine') return engine(key, text, assembly)
  if (section === 'mke' || section === 'ucp') return ucp(key, text, assembly)
  return section === 'msr' || section === 'msr2' || section === 'dtr' ? dtr(key, text, assembly) : undefined
}

function engine(key: string, text: string, assembly: Assembly): Outcome | undefined {
  switch (key) {
    case 'version':
      if (!/^\d+(\.\d+)*$/.test(text)) return left(`${text} is not set: write the version`)
      assembly.engine = text
      return carried('docker.version')
    case 'channel': {
      // Since Launchpad v1.6, a channel name may end in the version.
      const version = /-(\d+(?:\.\d+)*)$/.exec(text)?.[1]
      if (version === undefined) return left('docker.install names packages and their source instead')
      assembly.engine ??= version
      return changed(`docker.version: ${version}`)
    }
    case 'repoURL':
    case 'installURLLinux':
    case 'installURLWindows':
    case 'license':
      return left('docker.install names the package manager, the packages with versions, and their source')
    case 'swarmInstallFlags':
    case 'swarmUpdateCommands':
      return left(
        'the swarm is made by the bootstrapper of UCP; change it by a step of your own after ucp.install',
      )
    case 'prune':
    case 'forceUpgrade':
      return left('runbook has no such switch')
    default:
      return undefined
  }
}

function ucp(key: string, text: string, assembly: Assembly): Outcome | undefined {
  const { ucp: target } = assembly
  switch (key) {
    case 'version':
      if (!/^\d+\.\d+\.\d+/.test(text)) return left(`${text} is not set: write the version`)
      target.version = text
      return carried('ucp.version')
    case 'imageRepo':
      return repository(text, target)
    case 'adminUsername':
      target.adminUsername = text
      return carried('ucp.adminUsername')
    case 'adminPassword':
      return changed(PASSWORD)
    case 'upgradeFlags':
      return left('runbook gives what an upgrade needs by itself, and asks for a backup first')
    case 'licenseFilePath':
      target.license = text
      return carried('ucp.license')
    case 'caCertPath':
    case 'certPath':
    case 'keyPath':
      return certificate(key, text, target, 'ucp')
    case 'caCertData':
    case 'certData':
      return left('write it into a file and name that in ucp.certificates')
    case 'keyData':
      return left(
        'not copied: write the key into a file that only you can read, and name it in ucp.certificates.key',
      )
    case 'configData': {
      const { settings, left: rest } = settingsOf(text)
      target.config = settings
      const open = rest.length === 0 ? '' : `; not carried over: ${rest.join('; ')}`
      return rest.length === 0
        ? changed('ucp.config')
        : left(`ucp.config takes plain values by section${open}`)
    }
    case 'configFile':
      return left('write the keys you mean into ucp.config, by section')
    case 'cloud':
      return left('cloud providers of Kubernetes are not set up by runbook')
    case 'nodesHealthRetry':
      return left('each step waits for health, with a bound of its own')
    case 'swarmInstallFlags':
    case 'swarmUpdateCommands':
      return left(
        'the swarm is made by the bootstrapper of UCP; change it by a step of your own after ucp.install',
      )
    default:
      return undefined
  }
}

function ucpFlag(flag: Flag, { ucp: target }: Assembly): Outcome {
  const { name, value } = flag
  switch (name) {
    case '--san':
      if (value === undefined || value === '' || value.startsWith('$')) return left('the name is not set')
      target.sans.push(value)
      return carried('ucp.sans')
    case '--admin-username':
      target.adminUsername ??= value ?? 'admin'
      return changed('ucp.adminUsername')
    case '--admin-password':
      return changed(PASSWORD)
    case '--controller-port':
      target.controllerPort = Number(value)
      return changed('ucp.controllerPort')
    case '--pod-cidr':
      target.podCidr = value ?? ''
      return changed('ucp.podCidr')
    case '--force-minimums':
      return left('sizes are a finding (RB0843): accept it with a reason, under accept, should it come up')
    case '--host-address':
      return left('the address under hosts is used')
    case '--external-server-cert':
    case '--license':
      return left('see ucp.certificates and ucp.license')
    default:
      return extraFlag(flag, target.flags, 'ucp.extraFlags')
  }
}

function dtr(key: string, text: string, assembly: Assembly): Outcome | undefined {
  const { dtr: target } = assembly
  switch (key) {
    case 'version':
      if (!/^\d+\.\d+\.\d+/.test(text)) return left(`${text} is not set: write the version`)
      target.version = text
      return carried('dtr.version')
    case 'imageRepo':
      return repository(text, target)
    case 'upgradeFlags':
      return left('runbook gives what an upgrade needs by itself, and asks for a backup first')
    case 'replicaIDs':
      if (text !== 'sequential')
        return left(
          'ids of replicas that stand are other ones than runbook derives: read them with runbook init --from ssh://MANAGER',
        )
      target.isSequential = true
      return changed('dtr.replicas.*.id: 000000000001 and on')
    case 'caCertPath':
    case 'certPath':
    case 'keyPath':
      return certificate(key, text, target, 'dtr')
    case 'caCertData':
    case 'certData':
      return left('write it into a file and name that in dtr.certificates')
    case 'keyData':
      return left(
        'not copied: write the key into a file that only you can read, and name it in dtr.certificates.key',
      )
    default:
      return undefined
  }
}

function dtrFlag(flag: Flag, { dtr: target }: Assembly): Outcome {
  const { name, value } = flag
  switch (name) {
    case '--dtr-external-url':
      target.externalUrl = value?.replace(/\/+$/, '').replace(/^(?!https?:)/, 'https://')
      return changed('dtr.externalUrl')
    case '--replica-http-port':
      target.httpPort = Number(value)
      return changed('dtr.replicas.*.httpPort')
    case '--replica-https-port':
      target.httpsPort = Number(value)
      return changed('dtr.replicas.*.httpsPort')
    case '--nfs-storage-url':
      target.nfsUrl = value
      return changed('storage: nfs')
    case '--nfs-options':
      target.nfsOptions = value
      return changed('storage.options')
    case '--dtr-storage-volume':
      target.path = value
      return changed('storage: path')
    case '--ucp-url':
      return left("each bootstrapper is given the address of one manager, never a balancer's")
    case '--ucp-insecure-tls':
      return left('the authority of UCP is fetched from the manager itself, and trusted')
    case '--ucp-username':
    case '--ucp-password':
      return changed('ucp.adminUsername and ucp.adminPassword are used')
    case '--ucp-ca':
    case '--ucp-node':
    case '--replica-id':
    case '--existing-replica-id':
      return left('runbook chooses it')
    case '--dtr-ca':
    case '--dtr-cert':
    case '--dtr-key':
      return left('not copied: name the files in dtr.certificates')
    default:
      return extraFlag(flag, target.flags, 'dtr.extraFlags')
  }
}

function repository(text: string, target: { repository?: string }): Outcome {
  if (text.startsWith('$'))
    return left(`${text} is not set; without it the public repository of the version is used`)
  target.repository = text.replace(/^(index\.)?docker\.io\//, '')
  return carried('repository')
}

function certificate(
  key: string,
  text: string,
  target: { certificates?: { ca?: string; cert?: string; key?: string } },
  product: string,
): Outcome {
  const name = key === 'caCertPath' ? 'ca' : key === 'certPath' ? 'cert' : 'key'
  target.certificates = { ...target.certificates, [name]: name === 'key' ? `file:${text}` : text }
  return name === 'key'
    ? changed(`${product}.certificates.key, as a reference`)
    : carried(`${product}.certificates.${name}`)
}
