import type { Code } from '../findings/registry.ts'
import { isObject } from '../plan/check.ts'
import { getOwn, mapValues } from '../plan/collections.ts'
import { tryDecodeText } from '../plan/encoding.ts'
import { isIpAddress, normalizeIp } from '../plan/ip.ts'
import { findClosestMatch, suggestName } from '../plan/nearest.ts'
import type { HostName, Json } from '../plan/step.ts'
import type { HostsFrom } from './generated/schema.gen.ts'
import validate from './generated/validate.gen.js'
import { findKeyNamingRule } from './keyNames.ts'
import { describeReadFailure, type ReadLocal } from './localFile.ts'
import { undefinedOnError } from '../plan/undefinedOnError.ts'
import type { UnlocatedProblem } from './problem.ts'
import { playbookSchema } from './schemaAt.ts'
import { firstSentence, MINIMAL_PLAYBOOK } from './shape.ts'

type JsonMap = { readonly [key: string]: Json }

/** Maps each host name to its settings, in the same form as under `hosts:` in a playbook. */
export type InventoryHosts = { readonly [name: HostName]: JsonMap }

/**
 * The hosts read from a Terraform output or an Ansible inventory. Other parts of such a file may contain secrets, so error
 * messages must never quote the file.
 */
export interface HostsFile {
  readonly groups: { readonly [name: string]: InventoryHosts }
  readonly warnings: readonly UnlocatedProblem[]
  /** A stripped-down copy of the Terraform or Ansible JSON, which contains just the hosts that the playbook uses. */
  readonly withoutSecrets: Json
}

export class HostsFileError extends Error {
  readonly problem: UnlocatedProblem

  constructor(code: Code, message: string, help: string) {
    super(message)
    this.problem = { code, message, help }
  }
}

/** The host settings that can be imported, each with the Ansible variables that supply it, highest precedence first. */
const HOST_KEYS: { readonly [key: string]: readonly [string, ...string[]] } = {
  address: ['ansible_ssh_host', 'ansible_host'],
  user: ['ansible_ssh_user', 'ansible_user'],
  port: ['ansible_ssh_port', 'ansible_port'],
  identityFile: ['ansible_ssh_private_key_file', 'ansible_private_key_file'],
  jump: ['runbook_jump'],
  site: ['runbook_site'],
}

/** Reads what `tofu output -json` or `ansible-inventory --list` has printed. @throws HostsFileError */
export function readHostsFile(section: HostsFrom, read: ReadLocal): HostsFile {
  const { file, outputs, groups, address } = section
  if (outputs !== undefined && groups === undefined)
    return readTerraformOutputs(parseDocument(file, 'tofu output -json', read), outputs, section)
  if (groups !== undefined && address !== undefined)
    throw new HostsFileError(
      'RB0123',
      "'hostsFrom.address' is allowed only with 'outputs'",
      "set 'ansible_host' in the inventory",
    )
  if (groups !== undefined && outputs === undefined)
    return readAnsibleGroups(parseDocument(file, 'ansible-inventory --list', read), groups, file)
  const help = "write 'outputs' for a Terraform or OpenTofu file, or 'groups' for an Ansible file"
  throw new HostsFileError('RB0123', "'hostsFrom' needs either 'outputs' or 'groups'", help)
}

function parseDocument(file: string, command: string, read: ReadLocal): JsonMap {
  const help = `write it with \`${command} > ${file}\`, and check that this command succeeds`
  const content = read(file)
  if (typeof content === 'string') {
    const jqKeys = command.startsWith('tofu') ? 'NAME' : '_meta, NAME'
    const trimHelp = `keep only what 'hostsFrom' names, as in \`${command} | jq -c '{${jqKeys}}' > ${file}\``
    const message = `file '${file}' ${describeReadFailure(content)}`
    throw new HostsFileError('RB0204', message, content === 'too big' ? trimHelp : help)
  }
  const decoded = tryDecodeText(content, `file '${file}'`)
  if (typeof decoded !== 'string') throw new HostsFileError('RB0132', decoded.message, 'save it as UTF-8')
  const text = decoded.trim()
  const document = text === '' ? {} : tryParseJson(text)
  if (document === undefined && /^(\[[\w:-]+\]|\s+(hosts|children):)\s*$/m.test(text))
    throw new HostsFileError(
      'RB0132',
      `file '${file}' is an Ansible inventory in YAML or INI, but 'hostsFrom' reads JSON`,
      `convert it with \`runbook import\`, or name the file that \`ansible-inventory -i ${file} --list > hosts.json\` writes`,
    )
  const hasTextBeforeJson = text.indexOf('{') > 0
  if (document === undefined && (hasTextBeforeJson || hasTextAroundJson(text))) {
    const message = `file '${file}' has other text ${hasTextBeforeJson ? 'before' : 'beside'} its JSON, such as a warning`
    const redirectHelp = `write only the standard output into it: \`${command} > ${file}\``
    throw new HostsFileError('RB0132', message, redirectHelp)
  }
  const line = document === undefined ? findLineOfJsonError(decoded.trimEnd()) : undefined
  if (line !== undefined) {
    const syntaxHelp = `look for a missing or extra comma or quote there, or ${help}`
    throw new HostsFileError('RB0132', `file '${file}' is not valid JSON at line ${line}`, syntaxHelp)
  }
  if (!isObject(document))
    throw new HostsFileError('RB0132', `file '${file}' is cut off, or is not a JSON object`, help)
  if (Object.keys(document).length === 0) throw new HostsFileError('RB0132', `file '${file}' is empty`, help)
  return document
}

