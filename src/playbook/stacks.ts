type SecretReference = { readonly secret: string }
type ByName<Value> = { readonly [name: string]: Value }

/** A stack of swarm services, as the playbook declares it. */
export interface StackSpec {
  readonly name: string
  /** The Compose files, with their paths relative to the playbook. */
  readonly files: readonly { readonly path: string; readonly text: string }[]
  /** The `env_file`s and the files of configs, by the paths that the Compose files give. */
  readonly namedFiles: ByName<NamedFile>
  /** The keys of `namedFiles` that Docker's client reads on the manager. */
  readonly envFiles: readonly string[]
  readonly variables: ByName<string>
  readonly secretVariables: ByName<SecretReference>
  /** Contents by the secret's key in the Compose files. */
  readonly secrets: ByName<SecretReference>
  /** Logins by the registry's name. */
  readonly logins: ByName<{ readonly username: string; readonly password: SecretReference }>
  readonly timeoutSeconds: number
}

export type NamedFile =
  | { readonly file: string; readonly sha256: string; readonly text: string }
  | { readonly unusable: string }
