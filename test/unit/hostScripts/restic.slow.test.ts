// restic's scripts with the real program.
import { quote } from '../../../src/plan/quote.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Command } from '../../../src/plan/step.ts'
import type { ResticSpec } from '../../../src/playbook/restic.ts'
import { type BackupDestination, buildCaptureStep } from '../../../src/procedures/backup/data.ts'
import { buildResticCommand } from '../../../src/products/restic/commands.ts'
import { describe } from 'vitest'
import { whyMissing } from '../../support/programs.ts'
import { given, programs } from './resticHost.ts'
import { tryCases } from './shellCases.ts'

const restic: ResticSpec = {
  ...{ repository: { secret: 'env:LOCATION' }, password: { secret: 'env:PASSWORD' }, env: {} },
  ...{ options: [], mayDelete: true, folder: '/host/home' },
}

const exportVariables = ({ env = {} }: Command): string =>
  `export ${Object.entries(env)
    .map(([name, value]) => `${name}=${quote(showValue(value))}`)
    .join(' ')}`

function buildDumpCommand(env: { readonly [name: string]: string }): Command {
  const destination = { spec: { restic }, set: { set: 'one', cluster: 'site', swarm: { clusterId: 'id' } } }
  const part = { name: 'a', file: 'a.dump', how: 'dump', host: 'h', unit: 'rows' } as const
  const { run } = buildCaptureStep(destination as BackupDestination, part, { argv: [], env })
  return run.find(op => 'capture' in op)?.capture ?? { argv: [] }
}

/** A restic that notes its calls, prints the file `answer`, and ends with `$CODE`. */
const standIn = { ...programs, restic: 'echo "$*" >>/host/calls; cat /host/answer; exit ${CODE:-0}' }
const SUMMARY = `put answer '{"message_type":"summary","snapshot_id":"0123"}'`

tryCases('a backup with restic', standIn, `${given}\n${SUMMARY}; put volumes/v/_data/f one`, {
  'fails if restic fails without naming a file, or names no snapshot': `export CODE=3; ends 3 save-volume v; never snapshot/1 out
    CODE=0; : >answer; ends 3 save-output a.dump true; says 'reported no snapshot id'`,
  'waits for a volume that must be unused': `stub docker 'echo web'; stub seq 'echo 1'
    ends 3 save-volume v stopped; says 'still in use by web'; gone calls`,
  'refuses a storage that is not mounted': `mkdir storage
    for replica in '' dtr1; do ends 3 save-images /host/pointer "$replica" /host/storage shared 0; says 'not mounted'; done`,
  'refuses blobs behind a symbolic link': `push team/a; mv $v2/blobs disk; ln -s /host/disk $v2/blobs
    ends 3 save-images /host/pointer '' /host/storage '' 0; says 'symbolic link'`,
  "waits for NFS only if a tag is new, and only for the mount's own time": `stub sleep 'printf "$1 " >>/host/waits'
    night() { ends 0 save-images /host/pointer '' /host/storage '' 60; }
    push a; night; night; push b; stub findmnt 'echo rw,acdirmax=1'; night
    push c; stub findmnt 'echo rw,acregmax=1,acdirmax=2'; night; has waits '60 60 2 '`,
  'leaves no pointer to images that were not saved': `push team/a; export CODE=1
    ends 3 save-images /host/pointer '' /host/storage '' 0; gone pointer`,
  'leaves the index of an append-only repository alone': `put home/unfinished ''; RB_RESTIC_MAY_DELETE=; ends 0 open write; never repair calls`,
  'warns of a volume that has changed meanwhile': `put answer '{"message_type":"summary","snapshot_id":"0123","struct_type":"node"}'
    stub restic '/bin/sleep 0.05; echo two >/host/volumes/v/_data/f; cat /host/answer'; ends 0 save-volume v; says 'RB1452.*: ./f'`,
  'reads a restored file again that has changed and kept its time': `put volumes/v/runbook-restored id; /bin/sleep 0.05; touch -d @5 volumes/v/_data/f
    save-volume v || :; grep -q backup calls; never ignore-inode calls`,
  'is not counted as empty if its snapshot cannot be listed':
    'ends 1 save-volume v; never count err; never snapshot/1 out',
  'waits for the job of an earlier backup': `stub flock '[ $1 != -n ] && echo waited >>/host/calls'; ends 0 save-output a.dump true; [ "$(head -n 1 calls)" = waited ]`,
  'that breaks off has its uploads indexed by the next': `export CODE=1; ends 3 save-volume v; CODE=0; ends 0 open write; says 'reusing the data'`,
  'of DTR has the blobs, and the tags in an archive of their own': `push team/a; stub restic 'echo "$*" >>/host/calls; cp /host/home/links.tar /host; cat /host/answer'
    ends 0 save-images /host/pointer dtr1 /host/storage shared 0; grep -q 'v2/blobs /host/home/links.tar' calls
    tar -tf links.tar >names; grep -q tags/1/current/link names; never blobs names`,
  'calls no snapshot unreadable if the repository is away': `stub restic '[ ! -e away ] || exit 1; echo 0123; case $* in *" check") : >away; echo repository contains errors >&2; exit 1 ;; esac'
    ends 3 check 0 0123; says '^errors'; never unreadable out`,
  'is checked with the share of data that was asked for': `ends 0 check 10; grep -q 'check --read-data-subset=10%' calls`,
})