/**
 * True if the text is a valid JSON object with other output around it, such as a warning. To find the object, we rely on
 * Terraform and Ansible printing its outer braces at the start of a line.
 */
function hasTextAroundJson(text: string): boolean {
  const [json = ''] = /^\{(?:.*\}$|[^]*?^\})/m.exec(text) ?? []
  return isObject(tryParseJson(json))
}

/**
 * Returns the line number of a JSON syntax error. Returns undefined if the text is merely truncated, or if the error from
 * `JSON.parse` contains no position.
 */
function findLineOfJsonError(text: string): number | undefined {
  // For a trailing comma in an array, the error from `JSON.parse` contains no position, so search for the comma ourselves.
  let position = text.search(/,\s*\]/)
  try {
    JSON.parse(text)
  } catch (error) {
    position = Number(/ at position (\d+)/.exec(String(error))?.[1] ?? position)
  }
  return position >= 0 && position < text.length ? text.slice(0, position).split('\n').length : undefined
}

/** Returns undefined for invalid JSON. The parser's error is discarded because it quotes the input, which may be secret. */
const tryParseJson = (text: string) => undefinedOnError(() => JSON.parse(text) as Json)

function createKeyError(file: string, key: string, fault: string, help: string): HostsFileError {
  return new HostsFileError('RB0133', `in '${file}', '${key}' ${fault}`, help)
}

const NO_HOSTS_HELP = "write the file again, or delete the name from 'hostsFrom' if it is meant to be empty"

function readTerraformOutputs(document: JsonMap, names: readonly string[], section: HostsFrom): HostsFile {
  const { file, address: addressKey } = section
  const readOutput = (name: string): InventoryHosts => {
    const output = getOwn(document, name)
    if (output === undefined)
      throw createKeyError(file, name, 'is missing', suggestName(name, Object.keys(document), 'outputs'))
    if (!isObject(output) || output['value'] === undefined)
      throw createKeyError(
        file,
        name,
        'is not a Terraform output',
        'run `tofu output -json` without an output name',
      )
    if (output['sensitive'] === true) {
      const help = 'plans show addresses and users: put them into an output that is not sensitive'
      throw createKeyError(file, name, 'is marked as sensitive', help)
    }
    const entries = splitTerraformOutputIntoHosts(output['value'])
    if (entries === undefined) {
      const fault = 'is neither a map of hosts, nor IP addresses or DNS names'
      throw createKeyError(file, name, fault, suggestOutput(name))
    }
    if (entries.length === 0) throw createKeyError(file, name, 'has no host', NO_HOSTS_HELP)
    return Object.fromEntries(entries.map(entry => readOutputHost(entry, name, section)))
  }
  const groups = Object.fromEntries(names.map(name => [name, readOutput(name)]))
  const toEntry = (host: JsonMap): Json =>
    addressKey === undefined ? host : { [addressKey]: host['address'] ?? null }
  return {
    groups,
    warnings: warnOfTokens(groups, file),
    withoutSecrets: mapValues(groups, hosts => ({ value: mapValues(hosts, toEntry) })),
  }
}

/** One host in a Terraform output. If the output is a list instead of a map, `name` is absent and `key` is the list index. */
interface OutputEntry {
  readonly key: string
  readonly name?: HostName
  readonly value: Json
}

