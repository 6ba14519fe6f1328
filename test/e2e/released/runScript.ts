import { execFile, execFileSync } from 'node:child_process'
import { chmodSync, cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { SshOptions } from '../../../src/hosts/login/options.ts'
import type { Connect } from '../../../src/hosts/session.ts'
import type { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import type { serveSimulatedClusterOverSsh, SimulatedCluster } from '../../support/simulatedCluster.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { RealRegistry } from '../../unit/adapters/imageCopy/real.ts'
import type { Script, ScriptLine } from './scriptFile.ts'

/** The parts of one version of runbook that run a script. */
export interface Program {
  /** The arguments with which Node starts it as a process. */
  readonly nodeArgs: readonly string[]
  readonly start: (argv: readonly string[]) => Promise<number>
  /** Makes later commands use these members in place of those of the process. */
  readonly overrideIo: (overrides: Partial<Io>) => void
  readonly loadPlaybook: typeof loadValidPlaybook
  readonly serveHosts: typeof serveSimulatedClusterOverSsh
}

interface Result {
  readonly line: ScriptLine
  readonly code: number
  readonly output: string
}

const SECRETS = {
  UCP_ADMIN_PASSWORD: 'Pa55-phrase',
  REGISTRY_SECRET: 'shared-by-members',
  ALICE_PASSWORD: 'alice-Pa55',
  CI_PASSWORD: 'ci-Pa55-word',
  SHOP_API_TOKEN: 'shop-token',
  SHOP_DB_PASSWORD: 'shop-Pa55-db',
}

/**
 * Runs a script in this process and in a temporary folder, against that version's simulated hosts on loopback.
 * @param releases the folders of released versions, oldest first. Each example playbook is taken from the first that has it.
 */
export async function runScript(
  { lines }: Script,
  program: Program,
  releases: readonly string[],
): Promise<readonly Result[]> {
  const [cwd, previousCwd] = [mkdtempSync(join(tmpdir(), 'runbook-script-')), process.cwd()]
  for (const release of releases) cpSync(join(release, 'playbooks'), cwd, { recursive: true, force: false })
  for (const name of readdirSync(join(cwd, 'files'))) chmodSync(join(cwd, 'files', name), 0o600)
  const env = { PATH: process.env['PATH'], HOME: cwd, ...SECRETS }
  const hosts = new ScriptedHosts(program, { cwd, env, err: () => undefined, coloured: {} } as unknown as Io)
  const results: Result[] = []
  process.chdir(cwd)
  try {
    for (const line of lines) {
      const text = line.text.replace('OTHER_URL', hosts.otherRegistry?.url ?? '')
      const words = (text.match(/'[^']*'|\S+/g) ?? []).map(word => word.replace(/^'(.*)'$/, '$1'))
      if (words[0] === '$') execFileSync('sh', ['-ec', line.text.slice(2)], { cwd, env, stdio: 'pipe' })
      else if (words[0] === '!') await hosts.cause(words.slice(1))
      else if (hosts.cluster === undefined)
        results.push({ line, ...(await runProcess([...program.nodeArgs, ...words.slice(1)], cwd, env)) })
      else {
        const at = words.indexOf('runbook')
        const variables = Object.fromEntries(
          words.slice(0, at).map(word => word.split('=') as [string, string]),
        )
        const { clock, redirect } = hosts.cluster.io
        if (!redirect) throw new Error("without a redirect, the command would dial the playbook's addresses")
        const io = { env: { ...env, ...variables }, interactive: false, terminal: undefined }
        const options = { ...redirect.options, ...(hosts.dial && { dial: hosts.dial }) }
        program.overrideIo({ ...io, clock, redirect: { ...redirect, options } })
        results.push({ line, ...(await captureCommand(() => program.start(words.slice(at + 1)))) })
      }
    }
    return results
  } finally {
    process.chdir(previousCwd)
    await hosts.close()
    rmSync(cwd, { recursive: true, force: true })
  }
}

/** The simulated hosts of a script, and the events that happen to them. */
class ScriptedHosts {
  readonly #program: Program
  readonly #io: Io
  cluster: SimulatedCluster | undefined
  otherRegistry: RealRegistry | undefined
  dial: SshOptions['dial']
  #ownRegistry: RealRegistry | undefined
  #fault: { readonly pattern: RegExp; readonly code: number | undefined } | undefined

  constructor(program: Program, io: Io) {
    this.#program = program
    this.#io = io
  }

  async cause([event, ...args]: readonly string[]): Promise<void> {
    const [first = ''] = args
    if (event === 'hosts') {
      // A version that cannot read the playbook gets other hosts. Its commands fail before they need any.
      const load = (file: string) => this.#program.loadPlaybook(file, this.#io)
      const { topology } = await load(first).catch(() => load('minimal.yml'))
      const spoil = (connect: Connect): Connect => this.#injectFault(connect)
      this.cluster = await this.#program.serveHosts(topology, this.#io, { speedFactor: 5000, spoil })
    } else if (event === 'registries') await this.#startRegistries(first)
    else if (this.cluster === undefined) throw new Error(`'! ${event}' needs '! hosts FILE' before it`)
    else if (event === 'wait') await this.cluster.io.clock.sleep(Number(first) * 1000)
    else if (event === 'fail' || event === 'lose')
      this.#fault = { pattern: new RegExp(first), code: event === 'fail' ? 1 : undefined }
    else if (event === 'slow') this.dial = (address, port) => connectLate(address, port, Number(first))
    else if (event === 'off' || event === 'on')
      for (const name of args)
        Object.assign(this.cluster.simulation.hosts[name] ?? {}, { up: event === 'on' })
    else throw new Error(`unknown event '${event}'`)
  }

  async close(): Promise<void> {
    await Promise.all([this.cluster?.close(), this.#ownRegistry?.done(), this.otherRegistry?.done()])
  }

  async #startRegistries(file: string): Promise<void> {
    const own = (this.#ownRegistry = new RealRegistry())
    const other = (this.otherRegistry = new RealRegistry())
    await own.start()
    await other.start()
    await other.push('team/app', '1')
    const secret = 'env:REGISTRY_SECRET'
    const registry = { hosts: ['r1'], version: '2.8', port: own.port, externalUrl: own.url, secret }
    const playbook = { runbook: 1, name: 'own', hosts: { r1: { address: '127.0.0.1' } }, registry }
    writeFileSync(join(this.#io.cwd, file), JSON.stringify(playbook))
  }

  #injectFault(connect: Connect): Connect {
    return async host => {
      const session = await connect(host)
      return {
        ...session,
        exec: (line, options) => {
          const fault = this.#fault
          if (!fault?.pattern.test(line.argv.join(' '))) return session.exec(line, options)
          this.#fault = undefined
          return Promise.resolve({ code: fault.code, stdout: '', stderr: '' })
        },
      }
    }
  }
}

function connectLate(address: string, port: number, delaySeconds: number): Socket {
  const socket = Object.assign(new Socket(), { connecting: true })
  setTimeout(() => socket.destroyed || socket.connect(port, address), delaySeconds * 1000)
  return socket
}

function runProcess(
  args: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Promise<Omit<Result, 'line'>> {
  return new Promise(resolve =>
    execFile(process.execPath, args, { cwd, env }, (error, out, err) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? NaN), output: out + err }),
    ),
  )
}

/** Collects what a command prints, and removes the listeners that it adds to the process as if it had that to itself. */
async function captureCommand(run: () => Promise<number>): Promise<Omit<Result, 'line'>> {
  let output = ''
  const write = (text: string): boolean => {
    output += text
    return true
  }
  const streams = [process.stdout, process.stderr]
  const watched: readonly (readonly [NodeJS.EventEmitter, string])[] = [
    [process, 'uncaughtException'],
    ...streams.map(stream => [stream, 'error'] as const),
  ]
  const before = watched.flatMap(([emitter, event]) => emitter.listeners(event))
  const writers = streams.map(stream => stream.write.bind(stream))
  for (const stream of streams) stream.write = write
  try {
    const code = await run()
    return { code, output }
  } finally {
    for (const [i, stream] of streams.entries()) Object.assign(stream, { write: writers[i] })
    for (const [emitter, event] of watched)
      for (const listener of emitter.listeners(event))
        if (!before.includes(listener)) emitter.off(event, listener as () => void)
  }
}
