/** The sections of a playbook that declare the cluster, in their written form, which every later version can read. */
import type { Json } from '../plan/step.ts'
import type { Playbook } from './generated/schema.gen.ts'

/** `storage` is left out: after its loss, the repair needs the new place. */
const SECTION_NAMES = ['docker', 'ucp', 'swarm', 'dtr', 'registry', 'loadBalancer'] as const
/** Keys that let runbook in. They always come from the playbook at hand. */
const LOGIN_KEYS: readonly string[] = ['adminUsername', 'adminPassword', 'unlockKey']
/** Keys that say which hosts are members. */
const MEMBER_KEYS: readonly string[] = ['managers', 'workers', 'keepNodes', 'nodes', 'replicas', 'hosts']

type Section = { readonly [key: string]: Json }
export type ClusterSections = { readonly [name in (typeof SECTION_NAMES)[number]]?: Section }

function filterKeys(section: object = {}, isKept: (key: string) => boolean): Section {
  return Object.fromEntries(Object.entries(section).filter(([key]) => isKept(key)))
}

export function pickClusterSections(playbook: Playbook): ClusterSections {
  const names = SECTION_NAMES.filter(name => playbook[name] !== undefined)
  return Object.fromEntries(
    names.map(name => [name, filterKeys(playbook[name], key => !LOGIN_KEYS.includes(key))]),
  )
}

/** True for a key such as 'ucp.managers'. */
export function isMemberKey(path: string): boolean {
  return SECTION_NAMES.some(name => MEMBER_KEYS.some(key => path === `${name}.${key}`))
}

/** Returns the sections with the members of other ones. */
export function withMembersOf(other: ClusterSections, sections: ClusterSections): ClusterSections {
  const names = SECTION_NAMES.filter(name => sections[name] && other[name])
  const merge = (name: keyof ClusterSections): Section => ({
    ...filterKeys(sections[name], key => !MEMBER_KEYS.includes(key)),
    ...filterKeys(other[name], key => MEMBER_KEYS.includes(key)),
  })
  return { ...sections, ...Object.fromEntries(names.map(name => [name, merge(name)])) }
}

/** Returns the text of a playbook with other cluster sections. Its hosts are written out. */
export function writeWithClusterSections(playbook: Playbook, sections: ClusterSections): string {
  const replaced = SECTION_NAMES.map(name => {
    const logins = filterKeys(playbook[name], key => LOGIN_KEYS.includes(key))
    return [name, sections[name] && { ...sections[name], ...logins }]
  })
  return JSON.stringify({ ...playbook, ...Object.fromEntries(replaced), hostsFrom: undefined })
}
