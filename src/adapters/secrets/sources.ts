export interface SecretSources {
  readonly env: NodeJS.ProcessEnv
  /** The playbook's folder. `file:` paths are relative to it, and `cmd:` commands run in it. */
  readonly folder: string
}

export type SecretResult = { readonly value: string } | { readonly error: string }
