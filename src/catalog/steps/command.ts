import { commandsOf, textOf } from '../../plan/effects.ts'
import type { Exit, Fact } from '../../plan/fact.ts'
import { forget, nothingOwed, once } from '../../plan/owed.ts'
import { plainPaths, runsForeign } from '../../plan/plainCommand.ts'
import type { Check, Command, Json, Op, Touches, Value } from '../../plan/step.ts'
import type { CommandLine, CommandSpec, LookSpec } from '../../playbook/steps.ts'
import { asUser, withExits } from '../../plan/wrapped.ts'
import { asItIs, isObject, member } from '../os/text.ts'
import type { Action, Deed, Site } from './action.ts'
import { Mistake } from './mistake.ts'
import { absolute, accountName, thereFact } from './paths.ts'
import { wantedFact } from './reboot.ts'
import { commandTells } from './tells.ts'
import { upgradesFact, versionsFact } from './upgrade.ts'

/** Longer output is cut: a goal's answer is to be read by people too. */
const OUTPUT_MAX = 2_000

/**
 * What a command of the playbook's says that only looks: `{exit}`, and `{exit, output}` where args name an `output` (without
 * white space at its ends). The command is taken to be read-only because the playbook says so by putting it there.
 */
export const commandFact: Fact = {
  name: 'step.command',
  subject: (_, host) => `what the goal's command says on ${host}`,
  about:
    "How the playbook's own read-only command ends, args {argv, env?, output?}: {exit}, and {exit, output} if an output is expected.",
  scope: 'cluster',
  probe(args) {
    const argv = member(args, 'argv')
    const env = member(args, 'env')
    if (!Array.isArray(argv)) throw new Error('a look needs the argument argv')
    return {
      argv: argv as readonly string[],
      ...(isObject(env) && { env: env as unknown as { readonly [name: string]: Value } }),
    }
  },
  parse(seen: Exit, args, masked = asItIs) {
    if (seen.code === undefined || seen.timedOut || seen.code === 124) return undefined
    const wanted = member(args, 'output')
    const said = seen.stdout.trim()
    // What is wanted stands in the playbook for all to read, also where it looks like a secret.
    const output = said === wanted ? said : masked(said).slice(0, OUTPUT_MAX)
    return { exit: seen.code, ...(wanted !== undefined && { output }) }
  },
  shellCheck: commandTells,
}

/** A command of the person's own. Without goal, creates and unless nobody can tell whether it is needed. @throws Mistake, Undecided */
function commandDeed(spec: CommandSpec, site: Site, at: Mistake['path']): Deed {
  const { host, read, due } = site
  const env = Object.fromEntries(
    Object.entries(spec.env ?? {}).map(([name, words]) => [name, read.value(words, [...at, 'env', name])]),
  )
  const bad = Object.keys(env).find(name => !/^[A-Za-z_][A-Za-z0-9_]*$/.test(name) || name.startsWith('rb_'))
  if (bad !== undefined) {
    const help = "letters, digits and _, and not beginning with 'rb_'"
    throw new Mistake('RB0907', [...at, 'env', bad], `'${bad}' cannot be a variable of the environment`, help)
  }
  const user =
    spec.user === undefined ? undefined : accountName(read.text(spec.user, [...at, 'user']), [...at, 'user'])
  const goal: Check[] = []
  if (spec.goal !== undefined) goal.push(lookIs(spec.goal, env, site, [...at, 'goal'], user))
  if (spec.unless !== undefined) goal.push(lookIs(spec.unless, env, site, [...at, 'unless'], user))
  if (spec.creates !== undefined) {
    const here = [...at, 'creates']
    goal.push({
      fact: thereFact.name,
      host,
      args: { path: absolute(read.text(spec.creates, here), here) },
      is: true,
    })
  }
  const stdin = spec.stdin === undefined ? undefined : read.value(spec.stdin, [...at, 'stdin'])
  const { argv, ...line } = commandOf(spec, env, site, at, user)
  const exec: Command = {
    argv: spec.exits === undefined ? argv : withExits(argv, spec.exits),
    ...line,
    ...(stdin !== undefined && { stdin }),
  }
  const { timeoutSeconds } = spec
  const undo = spec.undo && commandOf(spec.undo, env, site, [...at, 'undo'], user)
  const takes = { p50Seconds: Math.min(5, timeoutSeconds), p90Seconds: Math.min(60, timeoutSeconds) }
  if (due !== undefined) {
    const settled = due.on.map(one => nothingOwed(one, due.step))
    const doing = (command: Command): readonly Op[] => [
      { exec: once(command, due.step), timeoutSeconds },
      ...due.on.filter(one => one !== host).map(one => forget(one, due.step)),
    ]
    return {
      goal: [...goal, ...settled],
      run: doing(exec),
      withinSeconds: 10,
      takes,
      undo: { goal: settled, run: doing(undo ?? exec), withinSeconds: 10 },
    }
  }
  return {
    goal,
    run: [{ exec, timeoutSeconds }],
    withinSeconds: 10,
    takes,
    ...(goal.length === 0 && { opaque: true, inDoubt: 'ask' }),
    ...(undo && { undo: { goal: [], run: [{ exec: undo, timeoutSeconds }], withinSeconds: 0 } }),
  }
}

