/**
 * The start of a secret reference to a file that must arrive byte for byte, such as a key store. Unlike with `file:`, a final
 * line break stays. Only plans have such references.
 */
export const EXACT_FILE = 'bytes:'

/** The start of such a secret's value if the file is no text. Base64 follows. */
export const BINARY_MARK = 'runbook-base64:'
