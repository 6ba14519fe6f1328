import { resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { readHostSshConfig } from '../../hosts/login/route.ts'
import type { SshOptions } from '../../hosts/login/options.ts'
import type { SshConfig } from '../../hosts/login/sshConfig.ts'
import { Unreachable } from '../../hosts/session.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { Host } from '../../plan/step.ts'
import { escapeForDisplay } from '../../plan/visible.ts'
import {
  type InventoryHost,
  renderAnsibleInventory,
  renderJsonInventory,
  renderScriptAnswer,
  renderSshConfig,
} from '../../views/inventory.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'
import { buildSshOptions } from '../../workflow/observe/sshOptions.ts'

interface InventoryArgs {
  readonly file: string
  readonly format: 'ansible' | 'ssh' | 'json'
  readonly list: boolean
  readonly host?: string
}

/** Prints a playbook's hosts for other tools. Contacts no host, and reads no secret. */
export async function inventory({ file, format, list, host: only }: InventoryArgs, io: Io): Promise<number> {
  const isScript = list || only !== undefined
  if (isScript && format === 'ssh')
    throw new CommandError('usage', '--list and --host always print JSON, for Ansible', 'leave out --format')
  const { topology } = await loadValidPlaybook(file, io)
  if (topology.isInSandbox) {
    const message =
      'other tools cannot reach the hosts of a sandbox, and might reach real ones at their addresses'
    throw new CommandError('usage', message, 'run the command outside of the sandbox')
  }
  const names = Object.keys(topology.hosts)
  if (only !== undefined && !names.includes(only))
    throw new CommandError('usage', `${file} has no host '${only}'`, suggestName(only, names, 'hosts'))
  const options = buildSshOptions(topology.hosts, topology.ssh, () => '', io)
  const hosts = await Promise.all(Object.values(topology.hosts).map(host => describeHost(host, options, io)))
  if (isScript) io.out(renderScriptAnswer(hosts, only))
  else if (format === 'ansible') io.out(renderAnsibleInventory(hosts))
  else if (format === 'json') io.out(renderJsonInventory(topology.name, hosts))
  else io.out(renderSshConfig(hosts.map(requireFitForSshConfig)))
  return exits.ok
}

async function describeHost(
  { password, sudo, ...host }: Host,
  options: SshOptions,
  io: Io,
): Promise<InventoryHost> {
  const config = await readHostSshConfig({ ...host, sudo }, options).catch((error: unknown) => {
    if (!(error instanceof Unreachable)) throw error
    io.err(
      `warning: ${escapeForDisplay(error.message)}; this host is printed with only the SSH settings from the playbook\n`,
    )
    return undefined
  })
  const unset = options.open?.[host.name] ?? []
  // Print absolute paths, because the tool that reads our output may run in a different directory.
  const toAbsolute = (path: string): string => (path.startsWith('~/') ? path : resolve(io.cwd, path))
  const { knownHostsFiles, hostKeys } = options
  return {
    ...host,
    user: (unset.includes('user') ? config?.user : undefined) ?? host.user,
    port: (unset.includes('port') ? config?.port : undefined) ?? host.port,
    ...(host.identityFile !== undefined && { identityFile: toAbsolute(host.identityFile) }),
    settings: listSettings({
      IdentitiesOnly: host.identityFile && 'yes',
      UserKnownHostsFile: knownHostsFiles?.map(toAbsolute),
      StrictHostKeyChecking: hostKeys === 'strict' ? 'yes' : hostKeys,
    }),
    inherited:
      config === undefined ? [['HostName', host.address]] : listInheritedSettings(host, config, options),
  }
}

/**
 * Lists the settings, such as `ProxyJump`, that runbook picks up from the user's OpenSSH config for a host. The user name and
 * port are handled separately.
 */
function listInheritedSettings(
  { jump, identityFile }: Pick<Host, 'jump' | 'identityFile'>,
  config: SshConfig,
  { knownHostsFiles }: SshOptions,
): InventoryHost['inherited'] {
  const isDefault = (file: string): boolean =>
    /(^~|\/)\/?\.ssh\/(id_[a-z\d]+(_sk)?|known_hosts2?)$/.test(file)
  const dropIfDefault = (files: readonly string[]): readonly string[] => (files.every(isDefault) ? [] : files)
  const settings = listSettings({
    HostName: config.hostname,
    HostKeyAlias: config.hostKeyAlias,
    ...(jump === undefined && { ProxyJump: config.proxyJump, ProxyCommand: config.proxyCommand }),
    ...(knownHostsFiles === undefined && { UserKnownHostsFile: dropIfDefault(config.userKnownHostsFiles) }),
  })
  if (identityFile !== undefined) return settings
  const identityFiles = dropIfDefault(config.identityFiles)
  return [...settings, ...identityFiles.map(file => ['IdentityFile', file] as const)]
}

function listSettings(settings: {
  readonly [name: string]: string | readonly string[] | undefined
}): InventoryHost['settings'] {
  return Object.entries(settings).flatMap(([name, value = []]) => {
    if (value.length === 0) return []
    const values = typeof value === 'string' ? [value] : value
    return [[name, ...values] as const]
  })
}

function requireFitForSshConfig(host: InventoryHost): InventoryHost {
  const unfit = [host.user, host.identityFile ?? '', ...host.settings.flat()].find(text =>
    /\p{Cc}/u.test(text),
  )
  if (unfit === undefined) return host
  const message = `${host.name}: an ssh_config cannot contain ${JSON.stringify(unfit)}, which has a line break or another control character`
  throw new CommandError('invalid', message, 'correct the value in the playbook')
}