tryCases('a download from restic', standIn, `${given}\nput answer new`, {
  'needs each of its snapshots, and no lock': `ends 3 open read new other; says 'no snapshot other'
    ends 0 open read new; [ "$(grep -vc -e --no-lock calls)" = 0 ]`,
  'that breaks off leaves no file for the next step to take': `export CODE=1; ends 3 fetch-file /host/spool/a /a; gone spool/a spool/a.part`,
  'replaces an older file, unless it follows a step that has fetched it': `put a old; (export RB_RESTIC_REUSES=yes; ends 0 fetch-file /host/a /a); has a old
    ends 0 fetch-file /host/a /a; has a new`,
  'of a volume that breaks off does not count as done': `put volumes/v/restoring/_data/half ''; export CODE=1
    ends 3 fetch-volume v /host/v.tar /_data; gone v.tar`,
  'of blobs marks the storage before it begins': `mkdir storage; export CODE=1; ends 3 fetch-blobs '' /host/storage '' begun; [ -e storage/begun ]`,
  'of a repository without blobs brings none of the others': `put $v2/repositories/a/_manifests/tags/x ''; tar -C storage -cf links.tar docker
    ends 0 fetch-blobs '' /host/storage '' '' /host/links.tar a; gone calls`,
  'of blobs that breaks off fails': `mkdir storage; export CODE=1; ends 3 fetch-blobs '' /host/storage`,
})

