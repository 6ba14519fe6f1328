import { collectInContainerScript } from '../../../src/products/registry/garbage.ts'
import { setModeScript } from '../../../src/products/registry/storageScripts.ts'
import { s3Script } from '../../../src/products/storage/scripts.ts'
import { tryCases } from './shellCases.ts'

const BUCKET = `put keys 'key\nsecret'; images() { s3 images https://store.invalid/bucket region no shop <keys; }
lists() { put answer "<ListBucketResult>$1</ListBucketResult>\n200"; ends 0 images; }`
tryCases('a bucket', { s3: s3Script, curl: 'cat answer' }, BUCKET, {
  'has images only beyond the test image': `lists '<Key>v2/repositories/runbook/check/a</Key>'; has out none
lists '<Key>v2/repositories/shop/a</Key>'; has out some`,
  'is not empty if its list goes on': `lists '<IsTruncated>true</IsTruncated>'; has out some`,
  'is not empty if the answer is no list': `for text in '<Error/>\n403' '<html/>\n200'; do put answer "$text"; ends 22 images; done`,
})

tryCases("a registry's maintenance", { collect: collectInContainerScript, read_only: setModeScript }, '', {
  'fails with its collector, even after the count': `ends 2 collect sh -c 'echo 3 blobs marked, 1 blobs eligible; printf denied; exit 2'; says denied; has out ''`,
  'invents no count': `ends 0 collect true; says 'did not say'`,
  'switches the read-only mode and nothing else': `config=/etc/docker/registry/config.yml; put $config '    readonly: { enabled: false }\n    other: { enabled: false }'
read_only true; has $config '    readonly: { enabled: true }\n    other: { enabled: false }'`,
})
