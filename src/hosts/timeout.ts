export async function resultWithinTimeout<T>(promise: Promise<T>, timeoutMs: number): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<undefined>(
    resolve => (timer = setTimeout(resolve, Math.max(0, timeoutMs), undefined)),
  )
  try {
    return await Promise.race([promise, timeout])
  } finally {
    clearTimeout(timer)
  }
}

/** Calls `onTimeout` after `timeoutMs`. Each call of `renew` restarts the timer. Uses real time, even in a simulation. */
export function startRenewableTimer(timeoutMs: number, onTimeout: () => void) {
  let timer: NodeJS.Timeout | undefined = setTimeout(onTimeout, timeoutMs)
  return {
    renew: (): void => {
      clearTimeout(timer)
      timer &&= setTimeout(onTimeout, timeoutMs)
    },
    cancel: (): void => {
      clearTimeout(timer)
      timer = undefined
    },
  }
}
