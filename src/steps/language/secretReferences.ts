import { visitNestedObjects } from '../../plan/collections.ts'

/** Matches a quoted secret reference, such as "env:TOKEN", even outside a call of `secret()`. */
const QUOTED_REFERENCE = /(?:"|')(env:[A-Za-z_]\w*|file:(?!\/\/)[^"'\\]+|age:[^\s"'\\]+)(?:\\?"|')/g
/** Matches a `cmd:`, `prompt:` or `age:` reference only inside `secret()`, because ordinary text can start that way too. */
const SECRET_CALL = /\bsecret\(\s*(["'])((?:age|cmd|prompt):[^\\\n]+?)\1\s*\)/g

export function findMentionedSecrets(parts: readonly unknown[]): readonly string[] {
  const allText = JSON.stringify(parts)
  if (!allText.includes('secret(')) return []
  const quotedAnywhere = [...allText.matchAll(QUOTED_REFERENCE)].map(([, reference = '']) => reference)
  const onlyInCalls = listAmbiguousReferencesInCalls(parts).filter(one => !quotedAnywhere.includes(one))
  return [...quotedAnywhere, ...onlyInCalls]
}

function listAmbiguousReferencesInCalls(parts: readonly unknown[]): readonly string[] {
  const references = new Set<string>()
  visitNestedObjects(parts, object => {
    for (const text of Object.values(object).filter(value => typeof value === 'string'))
      for (const [, , reference = ''] of text.matchAll(SECRET_CALL)) references.add(reference)
  })
  return [...references]
}
