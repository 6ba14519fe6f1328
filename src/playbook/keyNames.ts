import type { Path } from './placed.ts'

/** Text for errors about an invalid key in a playbook: what the key names, and which characters it may contain. */
interface KeyNames {
  readonly of: string
  readonly form: string
}

const MAPPINGS: readonly (KeyNames & { readonly at: RegExp })[] = [
  {
    at: /^hosts$/,
    of: 'a host',
    form: "letters, digits, '_', '-' and '.', beginning and ending with a letter or digit, as in 'm1'",
  },
  {
    at: /\.servedBy$/,
    of: 'a member',
    form: "letters, digits and . _ -, beginning with a letter or digit, as in 'r1'",
  },
  {
    at: /^registry\.users$/,
    of: 'a user',
    form: "letters, digits and . _ @ $ + -, beginning with a letter or digit, as in 'alice'",
  },
  {
    at: /\.labels$/,
    of: 'a label',
    form: "letters, digits and . _ -, beginning and ending with a letter or digit, as in 'com.example.zone'",
  },
  {
    at: /^ucp\.config$/,
    of: "a table in UCP's TOML configuration",
    form: "letters, digits, '_' and '.', as in 'auth.sessions'",
  },
  {
    at: /^ucp\.config\./,
    of: 'a UCP setting',
    form: "letters, digits and '_', as in 'lifetime_minutes'",
  },
]

export function findKeyNamingRule(path: Path): KeyNames | undefined {
  return MAPPINGS.find(({ at }) => at.test(path.join('.')))
}
