import { hash } from 'node:crypto'
import { diffArrays } from 'diff'
import { SECRET_WORDS } from '../plan/secretNames.ts'

const HIDDEN = '(hidden)'
/** Shown in a diff in place of a secret whose value changes. */
const HIDDEN_CHANGED = '(hidden, differs)'
/** Shown in a diff in place of a line that only the host's file has. */
export const HIDDEN_LINE = '(hidden line)'

const VALUE = String.raw`("(?:[^"\\\n]|\\.)*"|"[^"\n]*"|'(?:[^'\n]|'')*'|[^\s,;#"'][^\s,;"']*)`
const PHP_STRING = String.raw`"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'`
/** Matches the separator between a key and its value in a config file. The value may start on the next line. */
const SEPARATOR = String.raw`["']?(?:[ \t]*[:=](?!//)(?:[ \t]*|\s*\n[ \t]*(?!["'\w.-]+[ \t]*:(?:\s|$)|[-#]))|[ \t]+)`
const NAMES = [
  SECRET_WORDS,
  String.raw`requirepass|masterauth|auth_pass|bindpw|rootpw|stats +auth +[^\s:]+`,
].join('|')
/** Matches the name of a config key that holds a secret, including suffixes as in secret_key_base. */
const KEY = String.raw`[\w.-]{0,60}(?:${SECRET_WORDS})(?:(?<!token)s|[_-]?(?:base|hash|data|value|\d+))?`

/** Patterns that find secrets in text. Group 1 is the text before the secret, and group 2 is the secret itself. */
const secretPatterns: readonly RegExp[] = [
  /(-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----)(\s[^]*?)(?=-----END |$(?![^]))/g,
  /(\bauthorization["']?(?:[ \t]*[:=,]|[ \t])(?:[ \t]*(?:\[[ \t]*)?|\s*\n[ \t]*-[ \t]+)["']?(?:(?:basic|bearer|digest|token|apikey|negotiate)[ \t]+)?)([^\s,;"'\]]+)/gi,
  // Matches a constant of PHP, as in define('DB_PASSWORD', '…').
  new RegExp(
    String.raw`(\bdefine\s*\(\s*["'](?:${KEY}|\w{0,60}_(?:pass|key|salt))["']\s*,\s*)(${PHP_STRING})`,
    'gi',
  ),
  // Matches a secret in YAML: an unquoted value up to the end of its line, or the first line of a block scalar.
  new RegExp(String.raw`(^[ \t]*(?:- )?${KEY}:[ \t]+(?:[|>][+-]?\n[ \t]+)?)((?!["'#])\S.*)`, 'gim'),
  // In an environment file, an unquoted value may contain any character except whitespace.
  new RegExp(String.raw`(^[ \t]*(?:export )?${KEY}=)((?!["'])\S+)`, 'gim'),
  // Matches DB_PASS=…, APP_KEY=… and similar, except where the value is a file path.
  new RegExp(
    String.raw`((?:[_.-](?:pass|key|key[_-]base)|\bpass|\bpsk)["']?[ \t]*[:=](?!=)[ \t]*(?!["']?[/~]))${VALUE}`,
    'gi',
  ),
  new RegExp(`((?:${NAMES})${SEPARATOR})${VALUE}`, 'gi'),
  new RegExp(String.raw`((?<![a-z])auth["']?[ \t]*[:=][ \t]*)${VALUE}`, 'gi'),
  // Matches the AUTH command of Redis and SMTP. Only in upper case, because lowercase `auth` is common in PAM files.
  new RegExp(String.raw`((?<!\w)AUTH[ \t]+(?:(?:PLAIN|LOGIN|XOAUTH2)[ \t]+)?)${VALUE}`, 'g'),
  // Matches Basic and Bearer tokens. A digit, symbol or inner capital is required, to skip prose like "basic authentication".
  /(\b(?:[Bb]asic|BASIC|[Bb]earer|BEARER)[ \t]+)((?=\S*(?:[\d=+/]|[a-z][A-Z]))[\w+/.~-]{8,}=*)/g,
  /(\/\/[^/\s:@]*:)([^/\s@]+)(?=@)/g,
]

/** Hides values that look like secrets, for example passwords written into a file by hand. */
export function maskSecrets(text: string): string {
  return replaceSecrets(text, () => HIDDEN)
}

