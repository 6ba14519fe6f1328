// Holds what README.md, ARCHITECTURE.md and SECURITY.md say about the source. If a test fails, mend the code or the page.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'

const root = join(import.meta.dirname, '../..')
const read = (path: string): string => readFileSync(join(root, path), 'utf8')

const COMMENT = /\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*$/gm
const sourcePaths = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' }).sort()
const codeByPath = new Map(
  sourcePaths
    .filter(path => path.endsWith('.ts') && !path.includes('.gen.'))
    .map(path => [path, read(`src/${path}`).replace(COMMENT, '')]),
)

const listFilesWith = (pattern: RegExp): string[] =>
  [...codeByPath].filter(([, code]) => pattern.test(code)).map(([path]) => path)

const callOf = (name: string): RegExp => new RegExp(String.raw`(?<!function )\b${name}\(`)

it.each<[claim: string, pattern: RegExp, files: string[]]>([
  ['one file sums up the diagnosis', callOf('diagnose'), ['workflow/status/observeCluster.ts']],
  [
    'plans and drills pass one gate for unanswered queries',
    callOf('checkQueriesAnswered'),
    ['workflow/observe/readHosts.ts'],
  ],
  [
    '`status` and `recover` read one table of remedies',
    callOf('listRemedies'),
    ['procedures/recover/recipes.ts', 'workflow/status/advice.ts'],
  ],
  ['live runs take their state from the fold of journals', callOf('applyEventInPlace'), ['run/recorder.ts']],
  [
    'only hosts/login/ runs the SSH client',
    /new (\w+\.)?Client\(|program \?\? 'ssh'|(spawn|execFile)(Sync)?\(\s*'ssh'/,
    ['hosts/login/connection.ts', 'hosts/login/master.ts', 'hosts/login/sshConfig.ts'],
  ],
  [
    'only a sandbox logs in without the switch for read-only sessions',
    callOf('connectSsh'),
    ['cli/sandbox/io.ts', 'workflow/observe/connect.ts'],
  ],
  [
    "only the program's own files, and the name `gc`, are evaluated as code",
    /(?<![\w.])eval\(|\bFunction\(|node:vm/,
    ['cli/bundled.ts', 'cli/codeCache.ts', 'hosts/deadBuffers.ts', 'team/dbos.ts'],
  ],
])('%s', (_, pattern, files) => {
  expect(listFilesWith(pattern)).toEqual(files)
})

/** The files that write to hosts outside a plan's ops, by a phrase from their row in ARCHITECTURE.md. */
const WRITERS_BY_ROW = {
  'the record of what was applied': ['workflow/runs/updateRecord.ts'],
  'notes on losses': ['workflow/backups/hostRecords.ts', 'workflow/observe/knownLoss.ts'],
  'a store on a host': ['adapters/stores/hostFolder.ts'],
  "a set's own files": ['workflow/backups/restic.ts', 'workflow/backups/savedSets.ts'],
  "a drill's test clients": ['drills/engine/canaries.ts'],
  'a machine that has returned': ['workflow/repair/formerMachines.ts'],
  '`prune-images`': ['cli/commands/pruneImages.ts'],
  '`exec`': ['cli/commands/exec.ts', 'cli/commands/execInService.ts', 'cli/commands/oneOffTask.ts'],
}

describe('writes outside plans', () => {
  const sendsEffect =
    /\b(session|connection)\??\.(exec|write|take|sequence|stream|attach)\b|\.to\(\w+\)\)\??\.(exec|write|take|sequence|stream|attach)\b|\b(writeNote|streamRestic|callEngine)\(/
  const isEngine = (path: string): boolean => /^(hosts|run|simulator)\//.test(path)
  // The demo and the change log wrap sessions, and the other two only attach to jobs that have begun.
  const startNothing = [
    'adapters/terminal/changeLog.ts',
    'cli/commands/demo.ts',
    'workflow/runs/runningCommands.ts',
    'workflow/runs/settleSteps.ts',
  ]

  it('come from the known files', () => {
    const writers = listFilesWith(sendsEffect).filter(path => !isEngine(path) && !startNothing.includes(path))
    expect(writers).toEqual(Object.values(WRITERS_BY_ROW).flat().sort())
  })

  it('each have a row in the table', () => {
    const [, table = ''] = /^\| write \|(.*?)\n\n/ms.exec(read('ARCHITECTURE.md')) ?? []
    expect(Object.keys(WRITERS_BY_ROW).filter(phrase => !table.includes(phrase))).toEqual([])
  })
})

describe.each(['README.md', 'ARCHITECTURE.md', 'SECURITY.md'])('%s', page => {
  const quoted = [...read(page).matchAll(/`([^`\s]+)`/g)].map(([, text = '']) => text)

  it('names only files and folders that exist', () => {
    const paths = quoted.filter(
      text => /^\w[\w./]*(\/\w*|\.(ts|sh|mjs))$/.test(text) && !text.includes('NAME'),
    )
    // A page may leave out the folders that the sentence has named.
    const isInSource = (path: string) =>
      sourcePaths.some(one => `/${one}`.endsWith(`/${path.replace(/\/$/, '')}`))
    const exists = (path: string) =>
      isInSource(path) || ['.', 'test'].some(top => existsSync(join(root, top, path)))
    expect(paths.filter(path => !exists(path))).toEqual([])
  })

  it('names only functions, types and keys that exist', () => {
    const names = quoted.filter(text => /^[A-Za-z.]+$/.test(text) && /[a-z][A-Z]|^[A-Z][a-z]/.test(text))
    const words = names.filter(name => !/\.(ts|sh)$/.test(name)).flatMap(name => name.split('.'))
    const code = [...codeByPath.values()]
    expect(words.filter(word => !code.some(text => text.includes(word)))).toEqual([])
  })
})
