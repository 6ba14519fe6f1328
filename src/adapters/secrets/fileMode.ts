import { chmodSync, statSync } from 'node:fs'

/**
 * Returns an error message if other users can access a secret file. Read-only mounts are exempt, because the mode of
 * Kubernetes and Docker secrets cannot be changed. @see
 * https://kubernetes.io/docs/concepts/configuration/secret/#using-secrets-as-files-from-a-pod
 */
export function findSecretFilePermissionProblem(
  path: string,
  chmod: typeof chmodSync = chmodSync,
): string | undefined {
  const mode = statSync(path).mode & 0o777
  if ((mode & 0o077) === 0) return undefined
  if (isOnReadOnlyMount(path, mode, chmod)) return undefined
  return `${path} is accessible to other users (mode ${mode.toString(8).padStart(4, '0')}); restrict it with chmod 0600`
}

function isOnReadOnlyMount(path: string, currentMode: number, chmod: typeof chmodSync): boolean {
  const attemptHarmlessWrite = (): void => chmod(path, currentMode)
  try {
    attemptHarmlessWrite()
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EROFS'
  }
}

export function describeReadError(path: string, error: unknown): string {
  const code = (error as NodeJS.ErrnoException).code ?? String(error)
  return code === 'ENOENT' ? `there is no file ${path}` : `${path} cannot be read (${code})`
}