/**
 * Splits a Terraform output into one entry per host.
 * Returns undefined if the output does not look like a list of addresses, since it could then contain anything.
 */
function splitTerraformOutputIntoHosts(output: Json): readonly OutputEntry[] | undefined {
  if (isObject(output)) return Object.entries(output).map(([key, value]) => ({ key, name: key, value }))
  const values = typeof output === 'string' ? (output.match(/[^\s,]+/g) ?? []) : [output].flat()
  const hasNonAddress = values.some(value => typeof value === 'string' && !isIpOrDnsName(value))
  if (hasNonAddress) return undefined
  return values.map((value: Json, index) => ({ key: String(index), value }))
}

function readOutputHost(
  { key, name, value }: OutputEntry,
  output: string,
  { file, address: addressKey }: HostsFrom,
): readonly [HostName, JsonMap] {
  const place = `${output}.${key}`
  const usedKey = addressKey ?? 'address'
  const given = isObject(value) ? value : { [usedKey]: value }
  if (!Object.hasOwn(given, usedKey)) {
    const candidates = Object.keys(given).filter(other => isIpOrDnsName(pickAddress(given[other])))
    const choices = candidates.map(other => `'address: ${other}'`).join(' or ')
    const help = choices === '' ? suggestOutput(output) : `write ${choices} under 'hostsFrom'`
    throw createKeyError(file, place, `has no key '${usedKey}'`, help)
  }
  const address = pickAddress(given[usedKey])
  if (Array.isArray(address))
    throw createKeyError(
      file,
      place,
      `has ${address.length} addresses, but must have exactly one`,
      suggestOutput(output),
    )
  // With `hostsFrom.address`, the object is Terraform's own data and not runbook's host settings. Use just its address.
  const host = { ...(addressKey === undefined && given), address }
  const hostName = name ?? nameAfterAddress(address)
  const locate = (member?: string): string =>
    member === undefined ? place : `${place}.${member === 'address' ? usedKey : member}`
  return [hostName, checkHost(hostName, host, file, locate)]
}

const LOOPBACK_OR_LINK_LOCAL = /^(127\.|169\.254\.|::1$|fe80:)/i

/**
 * Picks a host's reachable address, since some Terraform providers also list loopback and link-local addresses.
 * Returns a list if there is not exactly one reachable address.
 */
function pickAddress(value: Json = null): Json {
  if (!Array.isArray(value)) return value
  const addresses = (value as readonly unknown[]).flat(2) as readonly Json[]
  const reachable = addresses.filter(one => typeof one !== 'string' || !LOOPBACK_OR_LINK_LOCAL.test(one))
  return reachable.length === 1 ? (reachable[0] ?? null) : reachable
}

function isIpOrDnsName(value: Json): boolean {
  return typeof value === 'string' && (isIpAddress(value) || /^([a-z\d-]+\.)+[a-z][a-z\d-]*$/i.test(value))
}

/**
 * Derives a name for an unnamed host from its address, such as 'ip-192-0-2-1' (the form that EC2 uses). Unlike a list index, this
 * name survives reordering, and it is a valid hostname.
 */
function nameAfterAddress(address: Json): HostName {
  if (typeof address !== 'string' || address === '') return 'unnamed'
  return isIpAddress(address) ? `ip-${normalizeIp(address).replaceAll(/[.:]/g, '-')}` : address
}

function suggestOutput(name: string): string {
  return `add this block, with your resource and its attributes, and name it in 'outputs': output "${name}_hosts" { value = { for h in RESOURCE : h.NAME => h.ADDRESS } }`
}

