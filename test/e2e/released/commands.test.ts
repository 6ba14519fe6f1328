import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readLine } from '../cli/readLine.ts'
import { unpackReleases } from './versions.ts'

/** Flags that take no value, which commands.md does not say. */
const switches = [
  ...['json', 'offline', 'rehearse', 'replan', 'detailed-exitcode', 'prune', 'dry-run', 'yes', 'one-by-one'],
  ...['force', 'write', 'watch', 'sign', 'cutover', 'back', 'wait'],
  ...['commands', 'verbose', 'locked', 'keep-name', 'clients', 'quick', 'bare'],
  ...['check', 'list', 'follow', 'environments', 'stdin', 'keep-copy', 'one-off'],
]

interface Taken {
  readonly name: string
  readonly alias?: string
  readonly choices: readonly string[]
  readonly default?: string
}
interface Command {
  readonly typed: string
  readonly verb: readonly string[]
  readonly words: readonly Taken[]
  readonly flags: readonly Taken[]
}

/** The commands of a version, by the reference that it was published with. */
function commandsIn(text: string): readonly Command[] {
  return text
    .split('\n## runbook ')
    .slice(1)
    .map(section => {
      const [typed = '', ...lines] = section.split('\n')
      const rows = lines.flatMap(line => {
        const [, names = '', says = ''] = /^\| (`[^|]+`) \| (.*) \|$/.exec(line) ?? []
        if (names === '') return []
        const [name = '', alias] = names.replaceAll('`', '').split(', ')
        const isFlag = name.startsWith('--')
        const list = isFlag ? /\(one of ([^;)]+)/.exec(says)?.[1] : /: ([^:]+)$/.exec(says)?.[1]
        const value = /\bdefault ([^()]+)\)$/.exec(says)?.[1]
        return [
          {
            name: name.replace('--', ''),
            isFlag,
            choices: list?.split(', ') ?? [],
            ...(alias !== undefined && { alias }),
            ...(value !== undefined && { default: value }),
          },
        ]
      })
      return {
        typed,
        verb: typed.split(' ').filter(word => /^\w/.test(word)),
        words: rows.filter(row => !row.isFlag),
        flags: rows.filter(row => row.isFlag),
      }
    })
}

describe.each(unpackReleases())('the commands of %s', (_, released) => {
  const text = readFileSync(join(released, 'commands.md'), 'utf8')
  const commands = commandsIn(text)

  it('are read whole from their reference', () => {
    const rows = commands.flatMap(({ words, flags }) => [...words, ...flags])
    expect(rows.length).toBeGreaterThan(100)
    expect(rows).toHaveLength(text.match(/^\| `/gm)?.length ?? 0)
  })

  it.each(commands.map(command => [command.typed, command] as const))(
    'runbook %s is there and takes what it took',
    async (_typed, { verb, words, flags }) => {
      const most = Math.max(1, ...[...words, ...flags].map(({ choices }) => choices.length))
      const given = ({ choices }: Taken, i: number): string => choices[i % choices.length] ?? '7'
      for (let i = 0; i < most; i++) {
        const line = flags.flatMap(flag => [
          i % 2 === 1 ? (flag.alias ?? `--${flag.name}`) : `--${flag.name}`,
          ...(switches.includes(flag.name) ? [] : [given(flag, i)]),
        ])
        const { args } = await readLine([...verb, ...words.map(word => given(word, i)), ...line])
        // Beside `--json`, `--format json` is only another spelling of that flag.
        const isJsonSpelling = (flag: Taken) =>
          args['json'] === true && flag.name === 'format' && given(flag, i) === 'json'
        for (const flag of flags.filter(one => !isJsonSpelling(one)))
          expect(String(args[flag.name]), flag.name).toBe(
            switches.includes(flag.name) ? 'true' : given(flag, i),
          )
      }
      const { args } = await readLine([...verb, ...words.map(word => given(word, 0))])
      for (const flag of flags)
        if (flag.default !== undefined) expect(String(args[flag.name]), flag.name).toBe(flag.default)
    },
  )
})
