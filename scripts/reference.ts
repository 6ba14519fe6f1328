import { readFileSync } from 'node:fs'
import { exitMeanings, exits } from '../src/adapters/terminal/exit.ts'
import { describeFlag, formatUsage, listArguments, listOtherSpellings } from '../src/cli/help.ts'
import { type Command, getOwnFlags, listAllCommands, listSpellings } from '../src/cli/commandTree.ts'
import { codeDocs, factDocs, kindDocs } from '../src/cli/commands/explainDocs.ts'
import type { RuleDoc } from '../src/findings/registry.ts'
import { formatInlineYaml } from '../src/playbook/inlineYaml.ts'
import { supportLines } from '../src/procedures/catalog/support.ts'
import { describeFinding } from '../src/findings/doc.ts'

const made =
  '<!-- Made by `npm run generate` from the texts of `runbook explain`, `--help` and the schema. Do not edit. -->'

/** The reference by file name, made from the very texts that the command prints. */
export function reference(): { readonly [file: string]: string } {
  return {
    'findings.md': findings(),
    'steps.md': steps(),
    'facts.md': facts(),
    'exit-codes.md': exitCodes(),
    'commands.md': commands(),
    'playbook.md': listSchemaKeys('Playbook'),
    'drill.md': listSchemaKeys('Drill'),
    'support.md': support(),
  }
}

function doc(title: string, ...parts: readonly string[]): string {
  return `${[`# ${title}`, made, ...parts].join('\n\n')}\n`
}

/** What stands in a cell of a table: no line ends, and no `|` that would end the cell. */
function cell(text: string): string {
  return text.replaceAll('\n', ' ').replaceAll('|', '\\|')
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(cell).join(' | ')} |`
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n')
}

const subjects: { readonly [two: string]: string } = {
  '01': 'Files, YAML and schema',
  '02': 'References',
  '03': 'Sizing',
  '04': 'Versions',
  '05': 'Storage',
  '06': 'Load balancer',
  '07': 'Network',
  '08': 'State of the hosts',
  '09': 'Custom steps',
  '10': 'Open-source registry',
  '13': 'Stacks',
}

/** The vendor has removed its old manuals; their versions stay in the history of the repository. */
const history =
  'Sources in `docker/docs` link to the commit history of a page. Open the revision that matches your product version.'

function findings(): string {
  const groups = [...new Set(codeDocs.map(one => one.code.slice(2, 4)))]
  return doc(
    'Findings',
    'The errors, warnings and notes that `validate`, `plan` and `apply` can report. An error stops the command; a warning or a note does not. `runbook explain CODE` prints the same text.',
    history,
    ...groups.flatMap(group => [
      `## RB${group}xx: ${subjects[group] ?? 'Others'}`,
      ...codeDocs.filter(one => one.code.slice(2, 4) === group).map(finding),
    ]),
  )
}

function finding(doc: RuleDoc): string {
  const { code, title, severity, fix, acceptable, sources } = doc
  const may = acceptable === true ? ' May be accepted with a reason (`accept:`).' : ''
  return `### ${code}: ${title}\n\n*${severity}.*${may} ${describeFinding(doc)}\n\n**What to do:** ${fix}${sourceLinks(sources)}`
}

/** Addresses as links that say repository and page. */
function sourceLinks(sources: readonly string[] = []): string {
  const links = sources.map(one =>
    one.startsWith('https://')
      ? `[${one.replace(/^https:\/\/(?:github\.com\/)?/, '').replace(/\/(?:commits|blob)\/\w+\//, ': ')}](${one})`
      : one,
  )
  return links.length === 0 ? '' : `\n\n*Sources:* ${links.join(', ')}`
}

function steps(): string {
  return doc(
    'Kinds of steps',
    'The kinds of steps that a plan can contain. `runbook explain KIND` prints the same text, with the exact conditions and commands of an example step.',
    history,
    ...kindDocs.map(
      ({ kind, title, when, does, care, sources }) =>
        `## ${kind}\n\n**${title}.** ${does}\n\n*When:* ${when}\n\n*Care:* ${care}${sourceLinks(sources)}`,
    ),
  )
}

function facts(): string {
  return doc(
    'Facts',
    'The read-only queries that runbook runs on hosts. Each returns a value, `null` if the thing does not exist, or *could not tell* if the query failed. A failed query is never treated as `null`.',
    table(
      ['fact', 'answer'],
      factDocs.map(({ name, about, secret }) => [
        `\`${name}\``,
        `${about}${secret === true ? ' Secret.' : ''}`,
      ]),
    ),
  )
}

function support(): string {
  const names = { ucp: 'UCP / MKE', dtr: 'DTR / MSR', docker: 'Docker Engine / MCR' }
  return doc(
    'End of support',
    'The end-of-support date of each version that runbook knows. If the vendor moves a date, set the new one under `support` in the playbook. `runbook status` shows how the dates affect your cluster.',
    ...(['ucp', 'dtr', 'docker'] as const).map(product =>
      table(
        [names[product], 'support ends', 'source'],
        supportLines[product].map(({ line, ends, source }) => [
          line,
          ends ?? 'no date published',
          source === undefined ? '' : `<${source}>`,
        ]),
      ),
    ),
  )
}

