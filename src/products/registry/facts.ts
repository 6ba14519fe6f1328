import { createScriptProbe, parseComparisonScriptOutput, scriptCommand } from '../../os/scriptCall.ts'
import { parseKeyValueLines, getProperty, objectOrEmpty, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import type { Check, HostName, Json, Value } from '../../plan/step.ts'
import { coversVersion } from '../../plan/version.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import type { Endpoint } from '../balancer/registryPools.ts'
import { curlLoginConfig } from '../curlLogin.ts'
import { testImage } from './image.ts'
import { registryPaths } from './paths.ts'
import { memberScript, pulledScript, readByTokenScript, readScript, usersScript } from './scripts.ts'
import { settingsFact } from './settings.ts'

type Member = {
  readonly version: string
  readonly asWanted: boolean
  /** True if the registry is running and has loaded the current version of its files. */
  readonly loaded: boolean
  readonly readOnly: boolean
  /** HTTP status of the registry's API root, or 0 if the registry does not answer. */
  readonly code: number
  readonly serves: boolean
}

export const memberFact: Fact<Member> = {
  name: 'registry.member',
  subject: (_, host) => `the registry on ${host}`,
  about:
    'The registry on a host, args {port, scheme, version}: null if it is not installed, or {version, asWanted, loaded, readOnly, code, serves}. loaded: the registry has loaded its current configuration files. code: the HTTP status of /v2/, or 0 if nothing answers. serves: that status is 200 or 401.',
  scope: 'cluster',
  probe: createScriptProbe(memberScript, 'runbook-registry-member', ['port', 'scheme']),
  parse(exit, args) {
    if (exit.code === 3) return null
    const state = parseKeyValueLines(exit.stdout)
    const version = parseVersion(state.get('version'))
    const code = Number(state.get('code') ?? Number.NaN)
    if (exit.code !== 0 || version === undefined || !Number.isInteger(code)) return undefined
    return {
      version,
      asWanted: coversVersion(requireStringArg(args, 'version'), version),
      loaded: state.get('loaded') === 'yes',
      readOnly: state.get('readonly') === 'yes',
      code,
      serves: code === 200 || code === 401,
    }
  },
  reason(state, host) {
    if (state === null || state.serves) return undefined
    if (state.code !== 0) return `it answers with HTTP ${state.code}, because it cannot reach its storage`
    return `it does not answer; see journalctl -u docker-registry on ${host}`
  },
}

export const pulledImageFact: Fact<{ readonly version: string; readonly asWanted: boolean }> = {
  name: 'registry.pulled',
  subject: (_, host) => `the image of the registry on ${host}`,
  about:
    'The image that a registry runs from, args {image, version}: null if it is not on the host or has not been inspected, else {version, asWanted}.',
  scope: 'host',
  probe: createScriptProbe(pulledScript, 'runbook-registry-pulled', ['image']),
  parse({ code, stdout }, args) {
    if (code === 3) return null
    const version = parseVersion(stdout)
    if (code !== 0 || version === undefined) return undefined
    return { version, asWanted: coversVersion(requireStringArg(args, 'version'), version) }
  },
}

/** Extracts '2.8.3' from 'v2.8.3+ds1'. */
function parseVersion(text: string | undefined): string | undefined {
  return /^v?(\d+(?:\.\d+)*)/.exec(text ?? '')?.[1]
}

export const usersFact: Fact<'same' | 'other'> = {
  name: 'registry.users',
  about:
    "Whether exactly the users of args {users: {name: password}} may log in, with these passwords: 'same' or 'other'; null if there is no list of users.",
  scope: 'host',
  probe(args) {
    const users = objectOrEmpty(getProperty(args, 'users')) as unknown as NonNullable<RegistrySpec['users']>
    const scriptArgs = [registryPaths.users, ...Object.keys(users)]
    const command = scriptCommand(usersScript, 'runbook-registry-users', scriptArgs)
    return { ...command, stdin: passwordLines(users) }
  },
  parse: parseComparisonScriptOutput,
}

/** Returns the registry users' passwords one per line, in the same order as the user names. */
export function passwordLines(accounts: NonNullable<RegistrySpec['users']>): Value {
  return { join: Object.values(accounts).flatMap(password => [password, '\n']) }
}

export const testImageFact: Fact<'whole' | 'absent' | 'broken' | 'down'> = {
  name: 'registry.image',
  subject: (_, host) => `the test image on ${host}`,
  about:
    "Pulls one registry host's test image from another host, args {port, scheme, manifest, config, username, password, realm, service}: 'whole', 'absent', 'broken', or 'down' if the registry does not answer.",
  scope: 'cluster',
  probe(args) {
    const script = usesTokenServer(args) ? readByTokenScript : readScript
    const scriptArgs = listArgsAndTokenServer(args, ['port', 'scheme', 'manifest', 'config'])
    const command = scriptCommand(script, 'runbook-registry-image', scriptArgs)
    return { ...command, stdin: buildCurlLoginFromArgs(args) }
  },
  parse({ code, stdout }) {
    const state = /^(whole|absent|broken|down)\n$/.exec(stdout)?.[1]
    return code === 0 ? (state as 'whole' | undefined) : undefined
  },
}

const usesTokenServer = (args: Json | undefined): boolean => getProperty(args, 'realm') !== undefined

export function listArgsAndTokenServer(args: Json | undefined, names: readonly string[]): readonly string[] {
  const allNames = usesTokenServer(args) ? [...names, 'realm', 'service'] : names
  return allNames.map(name => requireStringArg(args, name))
}

export function buildCurlLoginFromArgs(args: Json | undefined): Value {
  const password = getProperty(args, 'password')
  return password === undefined
    ? ''
    : curlLoginConfig(requireStringArg(args, 'username'), password as unknown as { readonly secret: string })
}

export const registryFacts: readonly Fact[] = [
  memberFact,
  pulledImageFact,
  usersFact,
  testImageFact,
  settingsFact,
]

/** @param endpoint overrides the port and URL scheme from the playbook */
export function registryMemberQuery(
  spec: RegistrySpec,
  host: HostName,
  endpoint?: Endpoint,
): TypedQuery<Member> {
  const { port = spec.port, scheme = getUrlScheme(spec) } = endpoint ?? {}
  return factQuery(memberFact, host, { port, scheme, version: spec.version })
}

export function getUrlScheme({ certificates }: RegistrySpec): 'http' | 'https' {
  return certificates === undefined ? 'http' : 'https'
}

/**
 * Returns the account with which runbook pushes and pulls its test images. This is `tokenServer.account` if the registry uses a
 * token server, and otherwise the first entry of `users`.
 */
export function chooseTestAccount({ users = {}, tokenServer }: RegistrySpec) {
  if (tokenServer) return tokenServer.account
  const [firstUser] = Object.entries(users).map(([username, password]) => ({ username, password }))
  return firstUser
}

export function buildTestLoginCurlConfig(spec: RegistrySpec): Value {
  const account = chooseTestAccount(spec)
  return account ? curlLoginConfig(account.username, account.password) : ''
}

export function buildTestLoginQueryArgs(spec: RegistrySpec) {
  const account = chooseTestAccount(spec)
  return {
    ...(account && { username: account.username, password: { ...account.password } }),
    ...(spec.tokenServer && { realm: spec.tokenServer.realm, service: spec.tokenServer.service }),
  }
}

export function buildUsersMatchCheck(host: HostName, accounts: NonNullable<RegistrySpec['users']>): Check {
  return { ...factQuery(usersFact, host, { users: { ...accounts } }), is: 'same' }
}

export function buildSeesTestImageCheck(
  topology: Topology,
  spec: RegistrySpec,
  host: HostName,
  pusher: HostName,
  endpoint?: Endpoint,
): Check {
  const { digest, configDigest } = testImage(topology.name, pusher)
  const address = { port: spec.port, scheme: getUrlScheme(spec), ...endpoint }
  const args = { ...address, manifest: digest, config: configDigest, ...buildTestLoginQueryArgs(spec) }
  return { ...factQuery(testImageFact, host, args), is: 'whole' }
}
