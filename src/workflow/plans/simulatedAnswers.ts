import { exit } from '../../os/exit.ts'
import { getProperty } from '../../os/text.ts'
import { visitNestedObjects } from '../../plan/collections.ts'
import type { FactRef, Step } from '../../plan/step.ts'
import { READ_OUTPUT_SCRIPT_NAME } from '../../plan/wrapped.ts'
import type { InstantSimulator } from '../../os/scriptCall.ts'

interface Members {
  [name: string]: Members | string
}

/**
 * Simulated HTTP steps always get `{}` as their response, but later steps may read fields from that response.
 * Returns a simulator that fills in a made-up string for each field that a later step reads.
 */
export function simulateAnswersOfRequests(steps: readonly Step[]): InstantSimulator {
  const answersByKey = new Map<string, Members>()
  if (steps.some(({ kind }) => kind === 'step.http'))
    visitNestedObjects(steps, object => {
      const { fact, pick } = object as { readonly fact?: FactRef; readonly pick?: string }
      const argv = getProperty(fact?.args, 'argv')
      if (pick === undefined || !Array.isArray(argv) || argv[3] !== READ_OUTPUT_SCRIPT_NAME) return
      const [_facts, _name, ...path] = pick.split('.')
      addMember(answersByKey.getOrInsert(argv[4] as string, {}), path)
    })
  return ({ argv: [, , , name, key = ''] }, host, { shared }) => {
    const isEmptyAnswer = name === READ_OUTPUT_SCRIPT_NAME && shared[`output ${host} ${key}`] === '{}'
    const answer = isEmptyAnswer ? answersByKey.get(key) : undefined
    return answer && exit(0, JSON.stringify(answer))
  }
}

function addMember(members: Members, [name, ...rest]: readonly string[]): void {
  if (name === undefined) return
  const member = Object.hasOwn(members, name) ? members[name] : undefined
  const inner = typeof member === 'object' ? member : {}
  members[name] = rest.length === 0 ? 'simulated' : inner
  addMember(inner, rest)
}

const UNKNOWN_OUTPUT = 'runbook-unknown-output'

/** A loop may get its items from a command that simulated hosts cannot run. This simulates such a loop as having no items. */
export function simulateUnknownLists(
  steps: readonly Step[],
  isKnown: (host: string, argv: readonly string[]) => boolean,
): InstantSimulator {
  const sources = new Set<string>()
  visitNestedObjects(
    steps.map(({ loop }) => loop?.list),
    object => {
      if ('argv' in object) sources.add(JSON.stringify(object.argv))
    },
  )
  return ({ argv, stdin }, host, { shared }) => {
    if (argv[0] === 'cat' && stdin?.includes(UNKNOWN_OUTPUT)) return exit(0, '[{"when":"[]","seen":{}}]')
    if (!sources.has(JSON.stringify(argv))) return undefined
    const output = shared[`output ${host} ${argv[4]}`]
    const isUnknown =
      argv[3] === READ_OUTPUT_SCRIPT_NAME ? output === undefined || output === '{}' : !isKnown(host, argv)
    return isUnknown ? exit(0, JSON.stringify(UNKNOWN_OUTPUT)) : undefined
  }
}