function exitCodes(): string {
  return doc(
    'Exit codes',
    'The exit codes of `runbook`. New codes may be added, but existing codes never change their meaning.',
    table(
      ['code', 'means'],
      Object.entries(exits).map(([name, code]) => [String(code), exitMeanings[name as keyof typeof exits]]),
    ),
  )
}

function commands(): string {
  return doc(
    'Commands',
    'All commands and their options, as `runbook help COMMAND` prints them. Every command takes `--help`, `--version`, `--no-input`, `--no-color`, `--debug`.',
    ...listAllCommands().map(command),
  )
}

function command(one: Command): string {
  const words = listArguments(one).map(([name, text]) => [`\`${name}\``, text])
  const own = Object.entries(getOwnFlags(one.entry)).map(([name, flag]) => [
    `\`${listSpellings(name, flag).join('`, `')}\``,
    describeFlag(flag),
  ])
  const rows = [...words, ...own]
  const text = [one.entry.description, ...listOtherSpellings(one)].join('. ')
  return `## runbook ${formatUsage(one)}\n\n${text}.${rows.length === 0 ? '' : `\n\n${table(['', ''], rows)}`}`
}

interface Schema {
  readonly $ref?: string
  readonly title?: string
  readonly description?: string
  readonly type?: string | readonly string[]
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly default?: string | number | boolean
  readonly examples?: readonly unknown[]
  readonly required?: readonly string[]
  readonly properties?: { readonly [key: string]: Schema }
  readonly additionalProperties?: boolean | Schema
  readonly items?: Schema
  readonly oneOf?: readonly Schema[]
  readonly $defs?: { readonly [name: string]: Schema }
}

function listSchemaKeys(title: 'Playbook' | 'Drill'): string {
  const kind = title.toLowerCase()
  const schema = JSON.parse(
    readFileSync(new URL(`../schemas/${kind}.schema.json`, import.meta.url), 'utf8'),
  ) as Schema
  return doc(
    title,
    `${schema.description ?? ''} For completion and validation in your editor, use the JSON schema from \`runbook schema ${kind}\`.`,
    section('Top level', schema, schema),
    ...Object.entries(schema.$defs ?? {}).map(([name, one]) => section(name, one, schema)),
  )
}

function section(name: string, schema: Schema, all: Schema): string {
  const variants = schema.oneOf ?? []
  return [
    `## ${name}`,
    ...(name === 'Top level' || schema.description === undefined ? [] : [schema.description]),
    ...(variants.length === 0 ? [] : [`One of: ${variants.map(kindOf).join('; ')}.`]),
    ...keys(schema, all),
    ...variants.flatMap(one => keys(one, all, one.title)),
    ...listNestedKeys(name === 'Top level' ? '' : `${name}.`, schema, all),
  ].join('\n\n')
}

/** Tables for the maps that are written inside a schema, and so have no section of their own. */
function listNestedKeys(prefix: string, schema: Schema, all: Schema): readonly string[] {
  return Object.entries(schema.properties ?? {}).flatMap(([key, one]) => {
    const inner = one.items ?? one
    return [...keys(inner, all, `${prefix}${key}`), ...listNestedKeys(`${prefix}${key}.`, inner, all)]
  })
}

function keys(schema: Schema, all: Schema, title?: string): readonly string[] {
  const entries = Object.entries(schema.properties ?? {})
  if (entries.length === 0) return []
  const rows = entries.map(([key, one]) => [
    `\`${key}\`${schema.required?.includes(key) === true ? ' *' : ''}`,
    kindOf(one),
    [
      one.description ?? all.$defs?.[one.$ref?.replace('#/$defs/', '') ?? '']?.description ?? '',
      ...(one.default === undefined || one.description?.includes('Default:')
        ? []
        : [`Default: \`${formatInlineYaml(one.default)}\`.`]),
      ...(one.examples?.[0] === undefined ? [] : [`Example: \`${formatInlineYaml(one.examples[0])}\``]),
    ].join(' '),
  ])
  const written = table(['key (* required)', 'kind', 'meaning'], rows)
  return title === undefined ? [written] : [`### ${title}`, written]
}

/** A few words for what may stand there; what has a section of its own is linked. */
function kindOf(schema: Schema): string {
  const name = schema.$ref?.replace('#/$defs/', '')
  if (name !== undefined) return `[${name}](#${name.toLowerCase()})`
  if (schema.const !== undefined) return `\`${formatInlineYaml(schema.const)}\``
  if (schema.enum !== undefined) return schema.enum.map(one => `\`${formatInlineYaml(one)}\``).join(', ')
  if ([schema.type].flat()[0] === 'array')
    return `list of ${schema.items === undefined ? 'anything' : kindOf(schema.items)}`
  if (typeof schema.additionalProperties === 'object') return `map of ${kindOf(schema.additionalProperties)}`
  if (schema.oneOf !== undefined) return schema.oneOf.map(kindOf).join(' or ')
  const types = typeof schema.type === 'string' ? [schema.type] : (schema.type ?? [])
  return types.length === 0 ? (schema.title ?? 'anything') : types.join(' or ')
}
