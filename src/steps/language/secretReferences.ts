import { visitNestedObjects } from '../../plan/collections.ts'

/** Matches a quoted secret reference, such as "env:TOKEN", even outside a call of `secret()`. */
const QUOTED_ENV_FILE_OR_AGE_REFERENCE =
  /(?:"|')(env:[A-Za-z_]\w*|file:(?!\/\/)[^"'\\]+|age:[^\s"'\\]+)(?:\\?"|')/g
/** Matches a `cmd:`, `prompt:` or `age:` reference only inside `secret()`, because ordinary text can start that way too. */
const SECRET_CALL = /\bsecret\(\s*(["'])((?:age|cmd|prompt):[^\\\n]+?)\1\s*\)/g

/** Lists the secrets that parts of a playbook may use, without evaluating their expressions. */
export function findMentionedSecrets(parts: readonly unknown[]): readonly string[] {
  const allText = JSON.stringify(parts)
  if (!allText.includes('secret(')) return []
  const quoted = [...allText.matchAll(QUOTED_ENV_FILE_OR_AGE_REFERENCE)].map(
    ([, reference = '']) => reference,
  )
  const otherCallArguments = listCmdPromptAndAgeArgsOfSecretCalls(parts).filter(one => !quoted.includes(one))
  return [...quoted, ...otherCallArguments]
}

function listCmdPromptAndAgeArgsOfSecretCalls(parts: readonly unknown[]): readonly string[] {
  const references = new Set<string>()
  visitNestedObjects(parts, object => {
    for (const text of Object.values(object).filter(value => typeof value === 'string'))
      for (const [, , reference = ''] of text.matchAll(SECRET_CALL)) references.add(reference)
  })
  return [...references]
}
