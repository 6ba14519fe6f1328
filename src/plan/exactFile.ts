/**
 * The prefix of a reference to a secret file that must be copied byte for byte, such as a key store. The usual prefix `file:`
 * strips a trailing newline, and this prefix does not. It occurs only in plans, never in playbooks.
 */
export const EXACT_FILE = 'bytes:'

/** The content of a binary secret file is passed around as this prefix followed by Base64. */
export const BINARY_MARK = 'runbook-base64:'
