import { visitNestedObjects } from '../../plan/collections.ts'

/** Matches a quoted secret reference, such as "env:TOKEN", even outside a call of `secret()`. */
const UNAMBIGUOUS_REFERENCE = /(?:"|')(env:[A-Za-z_]\w*|file:(?!\/\/)[^"'\\]+|age:[^\s"'\\]+)(?:\\?"|')/g
/** Matches a `cmd:`, `prompt:` or `age:` reference only inside `secret()`, because ordinary text can start that way too. */
const AMBIGUOUS_REFERENCE_IN_SECRET_CALL = /\bsecret\(\s*(["'])((?:age|cmd|prompt):[^\\\n]+?)\1\s*\)/g

/** Lists the secrets that parts of a playbook may use, without evaluating their expressions. */
export function findMentionedSecrets(parts: readonly unknown[]): readonly string[] {
  const allText = JSON.stringify(parts)
  if (!allText.includes('secret(')) return []
  const references = [...allText.matchAll(UNAMBIGUOUS_REFERENCE)].map(([, reference = '']) => reference)
  visitNestedObjects(parts, object => {
    for (const unescapedText of Object.values(object).filter(value => typeof value === 'string'))
      for (const [, , reference = ''] of unescapedText.matchAll(AMBIGUOUS_REFERENCE_IN_SECRET_CALL))
        if (!references.includes(reference)) references.push(reference)
  })
  return references
}
