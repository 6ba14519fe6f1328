import { createHash } from 'node:crypto'
import { diffArrays } from 'diff'
import { SECRET_WORDS } from '../plan/secretNames.ts'

const HIDDEN = '(hidden)'
/** A hidden value of the old text that the new one does not have in its place. */
const OTHER = '(hidden, differs)'
/** A line of a file that only its owner may read. */
const HIDDEN_LINE = '(hidden line)'

const VALUE = String.raw`("(?:[^"\\\n]|\\.)*"|"[^"\n]*"|'(?:[^'\n]|'')*'|[^\s,;#"'][^\s,;"']*)`
/** Between a name and its value. A line may end there, unless the next one is a key of its own, an item of a list or a remark. */
const IS = String.raw`["']?(?:[ \t]*[:=](?!//)(?:[ \t]*|\s*\n[ \t]*(?!["'\w.-]+[ \t]*:(?:\s|$)|[-#]))|[ \t]+)`
const NAMES = [
  SECRET_WORDS,
  String.raw`requirepass|masterauth|auth_pass|bindpw|rootpw|stats +auth +[^\s:]+`,
].join('|')
/** A whole key that holds a secret, also with a suffix as in secret_key_base. */
const KEY = String.raw`[\w.-]{0,60}(?:${SECRET_WORDS})(?:(?<!token)s|[_-]?(?:base|hash|data|value|\d+))?`

/** Each has two groups: what stands before the value, and the value. */
const patterns: readonly RegExp[] = [
  /(-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----)(\s[^]*?)(?=-----END |$(?![^]))/g,
  /(\bauthorization["']?(?:[ \t]*[:=,]|[ \t])(?:[ \t]*(?:\[[ \t]*)?|\s*\n[ \t]*-[ \t]+)["']?(?:(?:basic|bearer|digest|token|apikey|negotiate)[ \t]+)?)([^\s,;"'\]]+)/gi,
  // In YAML an unquoted value goes on to the end of its line, and a block begins on the next line.
  new RegExp(String.raw`(^[ \t]*(?:- )?${KEY}:[ \t]+(?:[|>][+-]?\n[ \t]+)?)((?!["'#])\S.*)`, 'gim'),
  // In an environment file an unquoted value may contain any sign.
  new RegExp(String.raw`(^[ \t]*(?:export )?${KEY}=)((?!["'])\S+)`, 'gim'),
  // DB_PASS=…, APP_KEY=…, SECRET_KEY_BASE=…; a path names the file of a key and is no secret.
  new RegExp(
    String.raw`((?:[_.-](?:pass|key|key[_-]base)|\bpass|\bpsk)["']?[ \t]*[:=](?!=)[ \t]*(?!["']?[/~]))${VALUE}`,
    'gi',
  ),
  new RegExp(`((?:${NAMES})${IS})${VALUE}`, 'gi'),
  new RegExp(String.raw`((?<![a-z])auth["']?[ \t]*[:=][ \t]*)${VALUE}`, 'gi'),
  // As Redis and mail servers are spoken to. In small letters it is a line of PAM.
  new RegExp(String.raw`((?<!\w)AUTH[ \t]+(?:(?:PLAIN|LOGIN|XOAUTH2)[ \t]+)?)${VALUE}`, 'g'),
  // Without a digit or a capital inside it is a word, as in "basic authentication".
  /(\b(?:[Bb]asic|BASIC|[Bb]earer|BEARER)[ \t]+)((?=\S*(?:[\d=+/]|[a-z][A-Z]))[\w+/.~-]{8,}=*)/g,
  /(\/\/[^/\s:@]*:)([^/\s@]+)(?=@)/g,
]

/** What somebody wrote into a file by hand may look like a secret: its value is hidden. */
export function masked(text: string): string {
  return hide(text, () => HIDDEN)
}

function hide(text: string, standIn: (value: string) => string): string {
  return patterns.reduce(
    (now, pattern) =>
      now.replace(pattern, (whole: string, name: string, value: string, at: number) =>
        isOpen(now.slice(now.lastIndexOf('\n', at) + 1, at), name, value) ? whole : name + standIn(value),
      ),
    text,
  )
}

/** Values that no secret has, references, and what is hidden already. */
const OPEN =
  /^["']?(\(hidden\b|secret:\/\/|fact:\/\/|(\$\{\{|\}\}|[{[(|>]|\{\}|\[\]|yes|no|on|off|true|false|null|none|basic|digest)["']?$)/i
/** The name services of nsswitch.conf. */
const NAME_SERVICE = /^(files|compat|db|dns|nis|nisplus|ldap|sss|systemd|winbind|hesiod|altfiles|extrausers)$/
const PAM_CONTROL = /^(required|requisite|sufficient|optional|include|substack|\[.*)$/

/** Whether what follows a name that secrets have is none: who may do without a password, where accounts come from, how PAM checks. */
function isOpen(before: string, name: string, whole: string): boolean {
  const value = /^["']/.test(whole) ? whole : whole.replace(/\s[^]*/, '') || whole
  if (OPEN.test(value)) return true
  const key = before + name
  if (/(^|[\s:,)=])(NO)?PASSWD:\s*$/.test(key) && /=/.test(before)) return true
  if (/^\s*passwd:\s*$/.test(key)) return NAME_SERVICE.test(value)
  return /^\s*-?password\s+$/.test(key) && PAM_CONTROL.test(value)
}

/**
 * The old text of a file as it may be shown beside the new one. They are compared before anything is hidden, so a hidden value that will be
 * another one is told from one that stays.
 * @param isPrivate only its owner may read the old text: of that only those lines are shown that the new text has too
 */
export function maskedBefore(before: string, after: string, isPrivate = false): string {
  const marked = (text: string): readonly string[] => hide(text, markOf).split('\n')
  const [old, next] = [marked(before), marked(after)]
  const changes = diffArrays([...old], [...next])
  const added = changes.flatMap(change => (change.added ? change.value : []))
  const forms = new Set(added.map(unmarked))
  const marks = new Set(added.flatMap(line => line.match(MARK) ?? []))
  return changes
    .flatMap(({ added: isNew, removed, value }) => {
      if (isNew) return []
      if (!removed) return value.map(unmarked)
      return value.map(line => {
        if (isPrivate) return line === '' ? line : HIDDEN_LINE
        // With its values hidden it would look like a line of the new text.
        const isTwin = forms.has(unmarked(line))
        return line.replace(MARK, mark => (isTwin || (marks.size > 0 && !marks.has(mark)) ? OTHER : HIDDEN))
      })
    })
    .join('\n')
}

/** How many hidden values, and hidden lines, of an old text the new one does not have. */
export function hiddenChanges(before: string): { readonly values: number; readonly lines: number } {
  return { values: before.split(OTHER).length - 1, lines: before.split(HIDDEN_LINE).length - 1 }
}

const MARK = /\(hidden #[0-9a-f]{64}\)/g

/** Equal for equal values. Never shown nor kept. */
function markOf(value: string): string {
  return `(hidden #${createHash('sha256').update(value).digest('hex')})`
}

function unmarked(line: string): string {
  return line.replace(MARK, HIDDEN)
}
