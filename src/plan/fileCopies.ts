/** The only local folder that a playbook's steps can write to, relative to the working directory. */
export const DOWNLOADS_DIR = '.runbook/downloads'

/** The name of the script that reads a file in order to copy it. Simulated hosts recognize the script by this name. */
export const READ_FILE_SCRIPT_NAME = 'runbook-read-file'

/** True for an absolute path without `.`, `..`, empty names or control characters. */
export function isPlainFilePath(path: string): boolean {
  return /^(\/[^/\u0000-\u001f]+)+$/.test(path) && !/\/\.{1,2}(\/|$)/.test(path)
}
