import { createHash } from 'node:crypto'
import { access, readFile } from 'node:fs/promises'
import type ssh2 from 'ssh2'
import { decodeText } from '../../plan/encoding.ts'
import type { Host } from '../../plan/step.ts'
import type { Handler, OwnKey } from './pipelined.ts'
import type { SshOptions } from './options.ts'
import { inHome, type Route, USE_OPENSSH } from './route.ts'

type Ssh2 = typeof ssh2

/** One way to log in, and how an error names it. */
export interface Attempt {
  readonly method: 'publickey' | 'password' | 'keyboard-interactive'
  readonly shown: string
  readonly auth: ssh2.AnyAuthMethod
}

export interface Attempts {
  readonly attempts: readonly Attempt[]
  /** Keys that were there and could not be used, each with its reason. */
  readonly unusable: readonly string[]
  /** How many encrypted keys were left out because nobody was asked for their passphrases yet. */
  readonly locked: number
}

/**
 * The ways to log in to a host, best first: the key that the playbook names, alone (through the agent where that holds it); else
 * the given private keys; else the agent and the keys that OpenSSH's configuration names, or the default ones in ~/.ssh; and
 * after them the password where there is one, also for keyboard-interactive.
 * @param ask whether a person may be asked for passphrases of keys that nobody named; for a named one they always are
 */
export async function attemptsFor(
  host: Host,
  way: Route,
  options: SshOptions,
  home: string,
  lib: Ssh2,
  ask: boolean,
): Promise<Attempts> {
  const attempts: Attempt[] = []
  const unusable: string[] = [...way.unusable]
  let locked = 0
  const username = way.user
  const { agent } = way
  const addKey = (shown: string, key: ssh2.ParsedKey): void => {
    attempts.push({
      method: 'publickey',
      shown: `${shown} (${keyPrint(key)})`,
      auth: { type: 'publickey', username, key: key as never },
    })
  }
  const addFile = async (file: string, wanted: boolean): Promise<void> => {
    const path = inHome(file, home)
    const held = agent === undefined ? undefined : await agentFor(path, agent, lib)
    if (held !== undefined) {
      // Where the whole agent is offered it was offered before.
      if (!way.identitiesOnly) return
      attempts.push({
        method: 'publickey',
        shown: `${file} (held by the agent)`,
        auth: { type: 'agent', username, agent: held },
      })
    } else {
      const read = await readKey(path, file, options, lib, wanted || ask)
      if (read === 'locked') locked += 1
      else if (typeof read !== 'string') addKey(file, read)
      else if (wanted || !read.endsWith('no such file')) unusable.push(read)
    }
    const certificate = `${file}-cert.pub`
    if (await isThere(inHome(certificate, home)))
      unusable.push(`${certificate}: a user certificate, which this transport cannot show; ${USE_OPENSSH}`)
  }

  const useGiven = options.privateKeys !== undefined && host.identityFile === undefined
  if (useGiven) {
    for (const text of options.privateKeys) {
      const key = lib.utils.parseKey(text)
      if (key instanceof Error) unusable.push(`a given private key: ${key.message}`)
      else addKey('given key', key)
    }
  } else {
    if (agent !== undefined && !way.identitiesOnly) {
      attempts.push({
        method: 'publickey',
        shown: 'the keys of the agent',
        auth: {
          type: 'agent',
          username,
          agent: await agentWithFirst(
            way.identities.map(({ file }) => inHome(file, home)),
            agent,
            lib,
          ),
        },
      })
    }
    for (const { file, wanted } of way.identities) await addFile(file, wanted)
  }
  if (host.password !== undefined) {
    const password = await options.secret(host.password.secret)
    let isSaid = false
    attempts.push(
      { method: 'password', shown: 'the password', auth: { type: 'password', username, password } },
      {
        method: 'keyboard-interactive',
        shown: 'the password (keyboard-interactive)',
        auth: {
          type: 'keyboard-interactive',
          username,
          prompt: (_name, _instructions, _lang, prompts, finish) => {
            finish(
              prompts.map(({ prompt, echo }) => {
                if (echo !== true && !isSaid) {
                  isSaid = true
                  return password
                }
                // A code, or a new password since this one has expired: not to be answered with the old one.
                unusable.push(
                  `the server also asks ${JSON.stringify(prompt.trim())}, which nobody can answer here`,
                )
                return ''
              }),
            )
          },
        },
      },
    )
  }
  return { attempts, unusable, locked }
}

