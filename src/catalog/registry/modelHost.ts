import type { Exit } from '../../plan/fact.ts'
import type { Estate } from '../../twin/estate.ts'
import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { editStepState, readStepState } from '../../steps/kinds/simulatedState.ts'
import { setStore, getStore } from '../storage/state.ts'
import { registryPaths, UNIT } from './paths.ts'
import { isStoreFull, resolveFolderStore } from './state.ts'

/** Simulates the scripts that prepare a registry host: its user account, storage folder, NFS mount and marker files. */
export function simulateHostScript(
  verb: string,
  [arg = '']: readonly string[],
  host: string,
  estate: Estate,
): Exit | undefined {
  const files = estate.hosts[host]?.files ?? {}
  switch (verb) {
    case 'account':
      if (!hasAccount(estate, host, arg)) {
        const name = `registry-${arg}`
        editStepState(estate, host).users[name] = {
          uid: Number(arg),
          group: name,
          groups: [],
          shell: '/usr/sbin/nologin',
          home: '/nonexistent',
        }
      }
      return exit(0)
    case 'user': {
      const [name, user] = findUser(estate, host, arg) ?? []
      return user ? exit(0, `${name}:x:${arg}:${arg}::${user.home}:${user.shell}\n`) : exit(2)
    }
    case 'folder':
      return exit(0)
    case 'can-store':
      return isStoreFull(estate, resolveFolderStore(estate, host, arg))
        ? exit(1, '', "dd: error writing '.runbook-write-test': No space left on device\n")
        : exit(0)
    case 'begin':
      files[registryPaths.unfinished] = { content: '', mode: '0644' }
      return exit(0)
    case 'finish':
      Reflect.deleteProperty(files, registryPaths.unfinished)
      return exit(0)
    case 'unmount': {
      const unit = getOsState(estate, host).services[UNIT]
      if (unit) unit.active = false
      Reflect.deleteProperty(editStepState(estate, host).mounts, registryPaths.shared)
      return exit(0)
    }
    case 'belongs':
      const stdout = files[registryPaths.unit]?.content.startsWith(`# Written by runbook for ${arg}. `)
        ? 'yes\n'
        : 'no\n'
      return exit(0, stdout)
    case 'unmark': {
      const slash = arg.lastIndexOf('/')
      const name = resolveFolderStore(estate, host, arg.slice(0, slash))
      const { [arg.slice(slash + 1)]: _marker, ...others } = getStore(estate, name).files
      setStore(estate, name, { ...getStore(estate, name), files: others })
      return exit(0)
    }
    default:
      return undefined
  }
}

export function hasAccount(estate: Estate, host: string, uid: string): boolean {
  return uid === '0' || findUser(estate, host, uid) !== undefined
}

function findUser(estate: Estate, host: string, uid: string) {
  return Object.entries(readStepState(estate, host).users).find(([, user]) => user.uid === Number(uid))
}
