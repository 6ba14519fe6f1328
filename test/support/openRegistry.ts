/** The entries under `accept` for a test's registry that has neither TLS nor a login. */
export const OPEN_REGISTRY_ACCEPTS = [
  { code: 'RB1004', reason: 'only the test reaches the registry' },
  { code: 'RB1005', reason: 'only the test reaches the registry' },
]

/** The same as a line of a playbook, with further entries. */
export const acceptOpenRegistry = (...more: readonly object[]): string =>
  `accept: ${JSON.stringify([...OPEN_REGISTRY_ACCEPTS, ...more])}\n`