/** The whole agent, its keys of these files first, as ssh has it: a server hangs up after a few keys that it does not take. */
async function agentWithFirst(paths: readonly string[], socket: string, lib: Ssh2): Promise<ssh2.BaseAgent> {
  const wanted = await Promise.all(paths.map(path => publicHalf(path, lib)))
  const place = (key: unknown): number => {
    const at = isParsed(key) ? wanted.findIndex(one => one?.equals(key.getPublicSSH())) : -1
    return at === -1 ? wanted.length : at
  }
  const agent = lib.createAgent(socket)
  const ask = agent.getIdentities.bind(agent)
  agent.getIdentities = give => {
    ask((error, keys) => {
      give(
        error,
        keys?.toSorted((one, other) => place(one) - place(other)),
      )
    })
  }
  return agent
}

/** The public half of a private key: FILE.pub, else what an OpenSSH key says of itself before its encrypted part. */
async function publicHalf(path: string, lib: Ssh2): Promise<Buffer | undefined> {
  const read = async (file: string): Promise<string> => readFile(file).then(decodeText, () => '')
  const key = lib.utils.parseKey((await read(path.endsWith('.pub') ? path : `${path}.pub`)).trim())
  if (!(key instanceof Error)) return key.getPublicSSH()
  const [, base64 = ''] = /BEGIN OPENSSH PRIVATE KEY-----([^-]+)/.exec(await read(path)) ?? []
  const bytes = Buffer.from(base64, 'base64')
  const field = (at: number): number => (at + 4 <= bytes.length ? at + 4 + bytes.readUInt32BE(at) : Infinity)
  // 'openssh-key-v1\0', three fields about the encryption, how many keys there are, and the first of them.
  const at = field(field(field(15))) + 4
  return field(at) <= bytes.length ? bytes.subarray(at + 4, field(at)) : undefined
}

/** The agent with just the one key that lies in this file, if it holds it. */
async function agentFor(path: string, socket: string, lib: Ssh2): Promise<ssh2.BaseAgent | undefined> {
  const wanted = await publicHalf(path, lib)
  if (wanted === undefined) return undefined
  const agent = lib.createAgent(socket)
  const keys = await new Promise<readonly ssh2.ParsedKey[]>(resolve => {
    // An agent that does not answer is one that is not there.
    const timer = setTimeout(resolve, 5000, [])
    agent.getIdentities((error, found) => {
      clearTimeout(timer)
      resolve(error instanceof Error ? [] : (found ?? []).filter(key => isParsed(key)))
    })
  })
  const mine = keys.filter(key => key.getPublicSSH().equals(wanted))
  if (mine.length === 0) return undefined
  agent.getIdentities = give => {
    give(null, [...mine])
  }
  return agent
}

async function isThere(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}

function isParsed(key: unknown): key is ssh2.ParsedKey {
  return typeof key === 'object' && key !== null && 'getPublicSSH' in key
}

/** Passphrases asked for in this process, by file: a person is asked once. */
const passphrases = new WeakMap<SshOptions, Map<string, Promise<string | undefined>>>()

/** Keys by their text, read once for all hosts. */
const parsed = new WeakMap<SshOptions, Map<string, ReturnType<Ssh2['utils']['parseKey']>>>()

function parsedOnce(text: string, options: SshOptions, lib: Ssh2): ReturnType<Ssh2['utils']['parseKey']> {
  const known = parsed.get(options) ?? new Map<string, ReturnType<Ssh2['utils']['parseKey']>>()
  parsed.set(options, known)
  const key = known.get(text) ?? lib.utils.parseKey(text)
  known.set(text, key)
  return key
}

