/**
 * A program that disturbs the members behind a real HAProxy and a real NGINX, all at once, and prints what clients got.
 * It needs a network namespace of its own, since it drops packets. Its argument is a folder with a certificate, both
 * configurations and `trials.json`.
 */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import { createServer, type Socket } from 'node:net'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'

export interface Trial {
  readonly name: string
  readonly frontend: string
  readonly members: readonly string[]
  readonly isPlain: boolean
  /** A frozen member's kernel still accepts connections. */
  readonly fault: 'freezes' | 'drops packets' | 'refuses connections'
  /** Absent if the member never returns. */
  readonly stallMs?: number
}

export interface Outcome {
  /** The fate of an upload that was under way when the fault began, and the time of its end. */
  readonly upload: { readonly result: 'answered' | 'cut' | 'hangs'; readonly afterMs: number }
  readonly failedRequests: number
  /** The last request that failed or had to wait. The client sends one request after the other. */
  readonly lastDisturbed: { readonly sentMs: number; readonly endedMs: number }
}

const PORT = 5000
const WATCH_MS = 12_000
const SLOW_MS = 2000

process.chdir(process.argv[2] ?? '')
const run = promisify(execFile)
const certificate = { key: readFileSync('key.pem'), cert: readFileSync('cert.pem') }

async function startMember(address: string, { isPlain }: Trial) {
  let thawed: Promise<unknown> = Promise.resolve()
  const uploadBegun = Promise.withResolvers<true>()
  const answer: http.RequestListener = (request, response) => {
    if (request.method === 'PUT') uploadBegun.resolve(true)
    request.resume().on('end', () => void thawed.then(() => response.end('OK')))
  }
  const web = isPlain ? http.createServer(answer) : https.createServer(certificate, answer)
  const sockets = new Set<Socket>()
  const listener = createServer({ pauseOnConnect: true }, socket => {
    sockets.add(socket.on('error', () => undefined).on('close', () => sockets.delete(socket)))
    void thawed.then(() => web.emit('connection', isPlain ? socket.resume() : socket))
  })
  await once(listener.listen(PORT, address), 'listening')
  async function dropPackets(verb: '-A' | '-D'): Promise<void> {
    for (const side of ['-d', '-s']) await run('iptables', ['-w', verb, 'INPUT', side, address, '-j', 'DROP'])
  }
  async function suffer({ fault, stallMs }: Trial): Promise<void> {
    if (fault === 'freezes') thawed = sleep(stallMs ?? 2 * WATCH_MS)
    else if (fault === 'refuses connections') {
      listener.close()
      for (const socket of sockets) socket.resetAndDestroy()
    } else {
      await dropPackets('-A')
      if (stallMs !== undefined) void sleep(stallMs).then(() => dropPackets('-D'))
    }
  }
  return { uploadBegun: uploadBegun.promise, suffer }
}

function send({ frontend, isPlain }: Trial, method: 'GET' | 'PUT') {
  const options = { host: frontend, port: PORT, method, agent: false, rejectUnauthorized: false }
  const request = (isPlain ? http : https).request(options)
  const isAnswered = new Promise<boolean>(settle => {
    request.on('error', () => settle(false))
    request.on('response', response => settle(response.resume().statusCode === 200))
  })
  if (method === 'GET') request.end()
  else request.write('the first half of a layer')
  return { request, isAnswered }
}

async function play(
  trial: Trial,
  members: readonly Awaited<ReturnType<typeof startMember>>[],
): Promise<Outcome> {
  while (!(await send(trial, 'GET').isAnswered)) await sleep(200)
  // A new HAProxy takes a member out at its first failed check, unless one has passed.
  await sleep(2000)
  const { request, isAnswered } = send(trial, 'PUT')
  const member = await Promise.race(members.map(one => one.uploadBegun.then(() => one)))
  await member.suffer(trial)
  const beganMs = performance.now()
  const elapsedMs = () => Math.round(performance.now() - beganMs)
  const timeUp = sleep(WATCH_MS, undefined)
  request.end('the second half')
  const upload = Promise.race([isAnswered, timeUp]).then((answered): Outcome['upload'] => {
    if (answered === undefined) return { result: 'hangs', afterMs: elapsedMs() }
    return { result: answered ? 'answered' : 'cut', afterMs: elapsedMs() }
  })
  let failedRequests = 0
  let lastDisturbed = { sentMs: 0, endedMs: 0 }
  while (elapsedMs() < WATCH_MS - SLOW_MS / 2) {
    const sentMs = elapsedMs()
    const isServed = await Promise.race([send(trial, 'GET').isAnswered, timeUp])
    if (!isServed) failedRequests += 1
    if (!isServed || elapsedMs() - sentMs > SLOW_MS) lastDisturbed = { sentMs, endedMs: elapsedMs() }
    await sleep(250)
  }
  return { upload: await upload, failedRequests, lastDisturbed }
}

await run('ip', ['link', 'set', 'lo', 'up'])
const trials = JSON.parse(readFileSync('trials.json', 'utf8')) as readonly Trial[]
const prepared = await Promise.all(
  trials.map(async trial => ({
    trial,
    members: await Promise.all(trial.members.map(address => startMember(address, trial))),
  })),
)
// The balancers end with this process, which is the first of its PID namespace.
for (const [program = '', ...args] of [
  ['haproxy', '-db', '-f', 'haproxy.cfg'],
  ['nginx', '-c', resolve('nginx.conf'), '-g', 'daemon off; master_process off; error_log stderr;'],
])
  spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] }).on('exit', () => process.exit(1))
const outcomes = await Promise.all(
  prepared.map(async ({ trial, members }) => [trial.name, await play(trial, members)]),
)
process.stdout.write(JSON.stringify(Object.fromEntries(outcomes)), () => process.exit(0))
