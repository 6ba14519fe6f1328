// restic's scripts, and the shell functions that give them a repository and images.
import { join } from 'node:path'
import { quote } from '../../../src/plan/quote.ts'
import { showValue } from '../../../src/plan/show.ts'
import { buildResticCommand, INSTALL_PROGRAM } from '../../../src/products/restic/commands.ts'
import { findProgram } from '../../support/programs.ts'

const SCRIPTS = [
  'open',
  'save-output',
  'save-volume',
  'save-images',
  'fetch-file',
  'fetch-volume',
  'fetch-blobs',
  'list-sets',
  'save-set',
  'print-set',
  'check',
  'forget',
] as const

export const programs = {
  ...Object.fromEntries(
    SCRIPTS.map(name => [name, showValue(buildResticCommand(undefined, name, []).argv[2] ?? '')]),
  ),
  'install-restic': INSTALL_PROGRAM.replaceAll('/usr/local/lib/runbook', '/host/bin'),
  curl: `for url; do :; done; [ -d "/host/volumes/\${url##*/}" ] || exec printf ' 404'
    printf '{"Driver":"local","Mountpoint":"/host/volumes/%s/_data"} 200' "\${url##*/}"`,
  docker: 'if [ "$2" = create ]; then mkdir -p "/host/volumes/$3/_data"; else rm -r "/host/volumes/$3"; fi',
}

const REPOSITORY = join(import.meta.dirname, '../../support/fixtures/restic/repository')

/** `prepare` opens an empty repository whose key is cheap. With one that restic has made, each call takes half a second. */
export const given = `export RESTIC_REPOSITORY=/host/repository RESTIC_PASSWORD=secret RB_RESTIC_FOLDER=/host/home RB_RESTIC_MAY_DELETE=yes
export RB_RESTIC_OPTIONS=--retry-lock=1s RB_RESTIC_SECRETS=RESTIC_PASSWORD RB_RESTIC_PART=site/part RB_RESTIC_TAGS=set=one
real=${quote(findProgram('restic') ?? '')}
prepare() { cp -R ${quote(REPOSITORY)} .; (cd repository; mkdir data index locks snapshots); ends 0 open create; }
id_in() { sed -n 's/.*"id":"\\([0-9a-f]*\\)".*/\\1/p' "$1"; }
count() { [ "$(find "repository/$1" -type f | wc -l)" = "$2" ]; }
v2=storage/docker/registry/v2
blob() { sum=$(echo "$1" | sha256sum | cut -c 1-64); put "$v2/blobs/sha256/$(echo $sum | cut -c 1-2)/$sum/data" "$1"; }
link() { mkdir -p "$v2/repositories/$1"; printf "sha256:$sum" >"$v2/repositories/$1/link"; }
push() {
  blob "layer of $1"; link "$1/_layers/sha256/$sum"
  blob '{"layers":[{"digest":"sha256:'$sum'"}]}'; link "$1/_manifests/revisions/sha256/$sum"; link "$1/_manifests/tags/1/current"
}`
