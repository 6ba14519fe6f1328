import { readFileSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { connectNotingChanges } from '../../adapters/terminal/changeLog.ts'
import { maskSecretsAndListUnreadable } from '../../adapters/secrets/secrets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { requireSameSandbox } from '../../adapters/terminal/sandbox.ts'
import { refusePullRequestTargetJob } from '../../adapters/terminal/trusted.ts'
import type { Product } from '../../compile/product.ts'
import { listLoginKeys } from '../../hosts/login/auth.ts'
import { connectSsh } from '../../hosts/login/ssh.ts'
import { connectReadOnly } from '../../hosts/readonly.ts'
import { type Connect, Unreachable } from '../../hosts/session.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { decodeIfDigestMatches } from '../../plan/encoding.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Digest, HostName, Plan } from '../../plan/step.ts'
import type { ReportBadFile } from '../../plan/stored.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import type { SshSpec } from '../../playbook/topology.ts'
import { isTransientError } from '../../products/errorHints.ts'
import { MAX_POLL_PAUSE_MS } from '../../run/longPoll.ts'
import { createRedact } from '../../run/redact.ts'
import { type SendRequest, simulateRequest } from '../../run/request.ts'
import type { Runtime } from '../../run/runtime.ts'
import { streamFileRange } from './fileParts.ts'
import { buildSshOptions } from './sshOptions.ts'
import { withTracedCalls } from './traceCalls.ts'
import { promptOperator } from './promptOperator.ts'

export interface RuntimeOptions {
  readonly hosts: Plan['hosts']
  readonly without?: readonly HostName[]
  readonly ssh: SshSpec
  readonly folder: string
  readonly products: readonly Product[]
  readonly secret: (reference: string) => string
  /** 'look' makes all sessions read-only. */
  readonly may: 'look' | 'change'
  readonly io: Io
  readonly memory?: Runtime['memory']
  /** Extra shell code that runs on a host before read-only queries, for example to detect a file server that hangs. */
  readonly probeGuard?: string
}

/**
 * Creates a run's real environment: SSH connections, the clock, and this machine's secrets and files.
 * @throws CommandError if changes are requested from an untrusted CI job
 */
export function connectRuntime(options: RuntimeOptions): Runtime {
  const { hosts, without = [], ssh, folder, products, secret, may, io } = options
  requireSameSandbox(folder)
  if (may === 'change' && io.redirect === undefined) refusePullRequestTargetJob(io.env)
  const { redirect, simulation } = io
  const direct: Connect = simulation
    ? host => simulation.connect(host, ssh.open?.[host.name])
    : withTracedCalls(connectSsh(buildSshOptions(hosts, ssh, secret, io, options.probeGuard)))
  const pathOf = (file: string): string => (isAbsolute(file) ? file : join(folder, file))
  const connectToHost: Connect = redirect === undefined ? direct : host => direct(redirect.at(host))
  const connect: Connect = host => {
    if (!without.includes(host.name)) return connectNotingChanges(connectToHost, host)
    const help = 'when the host is back, run the command again without --without'
    return Promise.reject(new Unreachable(host.name, 'lost', `${host.name} is excluded from this run`, help))
  }
  const reportBadFile = createBadFileReporter(io)
  return {
    hosts,
    connect: may === 'look' ? connectReadOnly(connect) : connect,
    ...(!simulation &&
      !redirect && { listLoginKeys: host => listLoginKeys(host, buildSshOptions(hosts, ssh, secret, io)) }),
    facts: indexFactDefinitions(products),
    secret,
    maskSecretsAndListUnreadable: references =>
      maskSecretsAndListUnreadable(references, { env: io.env, folder }),
    file: (file, sha256) => readFileIfChecksumMatches(pathOf(file), file, sha256),
    stream: range => streamFileRange({ ...range, file: pathOf(range.file) }),
    ask: (question, answer, cancel) => promptOperator(question, answer, io, cancel),
    clock: io.clock,
    ...(io.simulation === undefined && redirect === undefined && { maxPollPauseMs: MAX_POLL_PAUSE_MS }),
    memory: options.memory,
    redact: createRedact(),
    reportBadFile,
    isTransientError,
    openStore: (store, sessions, watcher) =>
      openStore(store, { folder, secret, sessions, env: io.env, reportBadFile, watcher }),
    saveDownload: async (...download) =>
      (await import('../../adapters/stores/downloads.ts')).saveDownload(io.cwd, ...download),
    ...(may === 'change' && {
      sendRequest: simulation || redirect ? simulateRequest : loadRequestSender(io),
    }),
    copyImages: async (request, options) =>
      (await import('../../adapters/imageCopy/copyImages.ts')).createImageCopier(io.clock)(request, {
        ...options,
        extraCaFile: io.env['NODE_EXTRA_CA_CERTS'],
      }),
  }
}

function loadRequestSender({ env }: Io): SendRequest {
  let send: SendRequest | undefined
  return async request => {
    send ??= (await import('../../adapters/http/sendRequest.ts')).createRequestSender(env)
    return send(request)
  }
}

/** Returns a function that warns about an unusable file, at most once per file. */
function createBadFileReporter(io: Io): ReportBadFile {
  const reported = new Set<string>()
  return (file, problem) => {
    if (reported.has(file)) return
    reported.add(file)
    const warning = `${file} ${problem}, so runbook cannot use it. Repair or remove the file`
    io.err(`warning: ${escapeToOneLine(warning)}\n`)
  }
}

export function indexFactDefinitions(products: readonly Product[]): ReadonlyMap<string, Fact> {
  return new Map(products.flatMap(product => product.facts).map(fact => [fact.name, fact]))
}

function readFileIfChecksumMatches(path: string, displayName: string, sha256: Digest): string {
  const content = readFileSync(path)
  const text = decodeIfDigestMatches(content, sha256)
  if (text !== undefined) return text
  throw new CommandError(
    'stale',
    `${displayName} was changed since the plan was made (sha256 ${sha256Hex(content).slice(0, 12)}, was ${sha256.slice(0, 12)})`,
    'restore the original file, or make a new plan',
  )
}
