/** Thrown for an Ansible construct that has no exact runbook equivalent. The message is shown to the user. */
export class UnsupportedError extends Error {}
