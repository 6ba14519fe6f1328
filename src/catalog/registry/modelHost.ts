import type { Exit } from '../../plan/fact.ts'
import type { Estate } from '../../twin/estate.ts'
import { osOf } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { pretend, pretended } from '../steps/pretend.ts'
import { keepStore, storeOf } from '../storage/state.ts'
import { paths, UNIT } from './paths.ts'
import { isFull, storeAt } from './state.ts'

/** Simulates the scripts that prepare a member's host: account, folder, mount and markers. */
export function hostModel(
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
        pretend(estate, host).users[name] = {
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
      return isFull(estate, storeAt(estate, host, arg))
        ? exit(1, '', "dd: error writing '.runbook-write-test': No space left on device\n")
        : exit(0)
    case 'begin':
      files[paths.unfinished] = { content: '', mode: '0644' }
      return exit(0)
    case 'finish':
      Reflect.deleteProperty(files, paths.unfinished)
      return exit(0)
    case 'unmount': {
      const unit = osOf(estate, host).services[UNIT]
      if (unit) unit.active = false
      Reflect.deleteProperty(pretend(estate, host).mounts, paths.shared)
      return exit(0)
    }
    case 'belongs':
      return exit(
        0,
        files[paths.unit]?.content.startsWith(`# Written by runbook for ${arg}. `) ? 'yes\n' : 'no\n',
      )
    case 'unmark': {
      const slash = arg.lastIndexOf('/')
      const name = storeAt(estate, host, arg.slice(0, slash))
      const { [arg.slice(slash + 1)]: _marker, ...others } = storeOf(estate, name).files
      keepStore(estate, name, { ...storeOf(estate, name), files: others })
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
  return Object.entries(pretended(estate, host).users).find(([, user]) => user.uid === Number(uid))
}
