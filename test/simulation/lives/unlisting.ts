// The events by which a member leaves the playbook without a successor. A spare host may take its part.
import { hostDamage } from './damage.ts'
import { forgetUploadsLostTo } from './judge/copies.ts'
import { fileOf, type Playbook, savePlaybook, type Site, withKey } from './site.ts'
import type { Terminal } from './terminal.ts'

/** Takes a host out of each list, or puts the spare host there. A step that ran only on that host goes with it. */
function withoutMember(playbook: Playbook, host: string, spare: string): Playbook {
  const isAboutHost = (item: unknown): boolean => {
    const { host: one, hosts } = item as { host?: string; hosts?: unknown }
    return item === host || one === host || String(hosts) === host
  }
  const edit = (_: string, value: unknown): unknown => {
    if (spare !== '') return value === host ? spare : value
    return Array.isArray(value) ? value.filter(item => !isAboutHost(item)) : value
  }
  return JSON.parse(JSON.stringify(playbook, edit)) as Playbook
}

/** Takes a member that still runs out of its group. As the manual says, it stays under `hosts`, unless that makes it a service's member. */
export function unlist(site: Site, host: string, spare: string): void {
  const playbook = withoutMember(site.playbook, host, spare)
  savePlaybook(site, playbook.services ? withKey(playbook, `hosts.${host}`, null) : playbook)
}

/** Destroys a node, retires it in the words of `status`, and types the `repair` that those end with. Only then does the spare host come. */
export async function retire(terminal: Terminal, host: string, spare = ''): Promise<void> {
  const { site, witness } = terminal
  const withRetired = (playbook: Playbook, inItsPlace: string): Playbook => {
    const absent = [...(playbook.absent?.nodes ?? []), host]
    const without = withKey(withoutMember(playbook, host, inItsPlace), `hosts.${host}`, null)
    return withKey(without, 'absent.nodes', absent)
  }
  forgetUploadsLostTo(site, () => hostDamage['replace-disk']?.(site, host, ''))
  witness.noteEvent([host])
  const { playbook, acceptedPlaybook } = site
  savePlaybook(site, withRetired(playbook, ''))
  await terminal.type(`runbook repair ${fileOf(site)}`)
  site.acceptedPlaybook = withRetired(acceptedPlaybook, spare)
  savePlaybook(site, withRetired(playbook, spare))
}