function replaceSecrets(text: string, getReplacement: (value: string) => string): string {
  // A placeholder such as `‹secret env:DB_PASSWORD›` is safe to show, but the patterns below would mask it as if it were a
  // secret. So swap each placeholder for a numbered token while the patterns run, and restore it afterwards.
  const names: string[] = []
  const withoutNames = text.replaceAll(/‹secret [^›\n]*›/g, name => `(hidden\0${names.push(name) - 1})`)
  const restoreNames = (masked: string): string =>
    masked.replaceAll(/\(hidden\0(\d+)\)/g, (mark, index: string) => names[Number(index)] ?? mark)
  return restoreNames(applySecretPatterns(withoutNames, value => getReplacement(restoreNames(value))))
}

function applySecretPatterns(text: string, getReplacement: (value: string) => string): string {
  return secretPatterns.reduce(
    (masked, pattern) =>
      masked.replace(pattern, (match: string, prefix: string, value: string, offset: number) =>
        isFalseSecretMatch(masked.slice(masked.lastIndexOf('\n', offset) + 1, offset), prefix, value)
          ? match
          : prefix + getReplacement(value),
      ),
    text,
  )
}

/** Values that need no hiding: common keywords, references to secrets, and already hidden values. */
const NON_SECRET_VALUE =
  /^["']?(\(hidden\b|secret:\/\/|fact:\/\/|(\$\{\{|\}\}|[{[(|>]|\{\}|\[\]|yes|no|on|off|true|false|null|none|basic|digest)["']?$)/i
/** Source names in nsswitch.conf, as in `passwd: files`. */
const NAME_SERVICE = /^(files|compat|db|dns|nis|nisplus|ldap|sss|systemd|winbind|hesiod|altfiles|extrausers)$/
const PAM_CONTROL = /^(required|requisite|sufficient|optional|include|substack|\[.*)$/

/** Recognises matches that are not secrets, such as NOPASSWD in sudoers, `passwd:` in nsswitch.conf and PAM rules. */
function isFalseSecretMatch(lineStart: string, prefix: string, matchedValue: string): boolean {
  const isQuoted = /^["']/.test(matchedValue)
  const value = isQuoted ? matchedValue : matchedValue.replace(/\s[^]*/, '') || matchedValue
  const key = lineStart + prefix
  const isSudoersTag = /(^|[\s:,)=])(NO)?PASSWD:\s*$/.test(key) && lineStart.includes('=')
  const isNsswitchEntry = /^\s*passwd:\s*$/.test(key) && NAME_SERVICE.test(value)
  const isPamRule = /^\s*-?password\s+$/.test(key) && PAM_CONTROL.test(value)
  // In a Compose file, a service's `secrets: [a, b]` lists the names of secrets and not their values, so it is safe to show.
  const namesSecrets = /^ {4,}secrets: +$/.test(key) && /^\[[\w, .-]+\]$/.test(matchedValue)
  return NON_SECRET_VALUE.test(value) || namesSecrets || isSudoersTag || isNsswitchEntry || isPamRule
}

/**
 * Hides the secrets in the "before" side of a diff. A secret whose value changes is shown as '(hidden, differs)'.
 * @param hidesOldLines if true, removed lines are hidden completely
 */
export function maskOldText(before: string, after: string, hidesOldLines = false): string {
  if (before === '') return ''
  const marked = (text: string): readonly string[] => replaceSecrets(text, toHashMarker).split('\n')
  const [old, next] = [marked(before), marked(after)]
  const changes = diffArrays([...old], [...next])
  const added = changes.flatMap(change => (change.added ? change.value : []))
  const maskedAddedLines = new Set(added.map(removeHashMarkers))
  const marks = new Set(added.flatMap(line => line.match(HASH_MARKER) ?? []))
  return changes
    .flatMap(({ added: isNew, removed, value }) => {
      if (isNew) return []
      if (!removed) return value.map(removeHashMarkers)
      return value.map(line => {
        if (hidesOldLines) return line === '' ? line : HIDDEN_LINE
        // If only a secret changed, the diff's old and new line would look identical once masked, so label the secret as
        // changed.
        const looksUnchanged = maskedAddedLines.has(removeHashMarkers(line))
        return line.replace(HASH_MARKER, mark =>
          looksUnchanged || (marks.size > 0 && !marks.has(mark)) ? HIDDEN_CHANGED : HIDDEN,
        )
      })
    })
    .join('\n')
}

export function countHiddenChanges(before: string): { readonly values: number; readonly lines: number } {
  return { values: before.split(HIDDEN_CHANGED).length - 1, lines: before.split(HIDDEN_LINE).length - 1 }
}

const HASH_MARKER = /\(hidden #[0-9a-f]{64}\)/g

/** Replaces a secret with its hash, so that a diff can detect a changed secret. The hash is never displayed or stored. */
function toHashMarker(value: string): string {
  return `(hidden #${hash('sha256', value)})`
}

function removeHashMarkers(line: string): string {
  return line.replace(HASH_MARKER, HIDDEN)
}
