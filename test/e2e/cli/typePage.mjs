// Usage: node typePage.mjs PAGE.md
// Follows a page in the current folder, in one shell, with the `runbook` on the PATH. In its blocks:
// - `sh`: each command must end with 0, or with the code that its comment names;
// - `diff`: an edit of runbook.yml;
// - `text`: lines that the commands of the block before it must have printed.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

const quote = text => `'${text.replaceAll("'", "'\\''")}'`

const EDIT = `const [old, now] = process.argv.slice(1), text = fs.readFileSync('runbook.yml', 'utf8')
assert(text.includes(old), 'runbook.yml lacks: ' + old)
fs.writeFileSync('runbook.yml', text.replace(old, now))`

const translators = {
  sh: text => [
    ': >"$screen"',
    ...text.match(/^.*<<'?END'?\n[^]*?^END$|^.+$/gm).map(command => {
      const [, code = '0'] = /# exit code (\d+)$/.exec(command) ?? []
      return `{ ${command}\n} >>"$screen" 2>&1 </dev/null; code=$?
[ $code = ${code} ] || fail "exit code $code, not ${code}:" ${quote(command)}
echo "$SECONDS s:" ${quote(command.split('\n')[0])}`
    }),
  ],
  diff(text) {
    const side = other => quote(text.replaceAll(other, '').replaceAll(/^./gm, ''))
    return [`node -e ${quote(EDIT)} -- ${side(/^\+.*\n/gm)} ${side(/^-.*\n/gm)} || exit 1`]
  },
  text: text =>
    text
      .match(/^.+$/gm)
      .map(line => `grep -qF -- ${quote(line)} "$screen" || fail 'not printed:' ${quote(line)}`),
}

const blocks = [...readFileSync(process.argv[2], 'utf8').matchAll(/^```(\w+)\n([^]*?)^```$/gm)]
const script = [
  `screen=$(mktemp); trap 'rm "$screen"' EXIT; fail() { cat "$screen"; echo "FAILED: $*"; exit 1; }`,
  ...blocks.flatMap(([, language, text]) => translators[language](text)),
]
process.exitCode =
  blocks.length > 0 ? (spawnSync('bash', ['-c', script.join('\n')], { stdio: 'inherit' }).status ?? 1) : 1
