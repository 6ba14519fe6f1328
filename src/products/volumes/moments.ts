// Checks whether a backup saved a stack's files and its databases at the same point in time.
import type { Topology } from '../../playbook/topology.ts'
import type { DataPart } from '../backupSets/backupSet.ts'
import { listVolumes, nameVolumeData } from './declared.ts'

const isDatabase = ({ how, database }: DataPart): boolean => how === 'dump' || database !== undefined

const listNames = (parts: readonly DataPart[]): string => parts.map(({ name }) => name).join(', ')

/**
 * Lists the stacks whose files and database were saved at different times, so that they may not match.
 * They count as saved at the same time only if the services were stopped for both.
 */
export function listStacksFromDifferentMoments(topology: Topology, parts: readonly DataPart[]) {
  return (topology.stacks ?? []).flatMap(({ name: stack }) => {
    const volumes = listVolumes(topology).filter(volume => volume.stack.name === stack)
    const own = parts.filter(({ name }) => volumes.some(volume => nameVolumeData(volume) === name))
    const databases = own.filter(isDatabase)
    const isDumpedInStop = databases.every(({ stopped }) => stopped)
    const files = own.filter(part => !isDatabase(part) && !(isDumpedInStop && part.stopped))
    if (databases.length === 0 || files.length === 0) return []
    const message = `the files (${listNames(files)}) and the database (${listNames(databases)}) of stack ${stack} were saved at different times, and may be inconsistent`
    return { stack, message }
  })
}
