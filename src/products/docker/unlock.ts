import { embedScript } from '../../embed/script.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Command, HostName, Op, Value } from '../../plan/step.ts'
import { isNotSwarmManager } from '../dockerMessages.ts'

const NO_UNLOCK_KEY = 'no unlock key is set'

export const unlockKeyFact: Fact<{ readonly key: string }> = {
  name: 'docker.unlockkey',
  about: "The swarm's unlock key, read on a running manager: {key}. The key is '' if autolock is off.",
  secret: true,
  scope: 'cluster',
  picks: { key: 'cat' },
  emptyIfSays: NO_UNLOCK_KEY,
  probe: () => ({ argv: ['docker', 'swarm', 'unlock-key', '--quiet'] }),
  parse(exit) {
    if (isNotSwarmManager(exit)) return null
    if (exit.code === 1 && exit.stderr.includes(NO_UNLOCK_KEY)) return { key: '' }
    const key = exit.stdout.trim()
    return exit.code === 0 && /^SWMKEY-1-[A-Za-z0-9+/]{43}$/.test(key) ? { key } : undefined
  },
}

export const UNLOCK_FUNCTION = embedScript('products/docker/unlock.sh')

/** Runs the given command, then unlocks the swarm with the key from stdin (an empty line if there is no key). */
export const RUN_THEN_UNLOCK_SCRIPT = `IFS= read -r key
${UNLOCK_FUNCTION}
"$@" </dev/null
code=$?
unlock || exit
exit "$code"`

/** Turns the swarm's autolock on or off ($1 is true or false). Discards Docker's output, which contains the unlock key. */
export const SET_AUTOLOCK_SCRIPT = `exec docker swarm update --autolock="$1" >/dev/null`

/** Returns a placeholder for the swarm's unlock key. The key is read from `manager` when the step runs, and never stored. */
export function buildUnlockKeyRef(manager: HostName): Value {
  return { join: [{ fact: { fact: unlockKeyFact.name, host: manager }, pick: 'key' }, '\n'] }
}

export function withSwarmUnlock(command: Command, unlockKey: Value): Command {
  const argv = ['sh', '-c', RUN_THEN_UNLOCK_SCRIPT, 'runbook-docker-unlocked', ...command.argv]
  return { ...command, argv, stdin: unlockKey }
}

/**
 * Wraps each command so that the swarm is unlocked after the command has run.
 * The unlock key is passed on stdin, so commands that already use stdin are left unchanged.
 */
export function unlockAfterEachCommand(ops: readonly Op[], unlockKey: Value): readonly Op[] {
  return ops.map(op => {
    if (!('exec' in op)) return op
    const isStdinFreeForUnlockKey = op.exec.stdin === undefined
    if (!isStdinFreeForUnlockKey) return op
    return { ...op, exec: withSwarmUnlock(op.exec, unlockKey), timeoutSeconds: op.timeoutSeconds + 120 }
  })
}
