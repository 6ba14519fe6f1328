/** Asks a clustered service which members it has, by running the user's `members.list` command. */
import { getProperty, requireStringArg } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { CustomService, ServiceMember } from './declared.ts'
import { getUserCommandArgs, wrapUserCommandInProbeScript, parseCommandResult } from './facts.ts'

const NAME_OR_ADDRESS = /^[\w:][\w.:-]*$/

type Roster = { readonly words: readonly string[]; readonly listedAs: string; readonly isListed: boolean }

export const rosterFact: Fact<Roster> = {
  name: 'service.roster',
  about:
    "The members that a declared service lists, args {service, units, command, env, sought}: {words, isListed, listedAs}. listedAs is the word of `sought` that the list has, or '-'.",
  scope: 'cluster',
  subject: (args, host) => `the members of ${requireStringArg(args, 'service')}, as ${host} lists them`,
  probe: wrapUserCommandInProbeScript,
  parse(exit, args, maskSecrets) {
    if (parseCommandResult(exit, maskSecrets)?.passes !== true) return undefined
    const printed = exit.stdout.trim().split('\n').slice(0, -1).join(' ')
    const words = [...new Set(printed.split(/\s+/).filter(Boolean))].sort()
    if (words.length === 0 || !words.every(word => NAME_OR_ADDRESS.test(word))) return undefined
    const sought = (getProperty(args, 'sought') ?? []) as readonly string[]
    const listedAs = words.find(word => sought.includes(word))
    return { words, listedAs: listedAs ?? '-', isListed: listedAs !== undefined }
  },
}

/**
 * Builds the query that reads the service's member list on the host `peer`.
 * @param sought the names under which one particular member may be listed, such as its host name and its address
 */
export function rosterQuery(service: CustomService, peer: ServiceMember, sought: readonly string[] = []) {
  const args = getUserCommandArgs(service, peer, 'members.list')
  return factQuery(rosterFact, peer.host, { ...args, command: `exec 2>/dev/null; ${args.command}`, sought })
}

export function buildListedCheck(
  service: CustomService,
  peer: ServiceMember,
  sought: readonly string[],
  isListed = true,
): Check {
  return { ...rosterQuery(service, peer, sought), is: { isListed } }
}

export const listNameAndAddress = ({ host, address }: ServiceMember): readonly string[] => [host, address]