function readAnsibleGroups(document: JsonMap, names: readonly string[], file: string): HostsFile {
  const hostvars = asMap(document['_meta'])['hostvars']
  // `ansible-inventory --export` leaves variables on their groups instead of resolving them for each host. We would have to
  // reimplement Ansible's variable precedence to read that, so reject such a file.
  if (!isObject(hostvars) || Object.values(document).some(group => 'vars' in asMap(group))) {
    const message = `file '${file}' does not have all variables under '_meta.hostvars'`
    throw new HostsFileError('RB0132', message, 'write it with `ansible-inventory --list`, without --export')
  }
  const readGroup = (name: string): InventoryHosts => {
    const hosts = listHostsOfGroup(document, name)
    if (hosts.length > 0)
      return Object.fromEntries(
        hosts.map(host => [host, readAnsibleHost(host, asMap(getOwn(hostvars, host)), file)]),
      )
    const known = Object.keys(document).filter(key => key !== '_meta' && key !== name)
    const closest = findClosestMatch(name, known)
    const help = closest ? `did you mean '${closest}'? If not, ${NO_HOSTS_HELP}` : NO_HOSTS_HELP
    throw createKeyError(file, name, 'has no host', help)
  }
  const groups = Object.fromEntries(names.map(name => [name, readGroup(name)]))
  const hosts = Object.fromEntries(Object.values(groups).flatMap(group => Object.entries(group)))
  const toVariables = (host: JsonMap): JsonMap =>
    Object.fromEntries(
      Object.entries(host).map(([key, value]) => [
        HOST_KEYS[key]?.at(-1) ?? key,
        isJinjaTemplate(value) ? { __ansible_unsafe: value } : value,
      ]),
    )
  return {
    groups,
    warnings: [...warnOfProxyOptions(hosts, hostvars, file), ...warnOfTokens(groups, file)],
    withoutSecrets: {
      _meta: { hostvars: mapValues(hosts, toVariables) },
      ...mapValues(groups, group => ({ hosts: Object.keys(group) })),
    },
  }
}

function listHostsOfGroup(document: JsonMap, name: string): readonly HostName[] {
  const list = (group: string, key: 'hosts' | 'children'): readonly string[] =>
    [asMap(getOwn(document, group))[key]].flat().flatMap(item => unwrapAnsibleText(item) ?? [])
  const family = new Set([name])
  for (const group of family) for (const child of list(group, 'children')) family.add(child)
  return [...family].flatMap(group => list(group, 'hosts'))
}

function readAnsibleHost(name: HostName, variables: JsonMap, file: string): JsonMap {
  const findVariable = (key: string): string | undefined =>
    HOST_KEYS[key]?.find(variable => (variables[variable] ?? '') !== '')
  const locate = (variable?: string): string => ['_meta.hostvars', name, variable ?? []].flat().join('.')
  const connection = unwrapAnsibleText(variables['ansible_connection']) ?? 'ssh'
  if (!/^(ansible\.\w+\.)?(ssh|smart|paramiko(_ssh)?)$/.test(connection))
    throw createKeyError(file, locate('ansible_connection'), 'is not ssh', 'name a group without this host')
  const host: { [key: string]: Json } = { address: name }
  for (const key of Object.keys(HOST_KEYS)) {
    const variable = findVariable(key)
    const value = variable === undefined ? undefined : variables[variable]
    if (value === undefined) continue
    if (isJinjaTemplate(value) || '__ansible_vault' in asMap(value)) {
      const help = '`ansible-inventory` neither evaluates nor decrypts it: write the plain value'
      throw createKeyError(file, locate(variable), 'is a template or is encrypted', help)
    }
    host[key] = unwrapAnsibleText(value) ?? value
  }
  return checkHost(name, host, file, key => locate(key && findVariable(key)))
}