const UPGRADE_COMMAND = /\b(?:upgrade|autoremove)\b|\b(?:yum|dnf)\b.*\bupdate\b/

/** Returns undefined for a script or a program of the site's own: its text says nothing about what it changes. */
function touchedByCommand(deed: Deed): Touches | undefined {
  const complex = commandsOf(deed).filter(({ argv }) => plainPaths(argv) === undefined)
  if (complex.length === 0) return { commands: true }
  if (complex.some(({ argv }) => runsForeign(argv))) return undefined
  const upgrades = complex.some(one => UPGRADE_COMMAND.test(textOf(one)))
  return {
    commands: true,
    programs: { spare: [] },
    facts: [wantedFact.name, ...(upgrades ? ['os.package', upgradesFact.name, versionsFact.name] : [])],
  }
}

/** A look that must end well, with the output it names if it names one. */
export function lookIs(
  look: LookSpec,
  env: { readonly [name: string]: Value },
  site: Site,
  at: Mistake['path'],
  user?: string,
): Check {
  const output = look.output === undefined ? undefined : site.read.text(look.output, [...at, 'output']).trim()
  const { argv } = commandOf(look, {}, site, at, user)
  return {
    fact: commandFact.name,
    host: site.host,
    args: {
      argv: argv as readonly string[],
      ...(Object.keys(env).length > 0 && { env: env as unknown as Json }),
      ...(output !== undefined && { output }),
    },
    is: { exit: 0, ...(output !== undefined && { output }) },
  }
}

/** @param user who is to run it, unless it is the one who is logged in. @throws Mistake */
export function commandOf(
  line: CommandLine,
  env: { readonly [name: string]: Value },
  { read }: Pick<Site, 'read'>,
  at: Mistake['path'],
  user?: string,
): Command {
  if ((line.argv === undefined) === (line.shell === undefined))
    throw new Mistake(
      'RB0903',
      at,
      "a command is either 'argv' or 'shell'",
      'argv: one word an item, nothing is interpreted; shell: a text for sh',
    )
  const argv =
    line.argv === undefined
      ? ['sh', '-c', read.text(line.shell ?? '', [...at, 'shell'])]
      : read.values(line.argv, [...at, 'argv'])
  if (argv.length === 0 || argv[0] === '')
    throw new Mistake('RB0903', [...at, 'argv'], 'a command needs at least one word')
  return {
    argv: user === undefined ? argv : asUser(argv, user),
    ...(Object.keys(env).length > 0 && { env }),
  }
}

export const command: Action<CommandSpec> = {
  title: 'Run a command',
  does: 'Runs a list of arguments or a shell line. `goal:` (a command and its expected output) or `creates:` (a path) tells whether it is needed; with neither it is opaque and runs every time, unless `onChange` names the steps after which it is due.',
  care: 'The effect is up to you: `risk:` says whether it interrupts or is irreversible, `undo:` how to undo it. Without either, a command that visibly deletes data (`rm /srv/data`, `userdel`, `mkfs`) is irreversible.',
  facts: [commandFact],
  deed: commandDeed,
  touches: touchedByCommand,
}
