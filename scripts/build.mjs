// Bundles src into dist: a small entry point, plus chunks that are loaded when a command needs them.
import { spawnSync } from 'node:child_process'
import { chmodSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, transform } from 'esbuild'
import { licenses } from './licenses.mjs'

const root = join(dirname(fileURLToPath(import.meta.url)), '..')
const outdir = join(root, 'dist')

// string-width makes a segmenter and Unicode's classes on loading, which takes as long as Node's own start; a command line in plain
// letters needs none of them.
const eager = /^const (\w+) = (new Intl\.Segmenter\(\)|\/.*\\p\{.*\/\w+);$/gm
const lazyWidths = {
  name: 'lazy widths',
  setup(build) {
    build.onLoad({ filter: /node_modules\/string-width\/index\.js$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8')
      const names = [...text.matchAll(eager)].map(([, name]) => name)
      if (names.length === 0) throw new Error(`${path} is made in another way now`)
      const used = text.replace(eager, '').replace(new RegExp(`\\b(${names.join('|')})\\b`, 'g'), '$1()')
      const made = [...text.matchAll(eager)].map(
        ([, name, value]) => `let ${name}Made; const ${name} = () => (${name}Made ??= ${value});`,
      )
      return { contents: `${used}\n${made.join('\n')}`, loader: 'js' }
    })
  },
}

// ssh2 brings agents for HTTP through SSH, and with them Node's whole HTTP and TLS. Nobody asks for them here.
const noHttpAgents = {
  name: 'no HTTP agents',
  setup(build) {
    build.onLoad({ filter: /node_modules\/ssh2\/lib\/http-agents\.js$/ }, () => ({
      contents: 'module.exports = {};',
      loader: 'js',
    }))
  },
}

// yaml asks the environment at each token whether it shall print it.
const quietYaml = {
  name: 'quiet yaml',
  setup(build) {
    build.onLoad({ filter: /node_modules\/yaml\/.*\/(parser|composer)\.js$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8')
      const quiet = text.replace(/\b\w+\.env\.LOG_(TOKENS|STREAM)\b/g, 'false')
      if (quiet === text) throw new Error(`${path} is made in another way now`)
      return { contents: quiet, loader: 'js' }
    })
  },
}

// ssh2 makes ready for one cipher that hardly any server insists on, with 16 MiB of WebAssembly, before it says a word. Here only where
// it is offered.
const lazyCipher = {
  name: 'lazy cipher',
  setup(build) {
    const changes = {
      'crypto.js': [
        /init: \(\(\) => \{\s*(\/\/.*\s*)?return new Promise/,
        'init: (() => { let made; return () => made ??= new Promise',
      ],
      'client.js': [
        /cryptoInit\.then/,
        "(algorithms.cs.cipher?.some(name => name.startsWith('chacha20')) === false ? Promise.resolve() : cryptoInit()).then",
      ],
      'server.js': [/cryptoInit\.then/, 'cryptoInit().then'],
    }
    build.onLoad({ filter: /node_modules\/ssh2\/lib\/(client|server|protocol\/crypto)\.js$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8')
      const [from, to] = changes[basename(path)]
      if (!from.test(text)) throw new Error(`${path} is made in another way now`)
      return { contents: text.replace(from, to), loader: 'js' }
    })
  },
}

// Replaces each `scriptOf('name.sh')` call with the script's text, stripped of comments the same way as at run time.
const shellScripts = {
  name: 'shell scripts',
  setup(build) {
    build.onLoad({ filter: /src\/hosts\/agent\/scripts\.ts$/ }, ({ path }) => {
      const textOf = name =>
        readFileSync(join(dirname(path), name), 'utf8').replaceAll(/^ *(#.*)?\n|^ +/gm, '')
      const contents = readFileSync(path, 'utf8').replaceAll(/scriptOf\('(\w+\.sh)'\)/g, (_, name) =>
        JSON.stringify(textOf(name)),
      )
      return { contents, loader: 'ts' }
    })
  },
}

const common = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node20',
  // The default CommonJS build of liquidjs has no named exports that other chunks could import.
  alias: { liquidjs: 'liquidjs/dist/liquid.node.mjs' },
  legalComments: 'eof',
  minifySyntax: true,
  minifyWhitespace: true,
  logLevel: 'warning',
}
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
  plugins: [lazyWidths, noHttpAgents, quietYaml, lazyCipher, shellScripts],
})
// esbuild can split only ES modules, but V8's code cache works only for scripts. So each chunk becomes a CommonJS function.
const head = '(function (exports, require, module, __filename, __dirname, __url) {"use strict";'
for (const { path, text } of outputFiles) {
  const { code } = await transform(text, {
    format: 'cjs',
    platform: 'node',
    target: 'node20',
    supported: { 'dynamic-import': false },
    legalComments: 'eof',
    minifySyntax: true,
    minifyWhitespace: true,
  })
  writeFileSync(path, `${head}${code}\n})`)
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
  banner: { js: '#!/usr/bin/env node' },
  define: { START: JSON.stringify(basename(start[0])), 'import.meta.dirname': '__dirname' },
})
chmodSync(entry, 0o755)

// Copy the files that runbook reads at run time, so that dist is self-contained.
const { name, version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
writeFileSync(join(outdir, 'package.json'), `${JSON.stringify({ name, version, type: 'commonjs' })}\n`)
for (const folder of ['schemas', 'playbooks'])
  cpSync(join(root, folder), join(outdir, folder), { recursive: true })
writeFileSync(join(outdir, 'licenses.txt'), licenses(root, Object.keys(metafile.inputs)))

// Store the output of --help, because rendering it with yargs takes about 150 ms.
const help = spawnSync(process.execPath, [entry, '--help'], {
  encoding: 'utf8',
  env: { ...process.env, LC_ALL: 'C' },
})
if (help.status !== 0 || !help.stdout.includes('runbook <command>'))
  throw new Error(`--help: ${help.stdout}${help.stderr}`)
writeFileSync(join(outdir, 'help.txt'), help.stdout)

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
  if (/^src\/cli\/(start|commands|verbs\/(validate|schema|completion))\.ts$/.test(entryPoint ?? ''))
    reach(name)
}
for (const name of reached) {
  const found = Object.keys(metafile.outputs[name]?.inputs ?? {}).find(input => lazy.test(input))
  if (found !== undefined) throw new Error(`${name}, which every start loads, holds ${found}`)
}
const bytes = outputs.reduce((sum, [, output]) => sum + output.bytes, 0)
process.stdout.write(`dist: ${outputs.length} files, ${Math.round(bytes / 1024)} KB\n`)
