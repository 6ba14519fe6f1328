/**
 * Simulates the data folder of a custom service (from `services:` in the playbook). The folder counts as filled from the
 * service's first start until a drill's fault or a restore empties it.
 */
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { DATA_SCRIPT_PREFIX, getClosedPortsPath, RESTORES_DIR } from '../products/customServices/data.ts'
import type { Simulator } from '../simulator/simulation.ts'
import {
  WIPED_FOLDERS_KEY,
  getKeysSetAside,
  getServiceKeys,
  wipeOrRestoreServiceData,
} from './state/customServices.ts'
import { getClusterIdKey } from './state/serviceCluster.ts'
import { packTextTar, unpackTextTar } from './state/textTar.ts'

const unpackKeys = (tar: string): string[] => JSON.parse(unpackTextTar(tar)?.['keys'] ?? '[]') as string[]

export const serviceDataSimulator: Simulator = (line, host, simulation) => {
  const { name: script = '', args = [] } = parseScriptCall(line) ?? {}
  const { files, state } = simulation.hosts[host] ?? {}
  if (!script.startsWith(DATA_SCRIPT_PREFIX) || !files || !state) return undefined
  const [name = '', folder = '', units = '', id = '', file = '', command, live] = args
  const progressPath = `${RESTORES_DIR}/${name}`
  const closedPath = getClosedPortsPath(name)
  const keys = getServiceKeys(simulation, name)
  // The simulated database has one row per key that test clients wrote, plus one row that the service creates itself.
  const rows = keys.length + 1
  const recordRestoreProgress = (progress: string) => {
    files[progressPath] = { content: `${id} ${progress}\n`, mode: '0644' }
    return exit(0)
  }
  const setAside = (): void => {
    wipeOrRestoreServiceData(simulation, host, folder, units, false)
    for (const key of [getClusterIdKey(units), `founder of ${name}`]) Reflect.deleteProperty(state, key)
    const kept = getKeysSetAside(simulation, name)
    kept.push(...keys.filter(key => !kept.includes(key)))
  }
  switch (script.slice(DATA_SCRIPT_PREFIX.length)) {
    case 'look': {
      const unit = getOsState(simulation, host).services[units.split(' ')[0] ?? '']
      const isEmptied =
        (state[WIPED_FOLDERS_KEY] as { [folder: string]: boolean } | undefined)?.[folder] === true
      const isFilled = folder === '' || (unit !== undefined && (unit.active || !isEmptied))
      const closed = files[closedPath] ? 'closed\n' : ''
      return exit(0, `${isFilled ? 'filled' : 'empty'}\n${files[progressPath]?.content ?? ''}${closed}`)
    }
    case 'copy':
      return exit(0, packTextTar({ keys: JSON.stringify(keys) }), 'count 1\n')
    case 'dump':
      return exit(0, packTextTar({ keys: JSON.stringify(keys) }), command ? `count ${rows}\n` : '')
    case 'clear':
      if (folder !== '') setAside()
      return recordRestoreProgress('cleared')
    case 'empty':
      setAside()
      return exit(0)
    case 'load':
      if (folder !== '' && !live) setAside()
      if (!live) Reflect.deleteProperty(simulation.shared, `members of ${name}`)
      if (!files[file]) return exit(1, '', `${file} is gone\n`)
      keys.splice(0, Infinity, ...unpackKeys(files[file].content))
      Reflect.deleteProperty(files, file)
      return recordRestoreProgress('loaded')
    case 'try':
      return exit(0, `passed 1 service ${name}: ${rows} rows\n`)
    case 'discard':
      Reflect.deleteProperty(files, `${id}/tmp/dump`)
      return exit(0)
    case 'start':
      wipeOrRestoreServiceData(simulation, host, folder, units, true)
      return exit(0)
    case 'close':
      files[closedPath] = { content: '', mode: '0644' }
      return exit(0)
    case 'open':
      Reflect.deleteProperty(files, closedPath)
      return exit(0)
    case 'finish':
      Reflect.deleteProperty(files, closedPath)
      return recordRestoreProgress('done')
    default:
      return exit(0)
  }
}
