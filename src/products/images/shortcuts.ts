import type { Shortcut } from '../../plan/shortcut.ts'
import { isFromKnownEngine, REQUIRE_STANDARD_SOCKET, SOCKET_CURL } from '../docker/engineApi.ts'
import { FIND_IMAGE_LIST } from './scripts.ts'

const URL_PREFIX = 'http://localhost/images/'
const URL_SUFFIX = '/json'

/**
 * Checks which of the images for installer $1 are on this host, by printing the Engine API's response headers for each image.
 * Further arguments are passed to curl.
 */
const INSPECT_LISTED_IMAGES = `${REQUIRE_STANDARD_SOCKET}
${FIND_IMAGE_LIST}
[ -f "$list" ] || exit 3
shift
while read -r name || [ -n "$name" ]; do
  [ -z "$name" ] || set -- "$@" --output /dev/null "${URL_PREFIX}$name${URL_SUFFIX}"
done <"$list"
exec ${SOCKET_CURL} --dump-header - "$@"`

/** Calls the Engine API to check which of an installer's images the host has. Gives the same result as running `listScript`. */
export function inspectListedImagesViaApi(installerImage: string): Shortcut {
  return {
    curl: ['sh', '-c', INSPECT_LISTED_IMAGES, 'runbook-images-api', installerImage],
    urls: [],
    convertResponsesToExit(responses) {
      if (!responses.every(response => isFromKnownEngine(response) && [200, 404].includes(response.status)))
        return undefined
      const missing = responses
        .filter(({ status }) => status === 404)
        .map(({ url }) => url.slice(URL_PREFIX.length, -URL_SUFFIX.length))
      return {
        code: missing.length === 0 ? 0 : 1,
        stdout: `listed=${responses.length}\n${'there\n'.repeat(responses.length - missing.length)}`,
        stderr: missing.map(name => `Error: No such image: ${name}\n`).join(''),
      }
    },
  }
}