/** The private key; else why it cannot be used; `locked` when it is encrypted and nobody may be asked yet. */
async function readKey(
  path: string,
  shown: string,
  options: SshOptions,
  lib: Ssh2,
  ask: boolean,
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
    return `${shown}: a PKCS#8 key, which this transport cannot read; "ssh-keygen -p -f ${shown}" rewrites it in OpenSSH's form`
  }
  const plain = parsedOnce(text, options, lib)
  if (!(plain instanceof Error))
    return plain.isPrivateKey() ? plain : `${shown}: a public key, not a private one`
  if (/-cert-v01@openssh\.com /.test(text))
    return `${shown}: a user certificate, which this transport cannot show; ${USE_OPENSSH}`
  if (!/passphrase|encrypted/i.test(plain.message)) {
    const kinds = /unsupported/i.test(plain.message)
      ? ` (a key on a FIDO token needs an agent or ${USE_OPENSSH})`
      : ''
    return `${shown}: ${plain.message}${kinds}`
  }
  if (!ask && options.passphrase !== undefined) return 'locked'
  let asked = passphrases.get(options)
  if (asked === undefined) passphrases.set(options, (asked = new Map<string, Promise<string | undefined>>()))
  let answer = asked.get(path)
  if (answer === undefined)
    asked.set(path, (answer = options.passphrase?.(shown) ?? Promise.resolve(undefined)))
  const passphrase = await answer
  if (passphrase === undefined)
    return `${shown}: encrypted, and no passphrase was given; load it into an agent with ssh-add, or name one in ssh.passphrase`
  const key = lib.utils.parseKey(text, passphrase)
  return key instanceof Error ? `${shown}: the passphrase does not fit` : key
}

function keyPrint(key: ssh2.ParsedKey): string {
  return `SHA256:${createHash('sha256').update(key.getPublicSSH()).digest('base64').replace(/=+$/, '')}`
}

export interface AuthLog {
  readonly handler: Handler
  readonly tried: readonly string[]
  /** What the server said it would accept, after the first refusal. */
  readonly offered: () => readonly string[]
  /** Whether the server took one way to log in and wants another one besides. */
  readonly wantsMore: () => boolean
  /** The first attempt, if it is a key of which one signature fits every server; it counts as tried then. */
  readonly takeKey: () => OwnKey | undefined
}

/**
 * Offers one attempt after the other, of the methods that the server takes by then. The first one goes out at once.
 * @param refused methods by which the password was refused: it would be as wrong once more, and some accounts are locked after a few
 */
export function authSequence(attempts: readonly Attempt[], refused = new Set<Attempt['method']>()): AuthLog {
  const left = [...attempts]
  let last: Attempt | undefined
  const tried: string[] = []
  let offered: readonly string[] = []
  let wantsMore = false
  return {
    tried,
    offered: () => offered,
    wantsMore: () => wantsMore,
    takeKey() {
      const [first] = left
      const key = first?.auth.type === 'publickey' ? (first.auth.key as unknown as ssh2.ParsedKey) : undefined
      if (first === undefined || key === undefined || !/^(ssh-ed25519|ecdsa-)/.test(key.type))
        return undefined
      tried.push(first.shown)
      last = left.shift()
      return { username: first.auth.username, key }
    },
    handler(methods, partial, next) {
      if (methods !== null) offered = methods
      if (partial === true) wantsMore = true
      if (last !== undefined && methods !== null && partial !== true) {
        // What the server does not take yet it has not judged: it may want the password first.
        if (!methods.includes(last.method)) left.unshift(last)
        else if (last.method !== 'publickey') refused.add('password').add('keyboard-interactive')
      }
      const at = left.findIndex(
        ({ method }) => !refused.has(method) && (methods === null || methods.includes(method)),
      )
      last = at === -1 ? undefined : left.splice(at, 1)[0]
      if (last === undefined) return false
      tried.push(last.shown)
      next(last.auth)
      return undefined
    },
  }
}
