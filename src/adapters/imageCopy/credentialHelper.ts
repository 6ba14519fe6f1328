import { execFile } from 'node:child_process'
import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'

const TIMEOUT_MS = 60_000

/**
 * Asks the program `docker-credential-NAME` for the login to a registry.
 * @see https://github.com/docker/docker-credential-helpers#development
 */
export function askCredentialHelper(
  name: string,
  host: string,
): Promise<NonNullable<OpenImageRegistry['login']>> {
  const program = `docker-credential-${name}`
  return new Promise((resolve, reject) => {
    const child = execFile(program, ['get'], { timeout: TIMEOUT_MS }, (error, stdout, stderr) => {
      const answer = parseJson(stdout)
      const username = stringOrEmpty(getProperty(answer, 'Username'))
      const password = stringOrEmpty(getProperty(answer, 'Secret'))
      if (error === null && password !== '') {
        resolve({ username, password })
        return
      }
      // Credential helpers print their errors on stdout. On success they print the password there, so include stdout in the
      // error message only if the helper failed.
      const output = error === null || answer !== undefined ? stderr : `${stderr}\n${stdout}`
      const reason = output.trim().split('\n').at(-1)?.slice(0, 200) ?? ''
      const [message, help] =
        error?.code === 'ENOENT'
          ? [
              `there is no program '${program}' on this machine`,
              'install it, or use --username and --password',
            ]
          : [
              `${program} returned no credentials for ${host}${reason === '' ? '' : `: ${reason}`}`,
              `log in to the cloud, then check with: echo ${host} | ${program} get`,
            ]
      reject(new RegistryError(message, help, { isGeneral: true }))
    })
    child.stdin?.on('error', () => undefined).end(host)
  })
}
