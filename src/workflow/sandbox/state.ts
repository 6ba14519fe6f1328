import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { writeAtomically } from '../../adapters/terminal/writeAtomically.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { SANDBOX_STATE } from '../../adapters/terminal/sandbox.ts'
import type { Host, Step } from '../../plan/step.ts'
import type { SimulatedHost, Simulation } from '../../simulator/simulation.ts'

/** A simulated machine. Like a real one it is known by its address, so it stays the same when a playbook renames it. */
export interface Machine {
  /** Its key in the simulation. */
  readonly id: string
  /** The machine's name in the most recently used playbook that lists it. `site` comes from the same playbook. */
  readonly name: string
  readonly site: string | undefined
  /** Path in the sandbox of the most recently used playbook that lists this machine. */
  readonly playbook?: string | undefined
  /** True if the machine is a spare host, onto which a copy of another cluster is restored. */
  readonly isOfCopy?: true
  /** The machine's state when freshly installed. It is used to simulate a wiped disk. */
  readonly fresh: SimulatedHost
}

interface StateFiles {
  /** Read by every command. */
  readonly settings: {
    readonly playbook: string
    readonly inventory?: string | undefined
    readonly isUp: boolean
  }
  /** How far the sandbox's clock is ahead of the real clock, because it has skipped idle time. */
  readonly clock: { readonly aheadMs: number }
  readonly hosts: {
    readonly simulation: Simulation
    readonly machines: { [key: string]: Machine }
    /**
     * Addresses that `runbook sandbox break address` has redirected. Maps an address key to the machine that now answers there.
     */
    moved?: { [key: string]: string }
    /** The steps with user-written commands, by id. A command that cannot be simulated is assumed to succeed. */
    readonly commands: { [id: string]: Step }
    /** The client's login. `secret` is a reference to the password, such as 'env:NAME'. */
    login?: { readonly username: string; readonly secret: string }
    /** True if the client reaches the registry through the playbook's load balancers. */
    isBalanced?: boolean
  }
}

export type SandboxHosts = StateFiles['hosts']

export function getMachineKey({ address, port, jump }: Host, moved?: SandboxHosts['moved']): string {
  const key = `${address} ${port} ${jump ?? ''}`
  return moved?.[key] ?? key
}

export function readState<Name extends keyof StateFiles>(
  folder: string,
  name: Name,
): StateFiles[Name] | undefined {
  const path = join(folder, SANDBOX_STATE, `${name}.json`)
  if (!existsSync(path)) return undefined
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as StateFiles[Name]
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new CommandError(
      'usage',
      `${path} is damaged`,
      `delete ${SANDBOX_STATE}, then: runbook sandbox up PLAYBOOK`,
    )
  }
}

/** Replaces a file as a whole, so that a killed process or a loss of power leaves the old or the new state. */
export function writeState<Name extends keyof StateFiles>(
  folder: string,
  name: Name,
  state: StateFiles[Name],
): void {
  const path = join(folder, SANDBOX_STATE, `${name}.json`)
  writeAtomically(path, JSON.stringify(state))
}

export function createStateFolder(folder: string): void {
  mkdirSync(join(folder, SANDBOX_STATE), { recursive: true, mode: 0o700 })
  writeFileSync(join(folder, SANDBOX_STATE, '.gitignore'), '*\n')
}
