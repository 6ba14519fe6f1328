// Bundles src into dist: a small entry point, plus chunks that are loaded when a command needs them.
import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, transform } from 'esbuild'
import { splitScript } from '../src/embed/script.ts'
import { licenseSeparator, listBundledPackages, renderSbom } from './contents.mjs'
import { linkByValue, PROLOGUE } from './linkChunks.mjs'
import updateValidators from './updateValidators.mjs'

const root = join(dirname(fileURLToPath(import.meta.url)), '..')
const outdir = join(root, 'dist')
const { name, version, engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

/** Returns the lines that import scripts as `script0`, `script1` and so on. */
const importScripts = paths => paths.map((path, i) => `import script${i} from 'script:${path}';`).join('')

// Makes a module of each script, so that the bundle reads no script from a file, and has a shared one only once.
const shellScripts = {
  name: 'shell scripts',
  setup(build) {
    build.onResolve({ filter: /^script:/ }, ({ path }) => ({ path: path.slice(7), namespace: 'script' }))
    build.onLoad({ filter: /./, namespace: 'script' }, ({ path }) => {
      const included = []
      const terms = splitScript(path).map(piece =>
        typeof piece === 'string' ? JSON.stringify(piece) : `script${included.push(piece.include) - 1}`,
      )
      return { contents: `${importScripts(included)} export default ${terms.join(' + ')}` }
    })
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const source = readFileSync(path, 'utf8')
      if (!source.includes('import { embedScript }')) return undefined
      const embedded = []
      const contents = source
        .replaceAll(
          /\bembedScript\((\s*)'(.+?)'/g,
          (_, space, script) => `fillConstants(${space}script${embedded.push(script) - 1}`,
        )
        .replace('import { embedScript }', `${importScripts(embedded)} import { fillConstants }`)
      if (/\bembedScript\(/.test(contents)) throw new Error(`${path}: embedScript needs a literal path`)
      return { contents, loader: 'ts' }
    })
  },
}

const quickLoading = {
  name: 'quick loading',
  setup(build) {
    // V8 parses a large JSON text faster than it builds the same value from a literal.
    build.onLoad({ filter: /\.schema\.json$/ }, ({ path }) => {
      const json = JSON.stringify(JSON.parse(readFileSync(path, 'utf8')))
      return { contents: `export default JSON.parse(${JSON.stringify(json)})`, loader: 'js' }
    })
    // Files travel through runbook's own agent, so ssh2's largest module is never used.
    build.onLoad({ filter: /ssh2\/lib\/protocol\/SFTP\.js$/ }, () => ({
      contents: 'module.exports = { SFTP: class {} }',
    }))
    // runbook uses no HTTP agent of ssh2, and they would load Node's HTTP and TLS for every login.
    build.onLoad({ filter: /ssh2\/lib\/http-agents\.js$/ }, () => ({ contents: 'module.exports = {}' }))
    // ssh2 needs only SHA-512 of this library, to open a key with a passphrase. Node's is faster.
    build.onLoad({ filter: /node_modules\/tweetnacl\/nacl-fast\.js$/ }, () => ({
      contents: `const { createHash } = require('node:crypto')
        exports.lowlevel = { crypto_hash: (out, bytes, length) => out.set(createHash('sha512').update(bytes.subarray(0, length)).digest()) }`,
    }))
    // The help has no wide characters, and this library would load Unicode tables at every start.
    build.onResolve({ filter: /^string-width$/ }, ({ path, importer }) =>
      /node_modules\/(yargs|cliui)\//.test(importer) ? { path, namespace: 'narrow' } : undefined,
    )
    build.onLoad({ filter: /./, namespace: 'narrow' }, () => ({
      contents: 'export default text => text.length',
    }))
    // Every run loads these two. Only runbook's own names are needed in a bug report.
    build.onLoad({ filter: /node_modules\/(ssh2|yaml)\/.*\.js$/ }, async ({ path }) => {
      const options = { minifyIdentifiers: true, sourcemap: 'inline', sourcefile: path }
      return { contents: (await transform(readFileSync(path, 'utf8'), options)).code }
    })
  },
}

/** Returns the commit, with `-dirty` if tracked files differ from it, or undefined outside a git checkout. */
function describeCommit() {
  if (!existsSync(join(root, '.git'))) return undefined
  const describe = ['describe', '--always', '--dirty', '--abbrev=12', '--exclude=*']
  const { status, stdout } = spawnSync('git', describe, { cwd: root, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : undefined
}

const common = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node26',
  // The default CommonJS build of liquidjs has no named exports that other chunks could import.
  alias: { liquidjs: 'liquidjs/dist/liquid.node.mjs' },
  legalComments: 'eof',
  minifySyntax: true,
  minifyWhitespace: true,
  logLevel: 'warning',
}
updateValidators()
rmSync(outdir, { recursive: true, force: true })
mkdirSync(outdir)
const { metafile, outputFiles } = await build({
  ...common,
  entryPoints: ['src/cli/start.ts'],
  outdir,
  // The code cache is keyed by chunk name, so each name includes a hash of the content.
  entryNames: '[name]-[hash]',
  outExtension: { '.js': '.cjs' },
  splitting: true,
  format: 'esm',
  // Optional native modules of ssh2, which works without them.
  external: ['*.node', 'cpu-features'],
  define: { 'import.meta.url': '__url', 'import.meta.dirname': '__dirname' },
  metafile: true,
  write: false,
  sourcemap: 'inline',
  sourcesContent: false,
  plugins: [shellScripts, quickLoading],
})
// These libraries read no names of their own classes, and are in large chunks that every run loads.
const mayReadNames = input => /node_modules\/(?!(@noble\/ciphers|smol-toml|aws4fetch|yargs)\/)/.test(input)
// esbuild can split only ES modules, but V8's code cache works only for scripts. So each chunk becomes a CommonJS function.
const head = `(function (exports, require, module, __filename, __dirname, __url) {"use strict";${PROLOGUE}`
for (const { path, text } of outputFiles) {
  const script = await transform(linkByValue(text), {
    sourcemap: 'inline',
    sourcesContent: false,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    supported: { 'dynamic-import': false },
    legalComments: 'inline',
  })
  const inputs = Object.keys(metafile.outputs[relative(root, path)].inputs)
  const { code, map } = await transform(script.code, {
    banner: head,
    footer: '})',
    // Only `--debug` reads the map: src/cli/sourceLines.ts.
    sourcemap: 'external',
    sourcesContent: false,
    target: 'node26',
    legalComments: 'eof',
    // A script keeps its top-level names, so only local ones get short. Not in libraries, which may read the names of their classes.
    minifyIdentifiers: !inputs.some(mayReadNames),
    minifySyntax: true,
    minifyWhitespace: true,
  })
  writeFileSync(path, code)
  writeFileSync(`${path}.map`, map)
}
const start = Object.entries(metafile.outputs).find(([, output]) => output.entryPoint === 'src/cli/start.ts')
if (start === undefined) throw new Error('no chunk contains src/cli/start.ts')
// The entry point is CommonJS, which avoids the startup cost of Node's ES module loader.
const entry = join(outdir, 'main.cjs')
await build({
  ...common,
  entryPoints: ['src/cli/bundled.ts'],
  outfile: entry,
  format: 'cjs',
  // An older Node.js must be able to parse this file, to be told that it is too old.
  target: 'node20',
  banner: { js: '#!/usr/bin/env node' },
  define: {
    START: JSON.stringify(basename(start[0])),
    OLDEST_NODE: JSON.stringify(engines.node.replace('>=', '')),
    'import.meta.dirname': '__dirname',
  },
})
chmodSync(entry, 0o755)

// Copy the files that runbook reads at run time, so that dist is self-contained.
const manifest = { name, version, commit: describeCommit(), type: 'commonjs' }
writeFileSync(join(outdir, 'package.json'), `${JSON.stringify(manifest)}\n`)
const isShipped = path => !/(-key\.pem|\.key|\.gitignore)$/.test(path)
for (const folder of ['schemas', 'playbooks', 'templates'])
  cpSync(join(root, folder), join(outdir, folder), { recursive: true, filter: isShipped })
// Tests run the examples of this checkout, with keys that match their certificates. These keys are never shipped.
cpSync(join(root, 'test/support/fixtures/exampleKeys'), join(root, 'playbooks'), {
  recursive: true,
  force: false,
})
const packages = listBundledPackages(metafile)
writeFileSync(join(outdir, 'sbom.cdx.json'), renderSbom(packages.map(({ component }) => component)))
writeFileSync(join(outdir, 'licenses.txt'), packages.map(({ notice }) => notice).join(licenseSeparator))

// Fail the build if startup, validate or tab completion would load ssh2 or listr2.
const lazy = /node_modules\/(ssh2|listr2)\//
const outputs = Object.entries(metafile.outputs)
const reached = new Set()
const reach = name => {
  if (reached.has(name)) return
  reached.add(name)
  for (const { path, kind } of metafile.outputs[name]?.imports ?? [])
    if (kind === 'import-statement') reach(path)
}
for (const [name, { entryPoint }] of outputs) {
  if (/^src\/cli\/(start|parser|commands\/(validate|schema|completion))\.ts$/.test(entryPoint ?? ''))
    reach(name)
}
for (const name of reached) {
  const found = Object.keys(metafile.outputs[name]?.inputs ?? {}).find(input => lazy.test(input))
  if (found !== undefined) throw new Error(`${name}, which every start loads, holds ${found}`)
}
const bytes = outputFiles.reduce((sum, { path }) => sum + statSync(path).size, 0)
process.stdout.write(`dist: ${outputs.length} files, ${Math.round(bytes / 1024)} KB\n`)
