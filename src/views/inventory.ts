import { Document, Scalar, visit } from 'yaml'
import { mapValues } from '../plan/collections.ts'
import { quote } from '../plan/quote.ts'
import type { Host, Json } from '../plan/step.ts'

type SshSetting = readonly [name: string, ...values: string[]]

/** A host's SSH connection settings for export to other tools. Passwords and sudo settings are left out. */
export interface InventoryHost extends Omit<Host, 'password' | 'sudo'> {
  /** Additional OpenSSH options that follow from the playbook's settings. */
  readonly settings: readonly SshSetting[]
  /**
   * `HostName` and the host's options from the user's SSH config. We must repeat those options, because the user's config matches
   * the host's address, while our entry is for its name.
   */
  readonly inherited: readonly SshSetting[]
}

export function renderJsonInventory(name: string, hosts: readonly InventoryHost[]): string {
  const entries = hosts.map(({ settings, inherited, ...host }) => host)
  return `${JSON.stringify({ format: 'runbook.inventory/1', name, hosts: entries })}\n`
}

/** Renders an inventory file of Ansible, in YAML. */
export function renderAnsibleInventory(hosts: readonly InventoryHost[]): string {
  const children = mapValues(listGroups(hosts), names => ({
    hosts: Object.fromEntries(names.map(name => [name, {}])),
  }))
  const document = new Document({ all: { hosts: listHostVariables(hosts), children } }, { version: '1.1' })
  visit(document, {
    Scalar(_, node) {
      if (mayBeTemplate(node.value)) node.tag = '!unsafe'
      if (typeof node.value === 'string' && /[^ -~]/.test(node.value)) node.type = Scalar.QUOTE_DOUBLE
    },
  })
  // YAML 1.1 parsers reject the characters below or treat them as line breaks, so write them as `\u` escapes.
  return document
    .toString({ lineWidth: 0, directives: false, doubleQuotedAsJSON: true })
    .replaceAll(
      /[\u007f-\u009f\u2028\u2029\ufffe\uffff]/g,
      char => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
    )
}

/** Renders the JSON of an Ansible dynamic inventory script: the output of `--list`, or of `--host NAME` if `only` is a name. */
export function renderScriptAnswer(hosts: readonly InventoryHost[], only?: string): string {
  const hostvars = mapValues(listHostVariables(hosts), variables =>
    mapValues(variables, value => (mayBeTemplate(value) ? { __ansible_unsafe: value } : value)),
  )
  const groups = mapValues({ all: Object.keys(hostvars), ...listGroups(hosts) }, names => ({ hosts: names }))
  return `${JSON.stringify(only === undefined ? { ...groups, _meta: { hostvars } } : hostvars[only])}\n`
}

function mayBeTemplate(value: unknown): boolean {
  return typeof value === 'string' && value.includes('{')
}

/** Lists the hosts of each role, and those of each site as the group `site_NAME`. */
function listGroups(hosts: readonly InventoryHost[]): { readonly [group: string]: readonly string[] } {
  const groups = new Map<string, string[]>()
  for (const { name, roles, site } of hosts) {
    const ofSite = site === undefined ? [] : [`site_${site.replaceAll(/[^\p{L}\p{N}]/gu, '_')}`]
    for (const group of new Set([...roles, ...ofSite]))
      if (group !== 'all' && group !== 'ungrouped') groups.getOrInsert(group, []).push(name)
  }
  return Object.fromEntries(groups)
}

function listHostVariables(hosts: readonly InventoryHost[]): { [host: string]: { [name: string]: Json } } {
  return Object.fromEntries(
    hosts.map(host => {
      const { name, address, user, port, identityFile, jump, site } = host
      const options = listSshOptions(host, hosts).map(quote).join(' ')
      const variables = {
        ...{ ansible_host: address, ansible_user: user, ansible_port: port },
        ...(identityFile !== undefined && { ansible_ssh_private_key_file: identityFile }),
        ...(options !== '' && { ansible_ssh_common_args: options }),
        ...(jump !== undefined && { runbook_jump: jump }),
        ...(site !== undefined && { runbook_site: site }),
      }
      return [name, variables]
    }),
  )
}

/** Lists options for `ssh`. A jump host becomes a ProxyCommand, because ProxyJump cannot be given its key and known hosts. */
function listSshOptions(
  { settings, jump }: InventoryHost,
  hosts: readonly InventoryHost[],
): readonly string[] {
  const options = settings.flatMap(([name, ...values]) => ['-o', `${name}=${formatValues(values)}`])
  const through = hosts.find(({ name }) => name === jump)
  if (through === undefined) return options
  const { user, port, identityFile, address } = through
  const key = identityFile === undefined ? [] : ['-i', identityFile]
  const command = ['ssh', '-l', user, '-p', String(port), ...key, ...listSshOptions(through, hosts)]
  return [
    ...options,
    '-o',
    `ProxyCommand=${escapeTokens(command.map(quote).join(' '))} -W '[%h]:%p' ${address}`,
  ]
}

/** Renders an `ssh_config`. No value may have a control character, since that format has no escape for one. */
export function renderSshConfig(hosts: readonly InventoryHost[]): string {
  return hosts.map(renderSshEntry).join('\n')
}

function renderSshEntry(host: InventoryHost): string {
  const { name, user, port, identityFile, jump, roles, site } = host
  const settings: readonly SshSetting[] = [
    ...host.inherited,
    ['User', user],
    ['Port', String(port)],
    ...(identityFile === undefined ? [] : [['IdentityFile', escapeTokens(identityFile)] as const]),
    ...(jump === undefined ? [] : [['ProxyJump', jump] as const]),
    ...host.settings,
  ]
  // ssh reads the rest of the line verbatim after ProxyJump and ProxyCommand, so their values must not be quoted.
  const lines = settings.map(
    ([key, ...values]) => `  ${key} ${key.startsWith('Proxy') ? values.join(' ') : formatValues(values)}\n`,
  )
  return `# ${JSON.stringify({ roles, site })}\nHost ${name}\n${lines.join('')}`
}

function formatValues(values: readonly string[]): string {
  return values
    .map(value => (/^[\w.:/~@%-]+$/.test(value) ? value : `"${value.replaceAll(/["\\]/g, '\\$&')}"`))
    .join(' ')
}

/** Keeps `ssh` from expanding tokens such as %h. */
function escapeTokens(text: string): string {
  return text.replaceAll('%', '%%')
}
