import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { command, must, sleep, until } from '../test/lab/command.ts'
import { layWire } from './wire.ts'

/** A benchmark host: a set of Linux namespaces with its own sshd and an in-memory disk. */
export interface BenchHost {
  readonly name: string
  readonly address: string
  /** Maps a path on the host to the corresponding path on this machine. */
  readonly inside: (path: string) => string
  /** Returns the CPU time of all processes that have exited on the host. */
  readonly cpuSeconds: () => number
}

export interface BenchHosts {
  readonly hosts: readonly BenchHost[]
  /** The private key that logs in as root on every host. */
  readonly keyPath: string
  readonly knownHostsPath: string
  /** Sets the network latency to all hosts and returns the measured round-trip time in milliseconds. */
  readonly setRoundTrip: (ms: number) => Promise<number>
  readonly down: () => Promise<void>
}

export const prefix = 'bench'
export const network = 91
const switchName = `${prefix}sw`
const cardName = `${prefix}0`
const AT_ONCE = 8

/** Removes the network bridge that a killed benchmark may have left behind. */
export async function removeStaleBridge(): Promise<void> {
  await command(['ip', 'link', 'del', cardName])
  await command(['ip', 'route', 'del', 'unreachable', `10.${network}.0.0/16`])
  const list = (await command(['ip', 'netns', 'list'])).out
  if (new RegExp(`^${switchName}\\b`, 'm').test(list)) await must(['ip', 'netns', 'del', switchName])
}

/** Starts the hosts, a few at a time. The hosts exit together with this process. */
export async function startHosts(count: number, directory: string): Promise<BenchHosts> {
  await removeStaleBridge()
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const keyPath = join(directory, 'id_ed25519')
  await makeKey(keyPath)
  const authorized = readFileSync(`${keyPath}.pub`, 'utf8')
  await must(['ip', 'netns', 'add', switchName])
  for (const words of [
    ['ip', '-n', switchName, 'link', 'add', 'br0', 'type', 'bridge'],
    ['ip', '-n', switchName, 'addr', 'add', `10.${network}.0.2/16`, 'dev', 'br0'],
    ['ip', '-n', switchName, 'link', 'set', 'br0', 'up'],
    ['ip', 'route', 'add', 'unreachable', `10.${network}.0.0/16`, 'metric', '9999'],
    ['ip', 'link', 'add', cardName, 'type', 'veth', 'peer', 'name', 'up0', 'netns', switchName],
    ['ip', '-n', switchName, 'link', 'set', 'up0', 'master', 'br0', 'up'],
    ['ip', 'addr', 'add', `10.${network}.0.1/16`, 'dev', cardName],
    ['ip', 'link', 'set', cardName, 'up'],
  ])
    await must(words)
  const children: ChildProcess[] = []
  const start = async (number: number): Promise<BenchHost & { readonly key: string }> => {
    const own = join(directory, `h${number}`)
    mkdirSync(own, { recursive: true })
    const hostKey = join(own, 'host_key')
    await makeKey(hostKey)
    writeFileSync(join(own, 'authorized_keys'), authorized)
    const child = spawn(
      'setpriv',
      [
        ...['--pdeathsig', 'KILL', 'unshare', '--mount', '--uts', '--ipc', '--pid', '--net', '--fork'],
        ...['--kill-child=KILL', 'sh', join(import.meta.dirname, 'host.sh')],
        ...[own, String(number), switchName, String(network)],
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    )
    let output = ''
    child.stderr.on('data', (bytes: Buffer) => (output = `${output}${bytes.toString()}`.slice(-2000)))
    children.push(child)
    const address = `10.${network}.1.${number}`
    await until(
      `sshd of h${number} (${output})`,
      30_000,
      async () => {
        if (child.exitCode !== null) throw new Error(`h${number} did not start: ${output}`)
        return (await measureConnectMs(address)) === undefined ? undefined : true
      },
      20,
    )
    const init = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').trim()
    const key = readFileSync(`${hostKey}.pub`, 'utf8').split(' ').slice(0, 2).join(' ')
    return {
      name: `h${number}`,
      address,
      key,
      inside: path => `/proc/${init}/root${path}`,
      cpuSeconds() {
        // The host's init process accumulates the CPU time of exited children in `cutime` and `cstime` (in 10 ms
        // ticks).
        const words = readFileSync(`/proc/${init}/stat`, 'utf8')
          .replace(/^.*\) /, '')
          .split(' ')
        return (Number(words[13]) + Number(words[14])) / 100
      },
    }
  }
  const hosts: Awaited<ReturnType<typeof start>>[] = []
  while (hosts.length < count) {
    const next = Array.from(
      { length: Math.min(AT_ONCE, count - hosts.length) },
      (_, i) => hosts.length + i + 1,
    )
    hosts.push(...(await Promise.all(next.map(start))))
  }
  const knownHostsPath = join(directory, 'known_hosts')
  writeFileSync(knownHostsPath, hosts.map(({ address, key }) => `${address} ${key}\n`).join(''))
  const wire = layWire(switchName)
  return {
    hosts,
    keyPath,
    knownHostsPath,
    async setRoundTrip(ms) {
      await wire.set(ms)
      const seen: number[] = []
      for (let i = 0; i < 7; i++) seen.push((await measureConnectMs(hosts[0]?.address ?? '')) ?? Number.NaN)
      return seen.sort((a, b) => a - b)[3] ?? Number.NaN
    },
    async down() {
      await wire.set(0)
      for (const child of children) child.kill('SIGKILL')
      for (let i = 0; i < 50 && children.some(one => one.exitCode === null && one.signalCode === null); i++)
        await sleep(100)
      await removeStaleBridge()
    },
  }
}

async function makeKey(path: string): Promise<void> {
  if (!existsSync(path))
    await must(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-C', 'bench', '-f', path])
}

/** A connection to a host that is still starting can hang for seconds, so retrying early is faster. */
const CONNECT_TIMEOUT_MS = 250

/** Returns the duration of a TCP handshake (one round trip), or undefined on timeout. */
function measureConnectMs(address: string): Promise<number | undefined> {
  return new Promise(resolve => {
    const began = performance.now()
    const socket = connect({ host: address, port: 22, timeout: CONNECT_TIMEOUT_MS })
    const end = (answer: number | undefined): void => {
      socket.destroy()
      resolve(answer)
    }
    socket.once('connect', () => {
      end(performance.now() - began)
    })
    socket.once('error', () => {
      end(undefined)
    })
    socket.once('timeout', () => {
      end(undefined)
    })
  })
}
