/** By default sshd starts to drop connections at random above ten concurrent logins (MaxStartups). */
const MAX_HANDSHAKES_PER_SERVER = 8
const MAX_HANDSHAKES_TOTAL = 32

/** Runs a task as soon as the SSH server `name` is below its limit of concurrent handshakes. */
export type HandshakeLimiter = <T>(name: string, task: () => Promise<T>) => Promise<T>

export function createHandshakeLimiter(): HandshakeLimiter {
  const running = new Map<string, number>()
  const waiting: { readonly name: string; readonly start: () => void }[] = []
  let total = 0
  const hasCapacity = (name: string): boolean =>
    total < MAX_HANDSHAKES_TOTAL && (running.get(name) ?? 0) < MAX_HANDSHAKES_PER_SERVER
  return async (name, task) => {
    if (!hasCapacity(name)) await new Promise<void>(start => waiting.push({ name, start }))
    total += 1
    running.set(name, (running.get(name) ?? 0) + 1)
    try {
      return await task()
    } finally {
      total -= 1
      running.set(name, (running.get(name) ?? 1) - 1)
      const next = waiting.findIndex(entry => hasCapacity(entry.name))
      if (next !== -1) waiting.splice(next, 1)[0]?.start()
    }
  }
}
