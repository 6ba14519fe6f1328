import { access, readFile } from 'node:fs/promises'
import type ssh2 from 'ssh2'
import { decodeText } from '../../plan/encoding.ts'
import type { Host } from '../../plan/step.ts'
import { fingerprint } from './knownHosts.ts'
import type { SshOptions } from './options.ts'
import { expandHome, type SshRoute, USE_OPENSSH } from './route.ts'

type Ssh2 = typeof ssh2

/** One authentication attempt. `shown` describes the attempt in error messages. */
export interface AuthAttempt {
  readonly method: 'publickey' | 'password' | 'keyboard-interactive'
  readonly shown: string
  readonly auth: ssh2.AnyAuthMethod
}

export interface AuthAttempts {
  readonly attempts: readonly AuthAttempt[]
  /** Keys that exist but cannot be used, each with the reason. */
  readonly unusable: readonly string[]
  /** Number of encrypted keys that were skipped because the user has not been asked for passphrases yet. */
  readonly locked: number
}

/**
 * Lists the authentication attempts for a host, in order:
 * 1. Keys: the playbook's `identityFile` if set, else `options.privateKeys`, else the agent and key files.
 * 2. The password, if set, both as password and as keyboard-interactive authentication.
 * @param mayPrompt also ask for passphrases of keys that the playbook does not name
 */
export async function listAuthAttempts(
  host: Host,
  route: SshRoute,
  options: SshOptions,
  home: string,
  lib: Ssh2,
  mayPrompt: boolean,
): Promise<AuthAttempts> {
  const attempts: AuthAttempt[] = []
  const unusable: string[] = [...route.unusable]
  let locked = 0
  const username = route.user
  const { agent } = route
  const addKey = (shown: string, key: ssh2.ParsedKey): void => {
    attempts.push({
      method: 'publickey',
      shown: `${shown} (${fingerprint(key.getPublicSSH())})`,
      auth: { type: 'publickey', username, key: key as never },
    })
  }
  const addFile = async (file: string, wanted: boolean): Promise<void> => {
    const path = expandHome(file, home)
    const keyAgent = agent === undefined ? undefined : await agentLimitedToKey(path, agent, lib)
    if (keyAgent !== undefined) {
      // All keys of the agent were already added above, including this key.
      if (!route.identitiesOnly) return
      attempts.push({
        method: 'publickey',
        shown: `${file} (held by the agent)`,
        auth: { type: 'agent', username, agent: keyAgent },
      })
    } else {
      const read = await readPrivateKey(path, file, options, lib, wanted || mayPrompt)
      if (read === 'locked') locked += 1
      else if (typeof read !== 'string') addKey(file, read)
      else if (wanted || !read.endsWith('no such file')) unusable.push(read)
    }
    const certificate = `${file}-cert.pub`
    if (await fileExists(expandHome(certificate, home)))
      unusable.push(
        `${certificate}: a user certificate, which the built-in SSH client does not support; ${USE_OPENSSH}`,
      )
  }

  const useGiven = options.privateKeys !== undefined && host.identityFile === undefined
  if (useGiven) {
    for (const text of options.privateKeys) {
      const key = lib.utils.parseKey(text)
      if (key instanceof Error) unusable.push(`a given private key: ${key.message}`)
      else addKey('given key', key)
    }
  } else {
    if (agent !== undefined && !route.identitiesOnly) {
      attempts.push({
        method: 'publickey',
        shown: 'the keys of the agent',
        auth: {
          type: 'agent',
          username,
          agent: await agentPreferringKeys(
            route.identities.map(({ file }) => expandHome(file, home)),
            agent,
            lib,
          ),
        },
      })
    }
    for (const { file, wanted } of route.identities) await addFile(file, wanted)
  }
  if (host.password !== undefined)
    attempts.push(...passwordAttempts(username, await options.secret(host.password.secret), unusable))
  return { attempts, unusable, locked }
}

