import { embedScript } from '../../embed/script.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { LOCAL_LOG_IN, LOG_IN_TO_LOCAL_REPLICA } from '../dtr/scripts.ts'

export const repositoryScript = embedScript('products/acceptance/createRepository.sh')
export const pushScript = embedScript('products/acceptance/push.sh')
const READ_TAG = embedScript('products/acceptance/readTag.sh')

/**
 * Prints the digest of an image tag as `digest D`, or `absent` if the tag does not exist.
 * Arguments: REGISTRY PORT REPOSITORY TAG [EXPECTED-DIGEST]. Stdin: a curl configuration with the login.
 * With an expected digest, the script also prints `same` if the two digests match, and `other` if they do not.
 */
export const tagScript = `${LOG_IN_TO_LOCAL_REPLICA}
${READ_TAG}
echo "digest $digest"
case \${5-} in '') ;; "$digest") echo same ;; *) echo other ;; esac`

const CHECK_IMAGE = embedScript('products/acceptance/checkImage.sh')

/**
 * Pulls an image from the DTR replica on this host and verifies its checksums.
 * Arguments: REGISTRY PORT REPOSITORY TAG-OR-DIGEST.
 * Stdin: a curl configuration with the credentials, which are sent only to the registry's own token endpoint.
 * Prints `digest D blobs N`, `absent` or `broken D`. Exits with 70 if the host has no replica.
 */
export const pullScript = `${LOG_IN_TO_LOCAL_REPLICA}
${READ_TAG}
${CHECK_IMAGE}`

const TEST_LAYER = 'runbook status'
const TEST_LAYER_SHA256 = sha256Hex(TEST_LAYER)

export const clientPullScript = embedScript('products/acceptance/clientPull.sh', {
  TEST_LAYER,
  TEST_LAYER_SHA256,
})

/**
 * Script that tests a pull and a push against the DTR replica on this host, bypassing the load balancer.
 * Its arguments and output are the same as those of `clientPullScript`.
 */
export const replicaTestScript = `actions=$5
${LOCAL_LOG_IN}
${READ_TAG}
${CHECK_IMAGE}
${embedScript('products/acceptance/pushLayer.sh', { TEST_LAYER, TEST_LAYER_SHA256 })}`
