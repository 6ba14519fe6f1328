import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import type { Product } from '../../catalog/product.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { connectReadOnly } from '../../hosts/readonly.ts'
import { type Connect, Unreachable } from '../../hosts/session.ts'
import { connectSsh } from '../../hosts/login/ssh.ts'
import { findPinnedText } from '../../plan/encoding.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Digest, HostName, Json, Plan } from '../../plan/step.ts'
import type { SshSpec } from '../../playbook/topology.ts'
import { createRedact } from '../../run/redact.ts'
import type { World } from '../../run/world.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { requireTrustedJob } from '../terminal/trusted.ts'
import { streamFileRange } from './fileParts.ts'
import { buildSshOptions } from './sshOptions.ts'
import { openStore } from './store/open.ts'

export interface WorldOptions {
  readonly hosts: Plan['hosts']
  /** Hosts to which no connection is made. */
  readonly without?: readonly HostName[]
  readonly ssh: SshSpec
  /** The playbook's folder. */
  readonly folder: string
  readonly products: readonly Product[]
  readonly secret: (reference: string) => string
  /** 'look' makes all sessions read-only. */
  readonly may: 'look' | 'change'
  readonly io: Io
}

/**
 * Creates a run's real environment: SSH connections, the clock, and this machine's secrets and files.
 * @throws Quit if changes are requested from an untrusted CI job
 */
export function connectWorld({
  hosts,
  without = [],
  ssh,
  folder,
  products,
  secret,
  may,
  io,
}: WorldOptions): World {
  if (may === 'change' && io.detour === undefined) requireTrustedJob(io.env)
  const redact = createRedact()
  const masked = (reference: string): string => {
    const value = secret(reference)
    redact.add(value)
    return value
  }
  const { detour } = io
  const direct = io.simulation?.connect ?? connectSsh(buildSshOptions(hosts, ssh, masked, io))
  const pathOf = (file: string): string => (isAbsolute(file) ? file : join(folder, file))
  const connectToHost: Connect = detour === undefined ? direct : host => direct(detour.at(host))
  const connect: Connect = host =>
    without.includes(host.name)
      ? Promise.reject(
          new Unreachable(
            host.name,
            'lost',
            `${host.name} is left out`,
            'when the host is back, run the command again without --without',
          ),
        )
      : connectToHost(host)
  return {
    hosts,
    connect: may === 'look' ? connectReadOnly(connect) : connect,
    facts: indexFactDefinitions(products),
    secret: masked,
    file: (file, sha256) => readPinnedFile(pathOf(file), file, sha256),
    stream: range => streamFileRange({ ...range, file: pathOf(range.file) }),
    ask: (question, answer) => promptOperator(question, answer, io),
    clock: io.clock,
    redact,
    openStore: (store, sessions) => openStore(store, { folder, secret: masked, sessions, env: io.env }),
    copyImages: async (what, options) => {
      const { createImageCopier: imageCopier } = await import('../images/copyImages.ts')
      return imageCopier(io.clock)(what, options)
    },
  }
}

export function indexFactDefinitions(products: readonly Product[]): ReadonlyMap<string, Fact> {
  return new Map(products.flatMap(product => product.facts).map(fact => [fact.name, fact]))
}

function readPinnedFile(path: string, named: string, sha256: Digest): string {
  const content = readFileSync(path)
  const text = findPinnedText(content, sha256)
  if (text !== undefined) return text
  const actual = createHash('sha256').update(content).digest('hex')
  throw new Quit(
    'stale',
    `${named} was changed since the plan was made (sha256 ${actual.slice(0, 12)}, was ${sha256.slice(0, 12)})`,
    'restore the original file, or make a new plan',
  )
}

/**
 * Prompts the operator. Repeats the prompt until the answer fits an `enum` or boolean schema. Other schemas accept
 * any text.
 */
async function promptOperator(
  question: string,
  answer: Json,
  io: Io,
): Promise<{ readonly by: string; readonly answer: Json }> {
  const by = localUserName()
  const schema =
    typeof answer === 'object' && answer !== null && !Array.isArray(answer)
      ? (answer as { readonly [key: string]: Json })
      : {}
  const choices = Array.isArray(schema['enum'])
    ? schema['enum'].map(String)
    : schema['type'] === 'boolean'
      ? ['yes', 'no']
      : undefined
  for (;;) {
    const given = (
      await io.question(`${question}${choices === undefined ? '' : ` (${choices.join(' / ')})`} `)
    ).trim()
    if (choices === undefined) return { by, answer: given }
    if (choices.includes(given)) return { by, answer: schema['type'] === 'boolean' ? given === 'yes' : given }
    io.err(`answer with ${choices.join(' or ')}, or press Ctrl-C to stop; the run can be resumed later\n`)
  }
}
