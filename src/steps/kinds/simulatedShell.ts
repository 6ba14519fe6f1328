import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import type { InstantSimulator } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import { unwrapCommand } from '../../plan/wrapped.ts'

const DF_OUTPUT = `Filesystem 1024-blocks Used Available Capacity Mounted on
/dev/sda1 104857600 20971520 83886080 20% /
`

/** Matches a final `| awk 'END { print $4 }'` or `| awk 'END { print int($4 / 1024) }'`. */
const AWK_LAST_LINE = /\s*\|\s*awk 'END \{ print (?:\$(\d)|int\(\$(\d) \/ (\d+)\)) \}'$/

/** Simulates a few common programs in user-written commands, with `&&`, `;`, `>` and `>>` between them. */
export const simulateUserCommand: InstantSimulator = ({ argv, env, stdin }, host, simulation) => {
  const [program, ...words] = argv[0] === 'sh' && argv.length === 3 ? unwrapCommand(argv) : argv
  const files = simulation.hosts[host]?.files ?? {}
  const exists = (path: string): boolean => files[path] !== undefined || files[`${path}/`] !== undefined

  const runProgram = (name: string | undefined, args: readonly string[]): Exit | undefined => {
    const last = args.at(-1) ?? ''
    switch (name) {
      case 'true':
      case ':':
        return exit(0)
      case 'false':
        return exit(1)
      case 'echo':
        return exit(0, `${args.join(' ')}\n`)
      case 'hostname':
        return exit(0, `${getOsState(simulation, host).hostname}\n`)
      case 'df':
        return args[0] === '-Pk' ? exit(0, DF_OUTPUT) : undefined
      case 'touch':
        files[last] ??= { content: '', mode: '0644' }
        return exit(0)
      case 'mkdir':
        files[`${last.replace(/\/$/, '')}/`] ??= { content: '', mode: '0755' }
        return exit(0)
      case 'cat': {
        if (args.length === 0) return exit(0, stdin ?? '')
        const content = files[last]?.content
        return content === undefined
          ? exit(1, '', `cat: ${last}: No such file or directory\n`)
          : exit(0, content)
      }
      case 'grep': {
        const content = files[last]?.content
        const wanted = args.at(-2) ?? ''
        if (content === undefined) return exit(2, '', `grep: ${last}: No such file or directory\n`)
        const matchingLines = content.split('\n').filter(line => line.includes(wanted))
        const isQuiet = args.some(word => /^-[a-z]*q/.test(word))
        return exit(
          matchingLines.length > 0 ? 0 : 1,
          isQuiet ? '' : matchingLines.map(line => `${line}\n`).join(''),
        )
      }
      case 'test': {
        const [flag = '', path = ''] = args
        if (flag === '-e') return exit(exists(path) ? 0 : 1)
        if (flag === '-f') return exit(files[path] === undefined ? 1 : 0)
        if (flag === '-d') return exit(files[`${path}/`] === undefined ? 1 : 0)
        return undefined
      }
      default:
        return undefined
    }
  }

  if (program !== 'sh' || words[0] !== '-c' || words.length !== 2) return runProgram(program, words)
  let output = ''
  const commands = (words[1] ?? '').split(/&&|;|\n/).map(command => command.trim())
  for (const part of commands.filter(command => command !== '')) {
    const [, text = '', redirect, target = ''] =
      /^([^<>|`()]*?)\s*(?:(>>?)\s*(\S+))?$/.exec(part.replace(AWK_LAST_LINE, '')) ?? []
    const [name, ...args] = splitShellWords(text, env)
    const result = runProgram(name, args)
    if (result === undefined) return undefined
    if (redirect === undefined) output += applyAwkIfPiped(part, result.stdout)
    else {
      const before = redirect === '>>' ? (files[target]?.content ?? '') : ''
      files[target] = { content: before + result.stdout, mode: files[target]?.mode ?? '0644' }
    }
    if (result.code !== 0) return { ...result, stdout: output }
  }
  return exit(0, output)
}

function applyAwkIfPiped(command: string, input: string): string {
  const [isPiped, plainColumn, dividedColumn, divisor] = AWK_LAST_LINE.exec(command) ?? []
  if (isPiped === undefined) return input
  const lastLine = input.trimEnd().split('\n').at(-1) ?? ''
  const value = [lastLine, ...lastLine.trim().split(/\s+/)][Number(plainColumn ?? dividedColumn)] ?? ''
  return `${divisor === undefined ? value : Math.trunc(Number(value) / Number(divisor))}\n`
}

function splitShellWords(text: string, env: { readonly [name: string]: string }): readonly string[] {
  return [...text.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/g)].map(([, singleQuoted, doubleQuoted, unquoted]) => {
    if (singleQuoted !== undefined) return singleQuoted
    return (doubleQuoted ?? unquoted ?? '').replaceAll(
      /\$([A-Za-z_]\w*)/g,
      (_, name: string) => env[name] ?? '',
    )
  })
}
