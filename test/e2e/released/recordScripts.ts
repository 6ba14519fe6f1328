// Writes into scripts.txt the exit codes that the released versions give. Needs the history of this repository.
// Usage: npx tsx test/e2e/released/recordScripts.ts [PATTERN].
// Without a pattern of script names, each version runs the scripts that lack its code.
import { execFileSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { extractSync } from 'tar'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { type Program, runScript } from './runScript.ts'
import { readScripts, RECORDED_CODES, SCRIPTS_PATH } from './scriptFile.ts'

const root = findPackageRoot()
const scratch = mkdtempSync(join(tmpdir(), 'runbook-record-'))
process.once('exit', () => rmSync(scratch, { recursive: true, force: true }))

/** Loads a version from its commit. Its only change is that the members of its `Io` can be replaced. */
async function loadProgram(version: string): Promise<Program> {
  const folder = join(scratch, version)
  execFileSync('tar', ['-x', '-C', folder], {
    input: execFileSync('git', ['archive', version], { cwd: root, maxBuffer: 2 ** 28 }),
  })
  const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(name => /^(src|test\/support)\/.*\.ts$/.test(name))
    .sort()
    .map(name => join(folder, name))
    .map(path => ({ path, text: readFileSync(path, 'utf8') }))
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  // The validators are not committed since 86ba71fe.
  if (existsSync(join(folder, 'scripts/validators.ts')))
    execFileSync(process.execPath, ['--import', 'tsx', 'scripts/validators.ts'], { cwd: folder })
  // Functions were renamed and moved between the versions, so each is looked up by all its names, the newest first.
  const find = (names: string) => {
    for (const name of names.split('|')) {
      const declaration = new RegExp(`export (?:async )?function (${name})\\((?!estate)`)
      const source = sources.find(({ text }) => declaration.test(text))
      if (source) return { ...source, declaration, name }
    }
    throw new Error(`${version} exports none of ${names}`)
  }
  const load = async <T>({ path, name }: { readonly path: string; readonly name: string }): Promise<T> =>
    ((await import(path)) as Record<string, T>)[name] as T
  const io = find('createProcessIo|processIo')
  // Before 86ba71fe, `redirect` was called `detour`.
  const seam = `let overrides = {}
export const overrideIo = given => { overrides = { ...given, detour: given.redirect } }
export const $1 = (...args) => ({ ...createRealIo(...args), ...overrides })
function createRealIo(`
  writeFileSync(io.path, io.text.replace(io.declaration, seam))
  const serve = await load<Program['serveHosts']>(
    find('serveSimulatedClusterOverSsh|simulateCluster|pretend'),
  )
  return {
    nodeArgs: ['--import', import.meta.resolve('tsx'), join(folder, 'src/main.ts')],
    start: await load({ path: join(folder, 'src/cli/start.ts'), name: 'start' }),
    overrideIo: await load({ path: io.path, name: 'overrideIo' }),
    loadPlaybook: await load(find('loadValidPlaybook|loadGood')),
    async serveHosts(topology, baseIo, options) {
      const underBothNames = { ...options, faster: options.speedFactor }
      const served = await serve(topology, baseIo, underBothNames)
      const renamed = 'detour' in served.io && { redirect: served.io.detour as never }
      const cluster = { ...served, io: { ...served.io, ...renamed } }
      return 'estate' in cluster ? { ...cluster, simulation: cluster.estate as never } : cluster
    },
  }
}

const { versions, scripts } = readScripts()
const [pattern] = process.argv.slice(2)
const chooseScripts = (column: number) =>
  scripts.filter(({ name, lines }) =>
    pattern === undefined
      ? lines.some(({ text, codes }) => !/^[$!]/.test(text) && codes.length <= column)
      : new RegExp(pattern).test(name),
  )
const releases = versions.map(version => {
  const cwd = join(scratch, version, 'released')
  mkdirSync(cwd, { recursive: true })
  extractSync({ file: join(root, 'test/support/fixtures/released', `${version}.tar.gz`), cwd })
  return cwd
})
const codesByLine = new Map<number, readonly number[]>()
for (const [column, version] of versions.entries()) {
  const chosen = chooseScripts(column)
  if (chosen.length === 0) continue
  const program = await loadProgram(version)
  for (const script of chosen)
    for (const { line, code, output } of await runScript(script, program, releases)) {
      codesByLine.set(line.number, [...(codesByLine.get(line.number) ?? line.codes.slice(0, column)), code])
      const reason = code === 0 ? '' : ` (${/^runbook: (.*)/m.exec(output)?.[1] ?? ''})`
      process.stdout.write(`${version} ${code} ${line.text}${reason}\n`)
    }
}
const recorded = readFileSync(SCRIPTS_PATH, 'utf8')
  .split('\n')
  .map((line, index) => {
    const codes = codesByLine.get(index + 1)?.map(code => String(code).padStart(2))
    if (codes !== undefined) return line.replace(RECORDED_CODES, `${codes.join(' ')}  `)
    return line.replace(/^ *(?=[$!])/, ' '.repeat(versions.length * 3 + 1))
  })
writeFileSync(SCRIPTS_PATH, recorded.join('\n'))
