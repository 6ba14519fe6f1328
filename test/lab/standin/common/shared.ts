/** For so long a good answer is still good. */
const holdMs = 2000

/**
 * One look for all who ask meanwhile. Every balancer asks each member for its health once a second for each port, and a look at all that the
 * answer depends on costs more than anything else that an idle cluster does. What is not good is looked at anew each time.
 */
export function shared<T>(observe: () => Promise<T>, isGood: (answer: T) => boolean): () => Promise<T> {
  let last: Promise<T> | undefined
  const forget = (): void => {
    last = undefined
  }
  return () => {
    if (last !== undefined) return last
    const asked = observe()
    last = asked
    asked.then(answer => {
      if (isGood(answer)) setTimeout(forget, holdMs)
      else forget()
    }, forget)
    return asked
  }
}
