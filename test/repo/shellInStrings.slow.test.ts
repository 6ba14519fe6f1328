import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import { expect, it, onTestFinished } from 'vitest'
import { whyMissing } from '../support/programs.ts'

type Scripts = { readonly [name: string]: string }

/** A constant is a shell script if its name ends so, or if it is passed as one. */
const SCRIPT_NAME = /^(?:export )?const (\w*(?:Script|SCRIPT)) = /gm
const SCRIPT_ARGUMENT = /(?:'-c',|[sS]cript(?:Op|Command|Probe)\(|activateScript:)\s*(\w+)\b/g

/** Returns the short scripts that are strings in products and steps, by file and name, as hosts get them. */
async function collectScripts(folder: string): Promise<Scripts> {
  const sources = new Map(
    readdirSync('src', { recursive: true, encoding: 'utf8' })
      .filter(path => /^(os|steps|products|procedures)\/.*\.ts$/.test(path))
      .map(path => [resolve('src', path), readFileSync(join('src', path), 'utf8')]),
  )
  const all = [...sources.values()].join('\n')
  const names = new Set(
    [...all.matchAll(SCRIPT_NAME), ...all.matchAll(SCRIPT_ARGUMENT)].map(([, name]) => name),
  )
  const listScripts = (path: string): readonly string[] =>
    [...(sources.get(path) ?? '').matchAll(/^(?:export )?const (\w+) =\s+(?:String\.raw)?[`'"]/gm)].flatMap(
      ([, name = '']) => (names.has(name) ? name : []),
    )
  const register = (path: string): string =>
    listScripts(path)
      .map(name => `allScripts['${path.split('/src/').at(-1)} ${name}'] = ${name}`)
      .join('\n')
  const imports = [...sources.keys()].filter(register).map(path => `import ${JSON.stringify(path)}`)
  const outfile = join(folder, 'scripts.mjs')
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'))
  await build({
    stdin: { contents: imports.join('\n'), resolveDir: folder },
    banner: { js: 'const allScripts = {};' },
    footer: { js: 'process.stdout.write(JSON.stringify(allScripts))' },
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    define: { 'import.meta.dirname': JSON.stringify(resolve('src/embed')) },
    logLevel: 'error',
    plugins: [
      {
        name: 'register scripts',
        setup: bundler =>
          bundler.onLoad({ filter: /\/src\/.*\.ts$/ }, ({ path }) => ({
            contents: `${readFileSync(path, 'utf8')}\n${register(path)}`,
            loader: 'ts',
          })),
      },
    ],
  })
  return JSON.parse(execFileSync(process.execPath, [outfile], { encoding: 'utf8' })) as Scripts
}

/** Warnings that are wrong for these scripts, or that a `.sh` file which they include excuses in a comment. */
const INTENDED = [
  // Each result of the command is a word of its own.
  ...['CHECK_SCRIPT', 'REMOVE_SCRIPT'].map(name => `${name} SC2046`),
  // A header's name is passed as a pattern, which matches in any case.
  ...['tagScript', 'pullScript', 'replicaTestScript'].map(name => `${name} SC2254`),
  // The surrounding script sets the variable.
  ...['RESTORE_FILE_SCRIPT', 'RESTORE_SCRIPT'].map(name => `${name} SC2154`),
  // The folder's name is never empty.
  'RESTART_SCRIPT SC2115',
  // The variable holds NAME=VALUE.
  ...['PRINT_UPSTREAM_AUTH', 'REQUIRE_UPSTREAM'].map(name => `${name} SC2163`),
]

/** Unused variables are loop counters or belong to shared functions, and `a= b=` empties two variables. */
const OPTIONS = ['--shell=sh', '--severity=warning', '--exclude=SC2034,SC1007', '--format=gcc']

it.skipIf(whyMissing('shellcheck') !== undefined)(
  'shellcheck warns of nothing in the scripts in strings',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-shellcheck-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const files = Object.entries(await collectScripts(folder)).map(([name, script]) => {
      const file = name.replaceAll('/', '.')
      writeFileSync(join(folder, file), script)
      return file
    })
    expect(files.length).toBeGreaterThan(80)
    const { stdout, stderr } = spawnSync('shellcheck', [...OPTIONS, ...files], {
      cwd: folder,
      encoding: 'utf8',
    })
    expect(stderr).toBe('')
    const warnings = stdout.split('\n').filter(line => line !== '')
    const toKey = (line: string): string => line.replace(/^\S+ (\w+):.*\[(SC\d+)\]$/, '$1 $2')
    expect(warnings.filter(line => !INTENDED.includes(toKey(line)))).toEqual([])
  },
  120_000,
)
