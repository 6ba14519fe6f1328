import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { command, must } from '../test/lab/command.ts'

export interface Wire {
  /** Delays every packet by half the round-trip time in each direction. 0 removes the delay. */
  readonly set: (roundTripMs: number) => Promise<void>
}

/**
 * Adds latency between the ports of a bridge. Uses wire.py, so the kernel does not need netem.
 * @param port delay only this bridge port's traffic. Concurrent wires each need their own `queue`.
 */
export function layWire(switchName: string, port?: string, queue = '91'): Wire {
  const ways =
    port === undefined
      ? [['--physdev-is-bridged']]
      : [
          ['--physdev-is-bridged', '--physdev-in', port],
          ['--physdev-is-bridged', '--physdev-out', port],
        ]
  const rules = (act: '-A' | '-D'): string[][] =>
    ways.map(way => [
      ...['iptables', '-t', 'mangle', act, 'FORWARD', '-m', 'physdev', ...way],
      ...['-j', 'NFQUEUE', '--queue-num', queue, '--queue-bypass'],
    ])
  const inSwitch = (words: readonly string[]): string[] => ['ip', 'netns', 'exec', switchName, ...words]
  let process: ChildProcess | undefined
  return {
    async set(roundTripMs) {
      if (process !== undefined) {
        for (const rule of rules('-D')) await command(inSwitch(rule))
        process.kill('SIGKILL')
        process = undefined
      }
      if (roundTripMs === 0) return
      const [file = '', ...args] = inSwitch([
        ...['setpriv', '--pdeathsig', 'KILL', '/usr/bin/python3', join(import.meta.dirname, 'wire.py')],
        ...[queue, String(roundTripMs / 2)],
      ])
      const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'inherit'] })
      process = child
      await new Promise<void>((resolve, reject) => {
        child.stdout.once('data', () => {
          resolve()
        })
        child.once('error', reject)
        child.once('exit', () => {
          reject(
            new Error('the wire did not start: has this kernel NFQUEUE (CONFIG_NETFILTER_NETLINK_QUEUE)?'),
          )
        })
      })
      for (const rule of rules('-A')) await must(inSwitch(rule))
    },
  }
}
