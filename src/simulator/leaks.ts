import { cacheByText } from '../plan/cached.ts'
import type { Event } from '../run/event.ts'
import type { Redact } from '../run/redact.ts'

/** Wraps the secret masker to record every registered secret, so that the output can be searched for leaks. */
export function wrapRedactorToCollectSecrets(redact: Redact): {
  readonly redact: Redact
  readonly secrets: ReadonlySet<string>
} {
  const secrets = new Set<string>()
  const add = (secret: string): void => {
    secrets.add(secret)
    redact.add(secret)
  }
  return { redact: { ...redact, add }, secrets }
}

/** Minimum length of a secret in the leak search. Shorter secrets would match unrelated text by chance. */
const MIN_SECRET_LENGTH = 6

interface SecretEncoding {
  readonly plain: string
  readonly inJson: string
}

/** Caches the encodings of each secret, because thousands of simulated runs search for the same secrets. */
const encodingsOfSecret = cacheByText((secret): readonly SecretEncoding[] =>
  secret
    .split('\n')
    .map(part => part.trim())
    .filter(part => part.length >= MIN_SECRET_LENGTH && !part.startsWith('-----'))
    .flatMap(part => [
      part,
      encodeURIComponent(part),
      Buffer.from(part).toString('base64').replace(/=+$/, ''),
    ])
    .map(plain => ({ plain, inJson: JSON.stringify(plain).slice(1, -1) })),
)

/** Lists the events and command lines that contain a secret in plain, URL-encoded or base64 form. */
export function findSecretLeaks(
  secrets: Iterable<string>,
  events: readonly Event[],
  argv: readonly string[],
): readonly string[] {
  const distinct = new Map([...secrets].flatMap(encodingsOfSecret).map(form => [form.plain, form]))
  if (distinct.size === 0) return []
  const [eventsJson, commandLines] = [JSON.stringify(events), argv.join('\n')]
  return [...distinct.values()].flatMap(({ plain, inJson }) => [
    ...(eventsJson.includes(inJson)
      ? events
          .filter(event => JSON.stringify(event).includes(inJson))
          .map(event => `${event.kind} ${'step' in event ? event.step : ''}`)
      : []),
    ...(commandLines.includes(plain)
      ? argv.filter(line => line.includes(plain)).map(line => `argv of ${line.split(' ')[0] ?? ''}`)
      : []),
  ])
}