describe.skipIf(whyMissing('restic', 'perl') !== undefined)('restic', () => {
  tryCases('a repository', programs, given, {
    'is created only when that is allowed, and opens only with its password': `ends 3 open write; says 'finds no restic repository'; gone repository
      ends 0 open create; says created
      export RESTIC_PASSWORD=other; ends 3 open create; says 'password does not open'; count keys 1`,
    'whose location is a secret is named by its reference': `${exportVariables(buildResticCommand(restic, 'open', []))}
      export RESTIC_REPOSITORY=rest:https://me:hidden@example.com; stub restic 'exit 10'
      ends 3 open write; says env:LOCATION; never hidden err
      stub restic 'case $* in *cat*) exit 10 ;; esac'; ends 0 open create; says created; never hidden out`,
    'is freed of a stale lock, and not of a living one': `prepare
      mkfifo pipe; "$real" backup --stdin <pipe >/dev/null & exec 8>pipe
      until count locks 1; do /bin/sleep 0.1; done
      ends 3 check 0; says 'another job has locked'
      kill -9 $!; wait $! || :; count locks 1
      ends 0 check 0; count locks 0`,
    'that is full is called so': `stub restic 'echo "Fatal: unable to save snapshot: write x: no space left on device" >&2; exit 1'
      ends 3 save-output a.dump echo rows; says 'is full'; never snapshot out`,
    'names the snapshot that has lost data': `prepare
      ends 0 save-output a.dump echo rows; whole=$(id_in out)
      ends 0 save-output a.dump head -c 100000 /dev/urandom; damaged=$(id_in out)
      find repository/data -size +90k -delete
      ends 0 check 0 $whole $damaged 0123
      grep . out >lines; has lines "$(printf 'missing 0123\\nerrors\\nunreadable %s' $damaged)"`,
    'forgets the snapshots of a removed set, unless another set names them, and makes up for a failure': `prepare
      ends 0 save-output a.dump echo one; ends 0 save-output b.dump echo copied; id_in out >named
      (export RESTIC_PASSWORD=other; ends 3 forget set=one <named); count snapshots 2
      ends 0 forget set=two <named; says freed; has named "$(ls repository/snapshots)"`,
    'keeps the snapshots of other sets and clusters': `prepare; echo 0123 >named
      RB_RESTIC_TAGS=set=one,cluster=theirs; ends 0 save-output a.dump echo theirs; theirs=$(id_in out)
      RB_RESTIC_TAGS=set=one,cluster=ours; ends 0 save-output a.dump echo ours
      ends 0 forget <named; count snapshots 2
      ends 0 forget set=one,cluster=ours <named; [ "$(ls repository/snapshots)" = $theirs ]`,
    'is pruned only after something was forgotten, and again if that has failed': `echo 0123 >named
      stub restic 'echo "$*" >>/host/calls; cat /host/answer; case $* in *prune*) [ ! -e /host/fails ] ;; esac'
      echo '[]' >answer; ends 0 forget set=one <named; never prune calls
      printf '[{"id":"%064d"}]\\n' 1 >answer; : >fails; ends 3 forget set=two <named
      echo '[]' >answer; rm fails calls; ends 0 forget set=three <named; grep -q prune calls
      rm calls; ends 0 forget set=four <named; never prune calls`,
    'that hangs like a lost NFS export ends check and forget': `stub restic 'trap "" TERM; exec /bin/sleep 25'; echo 0123 >named
      stub timeout "exec $(command -v timeout) \\$(echo \\"\\$*\\" | sed 's/^-k 10/-k 0.5/; s/90/0.5/')"
      ends 3 check 0; says 'does not answer'; ends 3 forget set=one <named; says 'does not answer'`,
    'prints a line for each advance of a check, and none while it stands still': `stub restic 'case $* in *check*) for count in 1 2 2 2 3; do echo "[0:$((time += 10))] $count / 9 packs"; done ;; esac'
      ends 0 check 100; [ $(wc -l <out) = 3 ]; never . out`,
  })

  tryCases('a dump', programs, `${given}\nprepare`, {
    'comes back, keeps its count last, and sees no secret of restic': `ends 0 save-output a.dump sh -c 'echo "rows$RESTIC_PASSWORD"; echo count 7 >&2'
      [ "$(tail -n 1 err)" = 'count 7' ]
      export RB_RESTIC_SNAPSHOT=$(id_in out); ends 0 fetch-file /host/spool/a /a.dump; has spool/a rows; mode spool/a 600`,
    'has its own variables, also under names that restic uses': `${exportVariables(buildDumpCommand({ RESTIC_PASSWORD: "it's own", RESTIC_COMPRESSION: 'no-such' }))}
      export RESTIC_REPOSITORY=/host/repository; [ "$RESTIC_PASSWORD" = secret://env:PASSWORD ]; export RESTIC_PASSWORD=secret
      ends 0 save-output a.dump sh -c 'echo "$RESTIC_PASSWORD $RESTIC_COMPRESSION" | tee /host/seen'; has seen "it's own no-such"`,
    'that fails half way makes no snapshot': `ends 5 save-output a.dump sh -c 'echo half; echo why >&2; exit 5'; says why; count snapshots 0`,
    'that is empty is refused': `ends 3 save-output a.dump true; says 'printed nothing'; never snapshot/1 out`,
  })

  tryCases(
    'a volume',
    programs,
    `${given}\nprepare; put 'volumes/v/_data/a [1]/f' one; put volumes/v/_data/g two`,
    {
      'comes back with its links and its own mode, whole or in part': `ln -s g volumes/v/_data/link; chmod 2750 volumes/v/_data
      ends 0 save-volume v; says 'count 3'; export RB_RESTIC_SNAPSHOT=$(id_in out)
      ends 0 fetch-volume new /host/spool/v.tar /_data; diff -r volumes/v volumes/new; mode volumes/new/_data 2750; tar -xf spool/v.tar
      ends 0 fetch-volume part /host/spool/v.tar /_data 'a [1]'; has 'volumes/part/_data/a [1]/f' one; gone volumes/part/_data/g
      ends 3 fetch-volume none /host/spool/none.tar /_data h; says "no path 'h'"; gone volumes/none
      export RB_RESTIC_REUSES=yes RESTIC_PASSWORD=other; ends 0 fetch-volume new /host/spool/v.tar /_data; ends 3 fetch-volume none /host/spool/v.tar /_data`,
      'is saved with its files if its folder is a symbolic link': `mv volumes/v/_data disk; ln -s /host/disk volumes/v/_data
      ends 0 save-volume v; says 'count 2'; export RB_RESTIC_SNAPSHOT=$(id_in out)
      ends 0 fetch-volume new /host/spool/v.tar "$(sed -n 's/.*"path":"\\([^"]*\\)".*/\\1/p' out)"; [ ! -L volumes/new/_data ]; diff -r disk volumes/new/_data`,
      'is not saved without a file that cannot be read': `stub restic 'echo "{\\"message_type\\":\\"error\\",\\"error\\":{\\"message\\":\\"read g: input/output error\\"}}" >&2; exit 3'
      ends 3 save-volume v; says input/output; never snapshot/1 out`,
      'may lack a deleted file, but no unreadable one beside it': `report() { echo '{"message_type":"error","error":{"message":"'"$1"'"}}' >>errors; }
      stub restic "$real \\"\\$@\\" || exit; case \\"\\$*\\" in *backup*) cat /host/errors >&2; exit 3 ;; esac"
      report 'lstat h: no such file or directory'; ends 0 save-volume v; says snapshot/1
      report 'read g: input/output error'; ends 3 save-volume v; never snapshot/1 out`,
      'ignores inodes only right after a restore': `stub restic "echo \\"\\$*\\" >>/host/calls; exec $real \\"\\$@\\""
      /bin/sleep 0.05; put volumes/v/runbook-restored id
      ends 0 save-volume v; grep -q ignore-inode calls; rm calls
      ends 0 save-volume v; never ignore-inode calls`,
    },
  )

  tryCases('images', programs, `${given}\nprepare; push team/a; push team/a/nested; push team/b`, {
    'that are pushed during the backup leave no tag in it, and one repository comes back alone': `mv storage before; push team/late; mv storage late; mv before storage
      stub restic "case \\"\\$*\\" in *backup*) cp -r /host/late/docker/registry/v2/repositories /host/$v2 ;; esac; exec $real \\"\\$@\\""
      ends 0 save-images /host/pointer '' /host/storage '' 0; gone home/links.tar
      export RB_RESTIC_SNAPSHOT=$(id_in pointer); ends 0 fetch-file /host/links.tar /host/home/links.tar
      tar -tf links.tar >names; grep -q team/b/_manifests/tags/1/current/link names; never team/late names
      mkdir new
      ends 0 fetch-blobs '' /host/new '' '' /host/links.tar team/a; tar -tf links.tar >names; grep -q team/a/_manifests/tags names; never nested names
      grep -rq 'layer of team/a' new; [ $(find new -name data | wc -l) = 2 ]
      find new -name data -exec sh -c 'dd if=/dev/zero of=$0 bs=1 count=3 conv=notrunc' {} ';'
      ends 0 fetch-blobs '' /host/new; diff -r new/docker/registry/v2/blobs $v2/blobs`,
    'that lose a layer during the backup fail it': `stub restic "grep -rl 'layer of team/b' /host/storage | xargs -r rm; exec $real \\"\\$@\\""
      ends 3 save-images /host/pointer '' /host/storage '' 0; says 'layers of team/b.* were deleted'; gone pointer`,
    'that an interrupted backup has uploaded are not sent again': `head -c 3000000 /dev/urandom >$v2/blobs/large
      ends 0 save-images /host/pointer '' /host/storage '' 0
      rm -f repository/index/* repository/snapshots/*; : >home/unfinished
      ends 0 save-images /host/pointer '' /host/storage '' 0; says 'reusing the data'; grep -q '"addedBytes":[0-9]\\{1,5\\}}' pointer`,
  })

  describe.skipIf(process.getuid?.() !== 0)('as root, which a change of the user needs', () => {
    tryCases("the registry's user", programs, `${given}\nprepare; push team/a`, {
      "restores the blobs, with root's cache": `ends 0 save-images /host/pointer '' /host/storage '' 0
      rm -f home/cache/*/index/*/*; mkdir new; export RB_RESTIC_SNAPSHOT=$(id_in pointer)
      ends 0 fetch-blobs '' /host/new 5000
      [ "$(find new -name data -uid 5000 | wc -l)" = 2 ]; [ -n "$(find home/cache/*/index -type f)" ]`,
    })
  })

  tryCases('the program', programs, `put new '#!/bin/sh'; sum=$(sha256sum <new | cut -c 1-64)`, {
    'is installed only with its checksum': `cp new other; ends 3 install-restic /host/other 0123; gone bin/restic other
      ends 0 install-restic /host/new $sum; mode bin/restic 755`,
    'does not replace one that runs if it does not run itself': `put bin/restic old; echo false >>new
      ends 3 install-restic /host/new $(sha256sum <new | cut -c 1-64); has bin/restic old`,
    'is unpacked': `bzip2 new; ends 0 install-restic /host/new.bz2 $(sha256sum <new.bz2 | cut -c 1-64); has bin/restic '#!/bin/sh'`,
  })
})
