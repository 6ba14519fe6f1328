/**
 * Collects the facts (named command outputs that expressions can read) that steps declare with `register`, or that an included
 * step file declares under `facts:`.
 */
import type { HostName } from '../plan/step.ts'
import { readRegisteredOutput } from '../plan/wrapped.ts'
import type { CustomStep, FactSpec as WrittenFact } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import type { FactSpec } from './steps.ts'

export interface FactContext {
  readonly playbookName: string
  /** The facts (named command outputs) declared so far: the playbook's `facts:` section, plus any that steps have added. */
  readonly facts: Map<string, WrittenFact & Pick<FactSpec, 'path' | 'prefix' | 'madeOf'>>
  readonly report: ReportFinding
}

interface Place {
  readonly hosts: readonly HostName[]
  readonly factPrefix: string
  readonly isLooped?: boolean
}

/**
 * Returns the prefix for the names under `facts:` in an included step file, so that including the file twice causes no name
 * clash. For example, `free` in a file included by the step 'Disk check' becomes `disk-check:free`.
 */
export function buildFactPrefix(outerPrefix: string, stepName: string): string {
  return `${outerPrefix}${stepName.toLowerCase().replaceAll(/[^\p{L}\p{N}]+/gu, '-')}:`
}

export function declareFactsOfFile(
  written: { readonly [name: string]: WrittenFact },
  usesPath: Path,
  { factPrefix: prefix, isLooped }: Place,
  findHost: (written: string, path: Path) => HostName | undefined,
  { facts, report }: FactContext,
): void {
  if (isLooped && Object.keys(written).length > 0)
    report(
      'RB0903',
      [...usesPath, 'uses'],
      "a file with 'facts' cannot be used in a loop",
      "write one 'uses' for each item",
    )
  for (const [name, { host: writtenHost, ...keys }] of Object.entries(written)) {
    const path = [...usesPath, 'facts', name]
    const host = writtenHost && findHost(writtenHost, [...path, 'host'])
    facts.set(prefix + name, { ...keys, ...(host && { host }), path, prefix })
  }
}

/**
 * Implements `register`, which lets later steps read a step's output, by adding the output to `facts`.
 * Returns the `register` settings with the name made unique across step files. Returns undefined for a group of steps.
 */
export function declareRegisteredFact(
  { register, manual, command, http, steps, outputs, name: after = '' }: CustomStep,
  stepPath: Path,
  { hosts: [host, ...otherHosts], factPrefix: prefix, isLooped }: Place,
  { facts, playbookName, report }: FactContext,
): CustomStep['register'] {
  if (register === undefined) return undefined
  const { name: writtenName, ...keys } = register
  const [name, path] = [prefix + writtenName, [...stepPath, 'register']]
  const reject = (message: string, help: string) => report('RB0903', path, message, help)
  const [commandKey] = Object.keys(keys)
  if (manual !== undefined && (keys.secret || keys.format === 'text'))
    reject(
      "a 'manual' step registers a map, so its result cannot be text or secret",
      `write register: ${writtenName}`,
    )
  else if (steps === undefined && manual === undefined && typeof (command ?? http) !== 'object')
    reject(
      "'register' is allowed only with 'command', 'http', 'manual', 'uses' or a group",
      "move it to a step whose 'command' is written as a map",
    )
  else if (steps !== undefined && outputs === undefined)
    reject(`'${after}' has no 'outputs' to register`, "add them, as in outputs: { id: '${{ facts.id }}' }")
  else if (steps !== undefined && commandKey !== undefined)
    reject(`'${commandKey}' is allowed only in the 'register' of a command`, `write register: ${writtenName}`)
  else if (facts.has(name)) reject(`a fact named '${writtenName}' already exists`, 'choose another name')
  const place = { after, path, ...(prefix && { prefix }) }
  if (steps !== undefined) {
    facts.set(name, { ...place, madeOf: 'outputs' })
    return undefined
  }
  const argv = readRegisteredOutput(`${name}@${playbookName}`)
  const isOnOneHost = host !== undefined && otherHosts.length === 0
  facts.set(name, {
    ...keys,
    ...(manual !== undefined && { format: 'json' }),
    argv,
    ...place,
    ...(isOnOneHost && { host }),
    ...(isLooped && { madeOf: 'items' }),
  })
  return { ...register, name }
}
