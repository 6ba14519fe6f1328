// restic's scripts with the real program, after an interruption and on a host that is set up badly.
import { describe } from 'vitest'
import { CHECK_BLOBS } from '../../../src/products/restic/commands.ts'
import { formatTakeoverTag } from '../../../src/products/restic/savedSets.ts'
import { whyMissing } from '../../support/programs.ts'
import { given, programs } from './resticHost.ts'
import { tryCases } from './shellCases.ts'

/** `spoil FILE` leaves the file as a failed restore does: with a hole, and with its size and time. */
const prepared = `${given}
prepare
spoil() { touch -r "$1" time; dd if=/dev/zero of="$1" bs=1 count=3 conv=notrunc; touch -r time "$1"; }
find_layer() { grep -rl "layer of $1" storage; }
save() { ends 0 save-images /host/pointer '' /host/storage '' 0; export RB_RESTIC_SNAPSHOT=$(id_in pointer); }`

const TAKEOVER_TAG = formatTakeoverTag({
  ...{ cluster: 'site', at: '2026-01-01T00:00:00.000Z', set: 'one' },
  ...{ successor: '203.0.113.1:22 203.0.113.2:22', replaced: ['198.51.100.1:22 198.51.100.2:22'] },
})

describe.skipIf(whyMissing('restic', 'perl') !== undefined)('restic', () => {
  tryCases('a half-written layer', { ...programs, 'check-blobs': CHECK_BLOBS }, `${prepared}\npush a`, {
    'is completed, although it has its size and time': `save; layer=$(find_layer a); spoil $layer
      ends 0 fetch-blobs '' /host/storage; has $layer 'layer of a'; never warning err`,
    'of another set is set aside, and a whole one stays': `save; push b; push c; layer=$(find_layer b); whole=$(find_layer c); spoil $layer
      ends 0 fetch-blobs '' /host/storage; says RB0574; gone $layer; has $whole 'layer of c'`,
    'is set aside before an archive is unpacked': `push b; layer=$(find_layer a); whole=$(find_layer b); spoil $layer
      ends 0 check-blobs '' /host/storage; gone $layer; has $whole 'layer of b'
      mkdir new; ends 0 check-blobs '' /host/new; never . err`,
    'does not stay after a read error': `layer=$(find_layer a); save; spoil $layer
      pack=$(restic find --json --show-pack-id --blob $(basename \${layer%/data}) | sed -n 's/.*belongs to pack //p')
      rm -f repository/data/*/$pack; ends 3 fetch-blobs '' /host/storage; gone $layer`,
  })

  tryCases(
    'a half-written volume',
    programs,
    `${prepared}\nput volumes/v/_data/f content; ln volumes/v/_data/f volumes/v/_data/g; ends 0 save-volume v; export RB_RESTIC_SNAPSHOT=$(id_in out)`,
    {
      'is completed, although its files have their sizes and times': `mkdir volumes/new; cp -a volumes/v volumes/new/restoring; spoil volumes/new/restoring/_data/f
      ends 0 fetch-volume new /host/v.tar /_data; diff -r volumes/v volumes/new`,
      'is not taken for an earlier download': `: >v.tar; export RB_RESTIC_REUSES=yes
      (RESTIC_PASSWORD=other; ends 3 fetch-volume new /host/v.tar /_data)
      ends 0 fetch-volume new /host/v.tar /_data; diff -r volumes/v volumes/new`,
    },
  )

  tryCases(
    'a copy of the repository',
    programs,
    `${prepared}
    cp -R repository second; ends 0 save-output a.dump head -c 100000 /dev/urandom; id=$(id_in out); tree=$(sed -n 's/.*"tree":"\\([0-9a-f]*\\).*/\\1/p' out)
    copy() { RESTIC_REPOSITORY=/host/second; RESTIC_FROM_PASSWORD=secret restic copy --from-repo repository; }`,
    {
      'has the snapshots of new and old sets, unless a repair has dropped their data': `copy; restic tag --add keep
      for content in $tree 100000; do
        rm -rf a home/found; ends 0 open read $id:$content; (export RB_RESTIC_SNAPSHOT=$id:$content; ends 0 fetch-file /host/a /a.dump)
      done
      find second/data -size +90k -delete; restic repair index; restic repair snapshots --forget
      ends 3 open read $id:$tree; ends 3 open read $id:100000`,
      "has a set's files, which are read without a lock": `printf 'file empty\\nfile set.json\\nAAH/\\n' | tee sent >upload
      RB_RESTIC_PART=site/set; ends 0 save-set /host/upload one; gone upload home/set; copy; rmdir second/locks; : >second/locks
      ends 0 list-sets other; never . out; ends 0 list-sets site; says ' set=one$'
      ends 0 print-set $(head -c 64 out) one; grep . out | diff - sent`,
      'has the takeover in the tags of a set': `echo 'file empty' >upload; RB_RESTIC_TAGS=set=one,${TAKEOVER_TAG}
      RB_RESTIC_PART=site/set; ends 0 save-set /host/upload one; copy; ends 0 list-sets site; says '[ ,]${TAKEOVER_TAG}'`,
    },
  )

  tryCases('a dump', programs, prepared, {
    'is ended when restic cannot write': `stub restic "TMPDIR=/host/missing exec $real \\"\\$@\\""
      ends 3 timeout -s KILL 10 save-output a.dump sh -c 'cat /dev/urandom; : >ended'; says /missing
      until [ -e ended ]; do /bin/sleep 0.1; done; count snapshots 0; count locks 0`,
    'whose shell is killed gets no pointer': `ends 1 save-output a.dump sh -c 'echo half; kill -9 $PPID'; never snapshot/1 out`,
  })

  tryCases("the host's variables", programs, prepared, {
    'name neither password nor repository': `put own other; export RESTIC_PASSWORD_FILE=/host/own RESTIC_REPOSITORY_FILE=/host/own RESTIC_COMPRESSION=odd
      ends 0 open write; never RB0573 err
      unset RESTIC_PASSWORD_FILE; export RESTIC_PASSWORD_COMMAND='echo other'; ends 0 open write`,
    "leave the playbook's alone": `export RESTIC_COMPRESSION=odd RB_RESTIC_SECRETS='RESTIC_COMPRESSION RESTIC_PASSWORD'
      stub restic 'echo $RESTIC_COMPRESSION >seen'; ends 0 open write; has seen odd`,
    'still open a repository that 0.5.0 has created with them': `put own secret; export RESTIC_PASSWORD=other RESTIC_PASSWORD_FILE=/host/own
      ends 0 open read; says RB0573
      put own third; ends 3 open read; says 'password does not open'; never RB0573 err`,
    "give way to the playbook's password at the next backup": `put own secret; export RESTIC_PASSWORD=other RESTIC_PASSWORD_FILE=/host/own
      ends 0 open write; never RB0573 err
      unset RESTIC_PASSWORD_FILE; ends 0 open read`,
  })

  tryCases('a repository in a folder', programs, `${prepared}\npush a; put volumes/v/_data/f one`, {
    "gets a warning on the host's own disk, at each backup": `stub df 'echo; echo /dev/sda1 9'; ends 0 open write; says RB0572
      RESTIC_REPOSITORY=local:/host/repository; ends 0 open write; says RB0572; ends 0 open read; never RB0572 err`,
    'gets a warning on the disk of the data': `stub df 'echo; case $2 in /host/repository | /host/storage) echo /dev/sdb 9 ;; *) echo /dev/sda1 9 ;; esac'
      ends 0 open write; never RB0572 err; ends 0 save-volume v; never RB0572 err; save; says RB0572`,
  })
})
