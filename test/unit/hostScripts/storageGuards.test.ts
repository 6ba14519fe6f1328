import { inventoryScript } from '../../../src/products/inventory/script.ts'
import { collectInContainerScript } from '../../../src/products/registry/garbage.ts'
import { setModeScript } from '../../../src/products/registry/storageScripts.ts'
import { buildCompareScript, buildCopyScript } from '../../../src/products/storage/copyScripts.ts'
import { s3Script } from '../../../src/products/storage/scripts.ts'
import { tryCases } from './shellCases.ts'

const BUCKET = `put keys 'key\nsecret'; images() { s3 images https://store.invalid/bucket region no shop <keys; }
lists() { put answer "<ListBucketResult>$1</ListBucketResult>\n200"; ends 0 images; }`
tryCases('a bucket', { s3: s3Script, curl: 'cat answer' }, BUCKET, {
  'has images only beyond the test image': `lists '<Key>v2/repositories/runbook/check/a</Key>'; has out none
lists '<Key>v2/repositories/shop/a</Key>'; has out some`,
  'is not empty if its list goes on': `lists '<IsTruncated>true</IsTruncated>'; has out some`,
  'gets its keys only over a verified connection, and in no argument': `stub curl 'echo "$*" >calls; cat answer'; lists ''; never ' -k \\|secret' calls`,
  'is not empty if the answer is no list': `for text in '<Error/>\n403' '<html/>\n200'; do put answer "$text"; ends 22 images; done`,
})

tryCases("a registry's maintenance", { collect: collectInContainerScript, read_only: setModeScript }, '', {
  'fails with its collector, even after the count': `ends 2 collect sh -c 'echo 3 blobs marked, 1 blobs eligible; printf denied; exit 2'; says denied; has out ''`,
  'invents no count': `ends 0 collect true; says 'did not report'`,
  'switches the read-only mode and nothing else': `config=/etc/docker/registry/config.yml; put $config '    readonly: { enabled: false }\n    other: { enabled: false }'
read_only true; has $config '    readonly: { enabled: true }\n    other: { enabled: false }'`,
})

/** A bucket whose list has the pages `first` and `second`. Transfers end with `$CODE`. */
const move = {
  compare: buildCompareScript('old=/host/old'),
  copy: buildCopyScript('old=/host/old'),
  download: `set -- folder /host/new '' '' all\n${buildCopyScript('old=https://store.invalid/bucket')}`,
  curl: `config=$(tee -a /host/sent); echo "$*" >>/host/calls; for last; do :; done
case $config in *start-after*) cp /host/second "$last" ;; *list-type*) cp /host/first "$last" ;; *) exit \${CODE:-0} ;; esac`,
  mount: 'echo "$*" >>/host/calls; [ "$1" != "$BROKEN" ]',
  umount: '',
}
const MOVE = `v2=docker/registry/v2; put old/$v2/blobs/a/data layer; put old/$v2/blobs/b/data layer
page() { put $1 "<ListBucketResult><Key>$v2/blobs/$2/data</Key><Size>6</Size><IsTruncated>$3</IsTruncated></ListBucketResult>"; }
page first a false; on_bucket() { echo key:secret | $1 s3 https://store.invalid/bucket region no all; }`
tryCases('a move of the storage', move, MOVE, {
  "reads all pages of a bucket's list": `page first a true; page second b false; ends 0 on_bucket compare; says 'files=2 missing=0'`,
  'takes no list that was cut off': `sed -i 's,<IsTruncated.*,,' first; ends 1 on_bucket compare; says 'gave no list'`,
  'fails with an upload': 'export CODE=22; ends 1 on_bucket copy; never copied out',
  'sends its keys only over a verified connection, and in no argument': `ends 0 on_bucket compare; grep -q 'user = "key:secret"' sent; never secret calls; never insecure sent`,
  'downloads no file whose name leads out of the storage':
    'page first a true; page second ../../x false; ends 0 download; grep -q a/data.$ sent; never x/data sent',
  'copies nothing without the mount of its export': `export BROKEN=-t; ends 1 copy nfs store.invalid:/a hard '' all; says 'cannot be mounted'; gone tmp.*`,
  'compares with an export that is mounted read-only': `ends 0 compare nfs store.invalid:/a hard ''; grep -q 'hard,ro ' calls`,
})

/** A registry that answers `STATUS BODY` from the file in `r` that is named like the end of the path. */
const registry = {
  inventory: inventoryScript,
  curl: `config=$(cat); echo "$*" >>calls
case $* in *--get*) echo "$* $config" >>logins; printf '{"token":"t"}\\n200'; exit ;; esac
echo "$config" | sed -n 's/^url = "\\(.*\\)"$/\\1/p' | while read -r url; do
  name=\${url##*/}; read -r status body <"r/\${name%%[?]*}" || status=404
  case $* in *0-0*) echo $status 1 ;; *) printf 'WWW-Authenticate: %s\\n\\n%s\\n@ %s %s\\n' "$CHALLENGE" "$body" $status "$url" ;; esac
done`,
}
const PUSHED = `put r/_catalog '200 {"repositories":["app"]}'; put r/list '200 {"tags":["1"]}'; put r/1 '200 {"layers":[{"digest":"sha256:a"}]}'
take() { echo 'user = "admin:secret"' | ends 0 inventory $1 https://local.invalid hub.invalid "$2" hub all '' "$3"; }`
tryCases('an inventory', registry, PUSHED, {
  "asks for a token only at DTR's own name": `put r/repositories '200 {}'; export CHALLENGE='realm="https://hub.invalid.other.invalid/token",service="dtr"'
take dtr; says '^unlisted'; gone logins; CHALLENGE='realm="https://hub.invalid/token",service="dtr"'; take dtr; says '^end'`,
  'sends its login only to a verified token server, and in no argument': `take v2 https://tokens.invalid; grep -q no-insecure logins; grep -q admin:secret logins; never secret calls`,
  'is not whole without the tags of one repository': `put r/list '500 {}'; take v2; says '^unlisted 500'; never '^end' out`,
  'does not call a tag broken that was being pushed': `stub sleep 'echo 206 >r/sha256:a'; take v2; says '^ok app:1'; never broken out`,
  "needs neither a foreign layer nor a signature's subject": `put r/1 '200 {"layers":[{"digest":"sha256:a","urls":[]}],"subject":{"digest":"sha256:b"}}'
take v2; says '^ok app:1'`,
  'is written to a private file': `take v2 '' spool/tags; mode spool/tags 600; has out ''`,
})
