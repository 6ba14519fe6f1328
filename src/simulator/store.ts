import { hash } from 'node:crypto'
import type { Simulation } from './simulation.ts'

/** Creates a backup store inside the simulated state, so that backups are cloned and compared with that state. */
export function createSimulatedStore(simulation: Simulation) {
  const files = (): { [name: string]: string } => {
    simulation.shared['store'] ??= {}
    return simulation.shared['store'] as { [name: string]: string }
  }
  const readOrThrow = (name: string): string => {
    const text = files()[name]
    if (text === undefined) throw new Error(`the simulated backup store has no file ${name}`)
    return text
  }
  return {
    async put(name: string, bytes: AsyncIterable<Uint8Array>) {
      const parts: Uint8Array[] = []
      for await (const piece of bytes) parts.push(piece)
      const whole = Buffer.concat(parts)
      // Blank the timestamp, which would differ between otherwise equal runs.
      files()[name] = whole.toString('utf8').replace(/"keptAt": "[^"]*"/, '"keptAt": ""')
      return { bytes: whole.length, sha256: hash('sha256', whole) }
    },
    async *get(name: string) {
      await Promise.resolve()
      yield Buffer.from(readOrThrow(name)) as Uint8Array
    },
    opened(): AsyncIterable<Uint8Array> {
      throw new Error('the simulator cannot decrypt a passphrase-protected backup')
    },
    text: (name: string) => Promise.resolve(files()[name]),
    folders: () =>
      Promise.resolve([...new Set(Object.keys(files()).map(name => name.split('/')[0] ?? ''))].sort()),
    remove(folder: string) {
      for (const name of Object.keys(files()))
        if (name.startsWith(`${folder}/`)) Reflect.deleteProperty(files(), name)
      return Promise.resolve()
    },
  }
}

/** Simulates copying images between registries. Copies nothing, because simulated registries hold no user images. */
export function simulateImageCopy() {
  const none = { repositories: 0, images: 0, same: 0, copied: 0, compared: 0, bytes: 0 }
  return Promise.resolve({ ...none, failed: [], broken: [], others: [] })
}