/** Prompts that cannot be answered are appended to `unusable`, for the error message. */
function passwordAttempts(username: string, password: string, unusable: string[]): AuthAttempt[] {
  let isPasswordSent = false
  const answer = ({ prompt, echo }: ssh2.Prompt): string => {
    if (echo !== true && !isPasswordSent) {
      isPasswordSent = true
      return password
    }
    // A second prompt asks for a one-time code or a new password, so the password is not sent again.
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

/** Returns an agent that offers the keys of the given files first, because servers disconnect after a few wrong keys. */
async function agentPreferringKeys(
  paths: readonly string[],
  socket: string,
  lib: Ssh2,
): Promise<ssh2.BaseAgent> {
  const wanted = await Promise.all(paths.map(path => readPublicKey(path, lib)))
  const rankOf = (key: unknown): number => {
    const at = isParsedKey(key) ? wanted.findIndex(publicKey => publicKey?.equals(key.getPublicSSH())) : -1
    return at === -1 ? wanted.length : at
  }
  const agent = lib.createAgent(socket)
  const listKeys = agent.getIdentities.bind(agent)
  agent.getIdentities = callback => {
    listKeys((error, keys) => {
      callback(
        error,
        keys?.toSorted((a, b) => rankOf(a) - rankOf(b)),
      )
    })
  }
  return agent
}

/** Reads the public key from FILE.pub, or else from the unencrypted header of an OpenSSH private key. */
async function readPublicKey(path: string, lib: Ssh2): Promise<Buffer | undefined> {
  const readOrEmpty = async (file: string): Promise<string> => readFile(file).then(decodeText, () => '')
  const key = lib.utils.parseKey((await readOrEmpty(path.endsWith('.pub') ? path : `${path}.pub`)).trim())
  if (!(key instanceof Error)) return key.getPublicSSH()
  const [, base64 = ''] = /BEGIN OPENSSH PRIVATE KEY-----([^-]+)/.exec(await readOrEmpty(path)) ?? []
  const bytes = Buffer.from(base64, 'base64')
  const findFieldEnd = (at: number): number =>
    at + 4 <= bytes.length ? at + 4 + bytes.readUInt32BE(at) : Infinity
  // Skip the magic 'openssh-key-v1\0', three encryption fields and the key count to reach the first public key.
  const at = findFieldEnd(findFieldEnd(findFieldEnd(15))) + 4
  return findFieldEnd(at) <= bytes.length ? bytes.subarray(at + 4, findFieldEnd(at)) : undefined
}

/** Returns an agent that offers only the key in this file, or undefined if the agent does not hold that key. */
async function agentLimitedToKey(
  path: string,
  socket: string,
  lib: Ssh2,
): Promise<ssh2.BaseAgent | undefined> {
  const wanted = await readPublicKey(path, lib)
  if (wanted === undefined) return undefined
  const agent = lib.createAgent(socket)
  const keys = await new Promise<readonly ssh2.ParsedKey[]>(resolve => {
    // Treat an agent that does not answer within 5 seconds as having no keys.
    const timer = setTimeout(resolve, 5000, [])
    agent.getIdentities((error, found) => {
      clearTimeout(timer)
      resolve(error instanceof Error ? [] : (found ?? []).filter(key => isParsedKey(key)))
    })
  })
  const matching = keys.filter(key => key.getPublicSSH().equals(wanted))
  if (matching.length === 0) return undefined
  agent.getIdentities = callback => {
    callback(null, [...matching])
  }
  return agent
}

async function fileExists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}

function isParsedKey(key: unknown): key is ssh2.ParsedKey {
  return typeof key === 'object' && key !== null && 'getPublicSSH' in key
}

/** Passphrases by key file, so that the user is asked only once per file. */
const passphrases = new WeakMap<SshOptions, Map<string, Promise<string | undefined>>>()

const parsedKeyCache = new WeakMap<SshOptions, Map<string, ReturnType<Ssh2['utils']['parseKey']>>>()

function parseKeyCached(text: string, options: SshOptions, lib: Ssh2): ReturnType<Ssh2['utils']['parseKey']> {
  const cache = parsedKeyCache.get(options) ?? new Map<string, ReturnType<Ssh2['utils']['parseKey']>>()
  parsedKeyCache.set(options, cache)
  const key = cache.get(text) ?? lib.utils.parseKey(text)
  cache.set(text, key)
  return key
}

/** Returns the private key, 'locked' if a passphrase is needed and prompting is not allowed, or an error message. */
async function readPrivateKey(
  path: string,
  shown: string,
  options: SshOptions,
  lib: Ssh2,
  mayPrompt: boolean,
): Promise<ssh2.ParsedKey | string> {
  let text: string
  try {
    text = decodeText(await readFile(path))
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code
    return `${shown}: ${code === 'ENOENT' ? 'no such file' : `cannot be read (${code ?? String(error)})`}`
  }
  if (
    text.includes('-----BEGIN PRIVATE KEY-----') ||
    text.includes('-----BEGIN ENCRYPTED PRIVATE KEY-----')
  ) {
    return `${shown}: a PKCS#8 key, which the built-in SSH client cannot read; "ssh-keygen -p -f ${shown}" rewrites it in OpenSSH's form`
  }
  const plain = parseKeyCached(text, options, lib)
  if (!(plain instanceof Error))
    return plain.isPrivateKey() ? plain : `${shown}: a public key, not a private one`
  if (/-cert-v01@openssh\.com /.test(text))
    return `${shown}: a user certificate, which the built-in SSH client does not support; ${USE_OPENSSH}`
  if (!/passphrase|encrypted/i.test(plain.message)) {
    const kinds = /unsupported/i.test(plain.message)
      ? ` (a key on a FIDO token needs an agent or ${USE_OPENSSH})`
      : ''
    return `${shown}: ${plain.message}${kinds}`
  }
  if (!mayPrompt && options.passphrase !== undefined) return 'locked'
  let asked = passphrases.get(options)
  if (asked === undefined) passphrases.set(options, (asked = new Map<string, Promise<string | undefined>>()))
  let answer = asked.get(path)
  if (answer === undefined)
    asked.set(path, (answer = options.passphrase?.(shown) ?? Promise.resolve(undefined)))
  const passphrase = await answer
  if (passphrase === undefined)
    return `${shown}: encrypted, and no passphrase was given; load it into an agent with ssh-add, or name one in ssh.passphrase`
  const key = lib.utils.parseKey(text, passphrase)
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
 * @param refused methods for which the password was rejected; not retried, because repeated failures can lock an
 * account
 */
export function createAuthSequence(
  attempts: readonly AuthAttempt[],
  refused = new Set<AuthAttempt['method']>(),
): AuthSequence {
  const remaining = [...attempts]
  let last: AuthAttempt | undefined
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
      if (last !== undefined && methods !== null && partial !== true) {
        // The server does not accept this login method yet (it may want the password first), so keep the attempt
        // for later.
        if (!methods.includes(last.method)) remaining.unshift(last)
        else if (last.method !== 'publickey') refused.add('password').add('keyboard-interactive')
      }
      const at = remaining.findIndex(
        ({ method }) => !refused.has(method) && (methods === null || methods.includes(method)),
      )
      last = at === -1 ? undefined : remaining.splice(at, 1)[0]
      if (last === undefined) return false
      tried.push(last.shown)
      next(last.auth)
      return undefined
    },
  }
}
