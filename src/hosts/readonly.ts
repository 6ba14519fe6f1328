import type { Connect, Session } from './session.ts'

/** A change was attempted on a read-only session. This always indicates a bug in runbook. */
export class ReadOnlyViolation extends Error {
  override readonly name = 'ReadOnly'
}

/** Makes sessions read-only: `exec` and `write` throw. Used by `runbook plan`, `runbook status` and dry runs. */
export function connectReadOnly(connect: Connect): Connect {
  return async host => {
    const session = await connect(host)
    const refuse = (action: string): never => {
      throw new ReadOnlyViolation(
        `${action} on ${host.name} in a read-only session; this is a bug in runbook`,
      )
    }
    const [lease, runStore] = [session.lease?.bind(session), session.runStore?.bind(session)]
    return {
      probe: (lines, options) => session.probe(lines, options),
      exec: line => Promise.resolve().then(() => refuse(`"${line.argv[0] ?? ''}"`)),
      write: path => Promise.resolve().then(() => refuse(`writing ${path}`)),
      ...(session.hold && { hold: session.hold.bind(session) }),
      ...(session.read && { read: session.read.bind(session) }),
      ...(session.audit && { audit: session.audit.bind(session) }),
      ...(lease && {
        lease: async action => (action.verb === 'look' ? lease(action) : refuse(`lease ${action.verb}`)),
      }),
      ...(runStore && {
        runStore: async action =>
          action.verb === 'get' || action.verb === 'list'
            ? runStore(action)
            : refuse(`writing ${action.path}`),
      }),
      ...(session.hostKey && { hostKey: session.hostKey.bind(session) }),
      close: () => session.close(),
    } satisfies Session
  }
}
