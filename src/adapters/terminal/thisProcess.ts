import { readFileSync, readlinkSync } from 'node:fs'

/** Identifies a process across machines, reboots and containers. */
export interface ProcessId {
  /** The kernel's boot id plus the PID namespace. A `pid` is unique only within these two. Empty if they cannot be read. */
  readonly table: string
  readonly pid: number
}

export function currentProcessId(): ProcessId {
  return { table: readProcessTableId(), pid: process.pid }
}

/** True only if the process ran on this machine and has exited. */
export function hasProcessExited({ table: processTableId, pid }: ProcessId): boolean {
  const ranOnThisMachine = processTableId !== '' && processTableId === readProcessTableId()
  if (!ranOnThisMachine) return false
  try {
    process.kill(pid, 0)
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH'
  }
}

export function workingFolder(): string {
  return process.cwd()
}

function readProcessTableId(): string {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    return `${boot} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return ''
  }
}
