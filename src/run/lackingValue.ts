import { visitNestedObjects } from '../plan/collections.ts'
import { getMember } from '../plan/effects.ts'
import { factKey } from '../plan/fact.ts'
import type { FactRef, Step, Value } from '../plan/step.ts'
import { getRegisteredName, NOT_REGISTERED, readsRegisteredOutput } from '../plan/wrapped.ts'
import type { StepContext } from './stepContext.ts'

const getArgv = ({ args }: FactRef): readonly Value[] => {
  const argv = getMember(args, 'argv')
  return Array.isArray(argv) ? (argv as readonly Value[]) : []
}

/**
 * A step can read output that an earlier step saved with `register`. If this step reads an output that was never saved on the
 * host, returns that output's name.
 */
export async function findUnregisteredValue(
  { goal, run, onlyFor }: Step,
  { cache, runtime, unlessBroken }: StepContext,
): Promise<string | undefined> {
  const queries: FactRef[] = []
  visitNestedObjects([goal, run, onlyFor], object => {
    const isQuery = 'fact' in object && 'host' in object
    if (isQuery && readsRegisteredOutput(getArgv(object as FactRef))) queries.push(object as FactRef)
  })
  if (queries.length === 0) return undefined
  const { completed, failureReasons } = await unlessBroken(cache.ask(queries))
  const lacking = queries.find(query => {
    const reason = failureReasons.get(factKey(query))
    if (reason === undefined || !completed.has(factKey(query))) return false
    // A query that returns a secret has its error message hidden. So assume that it failed because the output was never saved.
    return reason.includes(NOT_REGISTERED) || runtime.facts.get(query.fact)?.secret === true
  })
  return lacking && getRegisteredName(getArgv(lacking))
}
