/** Returns a shell command that gives a new file the SELinux label of the file that it will replace, if that has one. It never fails. */
export function keepLabel(oldFile: string, newFile: string): string {
  return `chcon --reference="${oldFile}" -- "${newFile}" 2>/dev/null || :`
}
