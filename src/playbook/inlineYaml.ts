import { isObject } from '../plan/check.ts'

const PLAIN_TEXT = /^[\w/~](?:[\w/~.@=+ -]|:(?! ))*(?<![ :])$/
/** Matches strings that need quotes, because YAML 1.1 or 1.2 would read them as a boolean, null or number. */
const OTHER_TYPE = /^(?:true|false|null|~|yes|no|on|off|y|n|0[xo][\da-f]+|[\d_:]+(?:\.\d*)?(?:e[+-]?\d+)?)$/i

/** Formats a value as it is written on one line of a playbook: `{ names: [chrony], state: latest }`. */
export function formatInlineYaml(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatInlineYaml).join(', ')}]`
  if (isObject(value)) {
    const pairs = Object.entries(value).map(
      ([key, member]) =>
        `${/^[a-z]+$/i.test(key) ? key : formatInlineYaml(key)}: ${formatInlineYaml(member)}`,
    )
    return pairs.length === 0 ? '{}' : `{ ${pairs.join(', ')} }`
  }
  if (typeof value !== 'string' || /\p{Cc}/u.test(value)) return JSON.stringify(value)
  return PLAIN_TEXT.test(value) && !OTHER_TYPE.test(value) ? value : `'${value.replaceAll("'", "''")}'`
}
