import { createFinding, type Finding } from '../../findings/finding.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { VolumeDecision } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkStacks } from '../stacks/rules.ts'
import { findDumpingUser, isBackedUp, listVolumes, type Volume } from './declared.ts'

const KINDS = ['copy', 'dump', 'elsewhere', 'disposable'] as const
/** The keys that make sense only beside another. */
const COMPANIONS = { stop: 'copy', dump: 'load', load: 'dump', count: 'dump', service: 'dump' } as const

export function checkVolumeDecisions(topology: Topology): readonly Finding[] {
  const stacks = (topology.stacks ?? []).filter(({ volumes, files }) => volumes && files.length > 0)
  // The volumes of a Compose file that cannot be read are not known.
  if (stacks.length === 0 || checkStacks(topology).some(({ severity }) => severity === 'error')) return []
  return stacks.flatMap(stack => {
    const own = listVolumes(topology).filter(volume => volume.stack === stack)
    return Object.entries(stack.volumes ?? {}).flatMap(([key, decision]) => {
      const volume = own.find(one => one.key === key)
      // A misspelt name is harmless only if nothing is to be kept.
      if (!volume && decision.disposable) return []
      const keys = own.map(one => one.key)
      const [message, help] = volume
        ? (findContradiction(decision) ?? findObstacle(volume) ?? [])
        : [
            'is mounted by no service of the stack, or another stack decides on it',
            keys.length > 0 ? suggestName(key, keys, 'volumes') : 'delete the entry',
          ]
      const path = ['stacks', stack.name, 'volumes', key]
      return message === undefined ? [] : createFinding('RB1440', path, `volume ${key} ${message}`, help)
    })
  })
}

type Objection = readonly [message: string, help: string]

function findContradiction(decision: VolumeDecision): Objection | undefined {
  const kinds = KINDS.filter(kind => decision[kind] !== undefined)
  const [key, companion] =
    Object.entries(COMPANIONS).find(([one, other]) => one in decision && !(other in decision)) ?? []
  if (kinds.length !== 1)
    return [`has ${kinds.join(' and ') || 'no decision'}`, `write exactly one of ${KINDS.join(', ')}`]
  return key === undefined
    ? undefined
    : [`has '${key}' without '${companion}'`, `add '${companion}', or delete '${key}'`]
}

function findObstacle(volume: Volume): Objection | undefined {
  const { decision, whyNotLocal, users } = volume
  if (isBackedUp(decision) && whyNotLocal)
    return [`${whyNotLocal}, so it cannot be backed up`, "write 'elsewhere' or 'disposable'"]
  if (decision?.dump === undefined || findDumpingUser(volume)) return undefined
  return [
    'needs one replicated service in which to run its dump',
    `name it under 'service': ${users.map(({ key }) => key).join(', ')}`,
  ]
}