function isJinjaTemplate(value: Json): boolean {
  return typeof value === 'string' && /\{[{%#]/.test(value)
}

/** Returns the value if it is a string. Unwraps `{ __ansible_unsafe: … }`, which is how Ansible prints `!unsafe` strings. */
function unwrapAnsibleText(value: Json | undefined): string | undefined {
  const text = isObject(value) ? value['__ansible_unsafe'] : value
  return typeof text === 'string' ? text : undefined
}

function warnOfProxyOptions(
  hosts: InventoryHosts,
  hostvars: JsonMap,
  file: string,
): readonly UnlocatedProblem[] {
  const isProxyOption = ([variable, value]: [string, Json]): boolean =>
    /^ansible_ssh_\w*args$/.test(variable) && /proxy|(^|\s)-[JF]/i.test(unwrapAnsibleText(value) ?? '')
  const hasProxy = (name: HostName): boolean =>
    Object.entries(asMap(getOwn(hostvars, name))).some(isProxyOption)
  const names = Object.keys(hosts).filter(name => hosts[name]?.['jump'] === undefined && hasProxy(name))
  if (names.length === 0) return []
  const message = `in '${file}', the options for ssh ('ansible_ssh_common_args') of ${names.join(', ')} are not used`
  const help = "name the jump host in the variable 'runbook_jump', or move the options to ~/.ssh/config"
  return [{ code: 'RB0134', message, help }]
}

/**
 * Validates an imported host against the playbook schema, and returns the host with its null values removed.
 * @param locate returns the key path of the host, or of one of its settings, in the imported file (for error messages)
 */
function checkHost(name: HostName, given: JsonMap, file: string, locate: (key?: string) => string): JsonMap {
  const keys = Object.keys(HOST_KEYS)
  const unknownKey = Object.keys(given).find(key => !keys.includes(key))
  if (unknownKey !== undefined)
    throw createKeyError(file, locate(unknownKey), 'is an unknown key', suggestName(unknownKey, keys, 'keys'))
  // Terraform and Ansible may print a port as a string, or a string as a number, so convert each value to the expected type.
  const coerce = (value: Json, key: string): Json => {
    if (typeof value !== 'string' && typeof value !== 'number') return value
    return key === 'port' && /^\d+$/.test(String(value)) ? Number(value) : String(value)
  }
  const nonNullEntries = Object.entries(given).filter(([, value]) => value !== null)
  const host = mapValues(Object.fromEntries(nonNullEntries), coerce)
  const [error] = validate({ ...MINIMAL_PLAYBOOK, hosts: { [name]: host } }) ? [] : (validate.errors ?? [])
  const { address } = host
  const isAddressSecret = typeof address === 'string' && address !== name && isSurelyToken(address)
  if (error === undefined && isAddressSecret)
    throw createKeyError(file, locate('address'), 'looks like a token or a password', TOKEN_HELP)
  if (error === undefined) return host
  if (error.propertyName !== undefined) {
    const help = findKeyNamingRule(['hosts'])?.form ?? ''
    throw createKeyError(file, locate(), 'is not a valid name for a host', help)
  }
  const [_root, _hosts, _name, key = 'address'] = error.instancePath.split('/')
  const expected = firstSentence(playbookSchema.$defs['host']?.properties?.[key]?.description ?? '')
  throw createKeyError(file, locate(key), describeRefusedValue(host[key]), `expected: ${expected}`)
}

/** Describes what is wrong with a value. The value itself is left out of the text, because it may be a secret. */
function describeRefusedValue(value: Json | undefined): string {
  if (value === undefined) return 'is missing'
  if (value === '') return 'is empty'
  return typeof value === 'object' ? 'cannot be a list or a map' : 'is not valid'
}

const TOKEN_PREFIX =
  /^(?:gh[pousr]_|github_pat_|glpat-|dckr_pat_|SWM(?:TKN|KEY)-|xox[abp]-|AKIA[A-Z\d]{16}$|eyJ)/
const HEX_OR_UUID = /^(?:[\da-f]{32,}|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})$/i

const TOKEN_HELP =
  "addresses are shown in plans, so name an output or group that contains the hosts' real addresses"

/**
 * True if an address is certainly an access token and not a host name. DNS labels have at most 63 characters, and do not start
 * with a token prefix such as `ghp_`.
 */
function isSurelyToken(text: string): boolean {
  return /^(gh[pousr]|github_pat|dckr_pat)_/.test(text) || (looksLikeToken(text) && /[^.]{64}/.test(text))
}

function warnOfTokens(groups: HostsFile['groups'], file: string): readonly UnlocatedProblem[] {
  const hosts = Object.values(groups).flatMap(group => Object.entries(group))
  const hasTokenAsAddress = ([name, { address }]: [HostName, JsonMap]): boolean =>
    typeof address === 'string' && address !== name && looksLikeToken(address)
  const names = hosts.filter(hasTokenAsAddress).map(([name]) => name)
  if (names.length === 0) return []
  const message = `in '${file}', the address of ${[...new Set(names)].join(', ')} looks like a token or a password`
  return [{ code: 'RB0135', message, help: TOKEN_HELP }]
}

/** True if a supposed host address looks like a secret, such as an API token or a UUID. */
function looksLikeToken(text: string): boolean {
  return TOKEN_PREFIX.test(text) || HEX_OR_UUID.test(text) || text.split(/[.:_-]/).some(isRandomWord)
}

/** True for a long word that looks random, because it mixes upper case, lower case and digits. */
function isRandomWord(word: string): boolean {
  const upperCaseRuns = word.match(/[A-Z]+/g) ?? []
  const lowerCaseRuns = word.match(/[a-z]+/g) ?? []
  const digitRuns = word.match(/\d+/g) ?? []
  return word.length >= 16 && upperCaseRuns.length >= 3 && lowerCaseRuns.length >= 3 && digitRuns.length >= 2
}

function asMap(value: Json | undefined): JsonMap {
  return isObject(value) ? value : {}
}
