import { existsSync, readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type ssh2 from 'ssh2'
import { toUtf8 } from '../../plan/encoding.ts'
import type { Host } from '../../plan/step.ts'
import { sshHome } from './home.ts'
import { fingerprint } from './knownHosts.ts'
import type { SshOptions } from './options.ts'
import { describeUnusableCertificate, expandHome, resolveRoute, type SshRoute, USE_OPENSSH } from './route.ts'

type Ssh2 = typeof ssh2

const AGENT_TIMEOUT_MS = 5000

export interface AuthAttempt {
  readonly method: 'publickey' | 'password' | 'keyboard-interactive'
  readonly shown: string
  readonly auth: ssh2.AnyAuthMethod
}

export interface AuthAttempts {
  readonly attempts: readonly AuthAttempt[]
  /** SSH keys that exist but cannot be used, each with the reason. */
  readonly unusable: readonly string[]
  /** Number of encrypted keys that were skipped to avoid asking the user for a passphrase. */
  readonly locked: number
}

/**
 * Lists the SSH login attempts for a host: first the keys, then the password (also as keyboard-interactive).
 * The keys come from the playbook's `identityFile`, else `options.privateKeys`, else the ssh-agent and key files.
 * @param mayPrompt also ask for passphrases of keys that the playbook does not name
 */
export async function listAuthAttempts(
  host: Host,
  route: SshRoute,
  options: SshOptions,
  home: string,
  ssh2Module: Ssh2,
  mayPrompt: boolean,
): Promise<AuthAttempts> {
  const attempts: AuthAttempt[] = []
  const unusable: string[] = [...route.unusable]
  let locked = 0
  const { user: username, agent } = route
  const addKey = (shown: string, key: ssh2.ParsedKey): void => {
    attempts.push({
      method: 'publickey',
      shown: `${shown} (${fingerprint(key.getPublicSSH())})`,
      auth: { type: 'publickey', username, key: key as never },
    })
  }
  const addAgent = (shown: string, keyAgent: ssh2.BaseAgent): void => {
    attempts.push({ method: 'publickey', shown, auth: { type: 'agent', username, agent: keyAgent } })
  }
  const addFile = async (file: string, wanted: boolean): Promise<void> => {
    const path = expandHome(file, home)
    const keyAgent = agent === undefined ? undefined : await agentLimitedToKey(path, agent, ssh2Module)
    if (keyAgent !== undefined) {
      // The ssh-agent already has this key, so we do not need the file. With IdentitiesOnly, we have to add the agent's key
      // explicitly.
      if (!route.identitiesOnly) return
      addAgent(`${file} (held by the agent)`, keyAgent)
    } else {
      const keyOrProblem = await readPrivateKey(path, file, options, ssh2Module, wanted || mayPrompt)
      if (keyOrProblem === 'locked') locked += 1
      else if (typeof keyOrProblem !== 'string') addKey(file, keyOrProblem)
      else if (wanted || !keyOrProblem.endsWith('no such file')) unusable.push(keyOrProblem)
    }
    const certificate = `${file}-cert.pub`
    if (existsSync(expandHome(certificate, home))) unusable.push(describeUnusableCertificate(certificate))
  }

  if (options.privateKeys !== undefined && host.identityFile === undefined) {
    for (const text of options.privateKeys) {
      const key = ssh2Module.utils.parseKey(text)
      if (key instanceof Error) unusable.push(`the supplied private key: ${key.message}`)
      else addKey('given key', key)
    }
  } else {
    if (agent !== undefined && !route.identitiesOnly) {
      const keyFiles = route.identities.map(({ file }) => expandHome(file, home))
      addAgent("the SSH agent's keys", await agentPreferringKeys(keyFiles, agent, ssh2Module))
    }
    for (const { file, wanted } of route.identities) await addFile(file, wanted)
  }
  if (host.password !== undefined)
    attempts.push(...passwordAttempts(username, await options.secret(host.password.secret), unusable))
  return { attempts, unusable, locked }
}

function passwordAttempts(username: string, password: string, unusable: string[]): AuthAttempt[] {
  let isPasswordSent = false
  const answer = ({ prompt, echo }: ssh2.Prompt): string => {
    if (echo !== true && !isPasswordSent) {
      isPasswordSent = true
      return password
    }
    // Send the password only once. Any further prompt is for a one-time code or a new password.
    unusable.push(`the server also asks ${JSON.stringify(prompt.trim())}, which runbook cannot answer`)
    return ''
  }
  return [
    { method: 'password', shown: 'the password', auth: { type: 'password', username, password } },
    {
      method: 'keyboard-interactive',
      shown: 'the password (keyboard-interactive)',
      auth: {
        type: 'keyboard-interactive',
        username,
        prompt: (_name, _instructions, _lang, prompts, finish) => finish(prompts.map(answer)),
      },
    },
  ]
}

/**
 * Returns an ssh-agent that offers the keys from `paths` before its other keys.
 * The order matters, because servers disconnect after a few wrong keys.
 */
async function agentPreferringKeys(
  paths: readonly string[],
  socket: string,
  ssh2Module: Ssh2,
): Promise<ssh2.BaseAgent> {
  const preferredKeys = await Promise.all(paths.map(path => readPublicKeyOfIdentityFile(path, ssh2Module)))
  const rankOf = (key: unknown): number => {
    const rank = isParsedKey(key)
      ? preferredKeys.findIndex(publicKey => publicKey?.equals(key.getPublicSSH()))
      : -1
    return rank === -1 ? preferredKeys.length : rank
  }
  const agent = ssh2Module.createAgent(socket)
  const listKeys = agent.getIdentities.bind(agent)
  const byRank = (a: unknown, b: unknown): number => rankOf(a) - rankOf(b)
  agent.getIdentities = callback => listKeys((error, keys) => callback(error, keys?.toSorted(byRank)))
  return agent
}

/** Reads the public key from FILE.pub, or else from the unencrypted header of an OpenSSH private key. */
async function readPublicKeyOfIdentityFile(path: string, ssh2Module: Ssh2): Promise<Buffer | undefined> {
  const readOrEmpty = async (file: string): Promise<string> =>
    readFile(file).then(
      content => toUtf8(content).toString(),
      () => '',
    )
  const publicKeyText = await readOrEmpty(path.endsWith('.pub') ? path : `${path}.pub`)
  const key = ssh2Module.utils.parseKey(publicKeyText.trim())
  if (!(key instanceof Error)) return key.getPublicSSH()
  const [, base64 = ''] = /BEGIN OPENSSH PRIVATE KEY-----([^-]+)/.exec(await readOrEmpty(path)) ?? []
  return extractPublicKeyFromOpenSshPrivateKey(Buffer.from(base64, 'base64'))
}

function extractPublicKeyFromOpenSshPrivateKey(privateKey: Buffer): Buffer | undefined {
  const uint32Bytes = 4
  const skipField = (offset: number): number =>
    offset + uint32Bytes <= privateKey.length
      ? offset + uint32Bytes + privateKey.readUInt32BE(offset)
      : Infinity
  const cipherNameOffset = 'openssh-key-v1\0'.length
  const kdfNameOffset = skipField(cipherNameOffset)
  const keyCountOffset = skipField(skipField(kdfNameOffset))
  const publicKeyOffset = keyCountOffset + uint32Bytes
  const endOffset = skipField(publicKeyOffset)
  return endOffset <= privateKey.length
    ? privateKey.subarray(publicKeyOffset + uint32Bytes, endOffset)
    : undefined
}

/** Returns an agent that offers only the key in this file, or undefined if the agent does not hold that key. */
async function agentLimitedToKey(
  path: string,
  socket: string,
  ssh2Module: Ssh2,
): Promise<ssh2.BaseAgent | undefined> {
  const publicKey = await readPublicKeyOfIdentityFile(path, ssh2Module)
  if (publicKey === undefined) return undefined
  const agent = ssh2Module.createAgent(socket)
  const keys = (await listKeysOfAgent(agent)) ?? []
  const matching = keys.filter(key => key.getPublicSSH().equals(publicKey))
  if (matching.length === 0) return undefined
  agent.getIdentities = callback => callback(null, [...matching])
  return agent
}

/** Returns undefined if the agent does not answer. */
function listKeysOfAgent(agent: ssh2.BaseAgent): Promise<readonly ssh2.ParsedKey[] | undefined> {
  return new Promise(resolve => {
    const timer = setTimeout(resolve, AGENT_TIMEOUT_MS, undefined)
    agent.getIdentities((error, identities) => {
      clearTimeout(timer)
      resolve(error instanceof Error ? undefined : (identities ?? []).filter(key => isParsedKey(key)))
    })
  })
}

/** Lists the public keys, in base64, that a login to the host may offer. Returns undefined if that cannot be told. */
export async function listLoginKeys(host: Host, options: SshOptions): Promise<readonly string[] | undefined> {
  const home = options.home ?? sshHome(process.env)
  const route = await resolveRoute(host, options, home).catch(() => undefined)
  if (route === undefined || route.unusable.length > 0) return undefined
  const { default: ssh2Module } = await import('ssh2')
  const paths = route.identities
    .map(({ file }) => expandHome(file, home))
    .filter(path => existsSync(path) || existsSync(`${path}.pub`))
  const ofFiles = await Promise.all(paths.map(path => readPublicKeyOfIdentityFile(path, ssh2Module)))
  const usesAgent = route.agent !== undefined && !route.identitiesOnly
  // We cannot list all keys that OpenSSH would offer, because ssh2 does not see an agent's hardware keys and certificates.
  if (usesAgent && options.transport === 'openssh') return undefined
  const ofAgent = usesAgent ? await listKeysOfAgent(ssh2Module.createAgent(route.agent)) : []
  const given = (options.privateKeys ?? []).map(text => ssh2Module.utils.parseKey(text))
  if (ofAgent === undefined || !ofFiles.every(key => key !== undefined)) return undefined
  const parsed = [...ofAgent, ...given].filter(key => isParsedKey(key))
  return [...ofFiles, ...parsed.map(key => key.getPublicSSH())].map(key => key.toString('base64'))
}

function isParsedKey(key: unknown): key is ssh2.ParsedKey {
  return typeof key === 'object' && key !== null && 'getPublicSSH' in key
}

/** Passphrases by key file, so that the user is asked only once per file. */
const passphrases = new WeakMap<SshOptions, Map<string, Promise<string | undefined>>>()

const parsedKeyCache = new WeakMap<SshOptions, Map<string, ssh2.ParsedKey | Error>>()

/** Returns the private key, 'locked' if a passphrase is needed and prompting is not allowed, or an error message. */
async function readPrivateKey(
  path: string,
  shown: string,
  options: SshOptions,
  ssh2Module: Ssh2,
  mayPrompt: boolean,
): Promise<ssh2.ParsedKey | string> {
  let text: string
  try {
    text = toUtf8(readFileSync(path)).toString()
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code
    return `${shown}: ${code === 'ENOENT' ? 'no such file' : `cannot be read (${code ?? String(error)})`}`
  }
  if (/-----BEGIN (ENCRYPTED )?PRIVATE KEY-----/.test(text)) {
    return `${shown}: a PKCS#8 key, which the built-in SSH client cannot read; "ssh-keygen -p -f ${shown}" rewrites it in OpenSSH's form`
  }
  const parsedKeys = parsedKeyCache.getOrInsertComputed(options, () => new Map())
  const parsed = parsedKeys.getOrInsertComputed(text, () => ssh2Module.utils.parseKey(text))
  if (!(parsed instanceof Error))
    return parsed.isPrivateKey() ? parsed : `${shown}: a public key, not a private one`
  if (/-cert-v01@openssh\.com /.test(text)) return describeUnusableCertificate(shown)
  if (!/passphrase|encrypted/i.test(parsed.message)) {
    const fidoHint = /unsupported/i.test(parsed.message)
      ? ` (a key on a FIDO token needs an agent or ${USE_OPENSSH})`
      : ''
    return `${shown}: ${parsed.message}${fidoHint}`
  }
  if (!mayPrompt && options.passphrase !== undefined) return 'locked'
  const passphraseByPath = passphrases.getOrInsertComputed(options, () => new Map())
  const passphrase = await passphraseByPath.getOrInsertComputed(path, async () => options.passphrase?.(shown))
  if (passphrase === undefined)
    return `${shown}: encrypted, and no passphrase was given; load it into an agent with ssh-add, or name one in ssh.passphrase`
  const key = ssh2Module.utils.parseKey(text, passphrase)
  return key instanceof Error ? `${shown}: the passphrase is wrong` : key
}

export interface AuthSequence {
  readonly handler: (
    methods: readonly string[] | null,
    partial: boolean | null,
    next: (auth: unknown) => void,
  ) => unknown
  readonly tried: readonly string[]
  /** Returns the authentication methods that the server listed in its last refusal. */
  readonly offered: () => readonly string[]
  /** True if the server accepted one method and requires a second method as well. */
  readonly wantsMore: () => boolean
}

/**
 * Creates an ssh2 authentication handler that tries the attempts in order, skipping methods the server does not offer.
 * @param refused methods that rejected the password. They are not retried, because that could lock the account.
 */
export function createAuthSequence(
  attempts: readonly AuthAttempt[],
  refused = new Set<AuthAttempt['method']>(),
): AuthSequence {
  const remaining = [...attempts]
  let lastAttempt: AuthAttempt | undefined
  const tried: string[] = []
  let offered: readonly string[] = []
  let wantsMore = false
  return {
    tried,
    offered: () => offered,
    wantsMore: () => wantsMore,
    handler(methods, partial, next) {
      if (methods !== null) offered = methods
      if (partial === true) wantsMore = true
      if (lastAttempt !== undefined && methods !== null && partial !== true) {
        // Requeue a login method that the server does not offer yet: the server may require another method first.
        if (!methods.includes(lastAttempt.method)) remaining.unshift(lastAttempt)
        else if (lastAttempt.method !== 'publickey') refused.add('password').add('keyboard-interactive')
      }
      const nextIndex = remaining.findIndex(
        ({ method }) => !refused.has(method) && (methods === null || methods.includes(method)),
      )
      lastAttempt = nextIndex === -1 ? undefined : remaining.splice(nextIndex, 1)[0]
      if (lastAttempt === undefined) return false
      tried.push(lastAttempt.shown)
      next(lastAttempt.auth)
      return undefined
    },
  }
}
