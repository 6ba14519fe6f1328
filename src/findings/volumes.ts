import type { HostFindingDocs, FindingDocs } from './doc.ts'

export const DATA_LOST = 'RB1443'
export const ANONYMOUS_DATA = 'RB1450'
export const CHANGED_DURING_COPY = 'RB1452'
export const UNCHECKED_PIPE = 'RB1453'
export const FORMER_COPY = 'RB1455'
export const LOAD_COMPLAINED = 'RB1460'
export const TRIAL_FAILED = 'RB1461'
export const COPY_HAS_LESS = 'RB1463'
export const COUNT_FAILED = 'RB1464'
export const DUMP_LACKS = 'RB1465'
export const COPY_DIFFERS = 'RB1466'
export const NEW_SERVER = 'RB1467'
export const LOGIN_REFUSED = 'RB1468'
export const DATABASE_CHANGED = 'RB1473'
export const MAY_NOT_FIT = 'RB1469'

export const volumeRulesDocs = {
  RB1440: {
    severity: 'error',
    title: "A volume's decision cannot be carried out",
    why: "Each entry under a stack's `volumes` names a volume or the path of a bind mount that a service has, and has exactly one of `database`, `copy`, `dump`, `elsewhere` and `disposable`. Only a local volume that lies on one node can be copied or dumped.",
    fix: 'Correct the entry. For a volume with a driver, or with a copy on each node, write `elsewhere` or `disposable`.',
  },
  RB1472: {
    severity: 'error',
    isRisk: true,
    acceptable: true,
    title: "A stack's files and database are saved at different moments",
    why: 'The application goes on writing between the dump and the copy. After a restore, the database may then name files that are missing, or lack the rows for files that are there. A stack with both must say `stop: true` or `stop: false` beside each `copy`. After that choice, a backup without one stop for all only has this as a note.',
    fix: "Add `stop: true` beside each `copy` of the stack. The services that mount those volumes then stay stopped for the dumps too. A dump that runs in the application's own container cannot be made during its stop: give that volume `copy` and `stop` in place of the dump. If the files need not agree with the database, write `stop: false`.",
  },
} as const satisfies FindingDocs

export const volumeDocs = {
  RB1441: {
    severity: 'warning',
    acceptable: true,
    title: 'A service may start on a node without its data',
    why: 'A local volume lies on one node, and the swarm does not know which. After a release, a crash or a reboot it may start the service on any node that fits, and Docker creates an empty volume there. A service with one replica is pinned by runbook, and gets no warning. That pin is the constraint `NODE.HOSTNAME==HOST`. Deployments and rollbacks keep it, and `restore --to` moves it.',
    fix: "Add the constraint that the warning names, which restarts nothing. If the data is not worth keeping, write `disposable: true` under the stack's `volumes`.",
    sources: ['https://docs.docker.com/engine/swarm/services/'],
  },
  RB1442: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    acceptablePer: 'volume',
    title: 'The plan would part a service from its data',
    why: "The node with the volume is drained or removed, or no longer meets the service's constraints. The service would start with an empty volume on another node. For a volume with `copy` or `dump`, the plan is also refused if a drain would keep its pinned service down, or if its node has left the playbook's lists and does not answer. A recovery that declares a dead node lost only warns.",
    fix: 'To move the data along, make a backup and restore the volume onto the new node with `runbook restore FILE --volume NAME --to HOST`. To let the service wait during an upgrade, tie it to its node by a constraint. To drain the node of a pinned service, or to continue without the data, accept this code for one `apply`, and name the `volume` or the `host` in that entry. After an accepted drain, the service starts elsewhere with an empty volume; it stays down if your own constraint names that node.',
  },
  RB1443: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: "An application's data is lost",
    why: "The swarm records where each volume lies. It is gone from that node, or was created anew or emptied there. A backup is marked if it has such a volume, or less than a tenth of the data that the last backup had, or lacks a volume of that backup. `apply` is refused while a backup has the data, since the service would continue with an empty volume. So is a recovery that lets the wiped node join; without a leader, it can only warn. The record of a backed-up volume outlives `docker stack rm`. After a marked backup, `status` says 'at risk' until the data is restored, or a later backup has it whole.",
    fix: 'Run `runbook status FILE`, which names the backup to restore. For data that shrank, restore the last backup without a mark: `runbook restore FILE --volume NAME`, or `--service NAME`. If no backup has it and its node is gone, `runbook repair FILE` offers to start empty on another node. To continue with what is there, accept this code for one `apply` and one `backup create`. Then delete the entry: it would hide the next loss.',
  },
  RB1444: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service runs on another node than its data',
    why: 'The swarm has moved the service, and Docker has given it a volume with the same name on its new node. The data is still on the old node. What clients have written since is only in the new copy. `apply` is refused if the old copy was seen; otherwise this is a warning.',
    fix: 'Add the constraint for the copy that counts, and apply. If that is the new copy, also accept this code for one `apply`. Nothing deletes the other copy.',
  },
  RB1445: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A volume cannot be backed up',
    why: 'Its node does not answer, its service does not run there, or several nodes use a copy. Only `backup create` reports this.',
    fix: 'Run `runbook status FILE`. To make backups without the volume meanwhile, accept this code.',
  },
  RB1446: {
    severity: 'error',
    blocks: ['restore'],
    title: 'A volume cannot be restored',
    why: "The backup must have the volume, and a node that answers must meet the constraints of the volume's services. A dump is loaded by the playbook's `load` command. A node that has outlived its managers may have newer data, so its engine must run, and the playbook must let the services run there.",
    fix: '`runbook backup list FILE` shows the volumes of each backup. Change the constraints in the Compose file, or bring a node that meets them.',
  },
  RB1447: {
    severity: 'warning',
    acceptable: true,
    title: 'A backup was made with another release',
    why: "A stack whose volume is restored keeps its release: the backup's if the swarm is restored too, and otherwise the one that runs. The data may be of an older schema. A stack with `keep` or with a released value also comes back with a restored swarm as it was. Other stacks get the playbook's release.",
    fix: 'If the running release cannot read the data, return to the older one with `runbook rollback --stack NAME --to NUMBER`. `runbook history` lists the releases.',
  },
  RB1448: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service would get an empty volume in place of its own',
    why: 'Docker cannot rename a volume. With another name in the Compose file, it creates an empty one, and the data stays in the old one.',
    fix: 'Give the volume its old `name` in the Compose file. To start with an empty volume, accept this code for one `apply`, or declare a cache `disposable`.',
  },
  RB1449: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A stopped service might start without its data',
    why: 'A restore that fails leaves the service of a lost volume stopped. A deployment would start it, and a plan with `--only` or `--without` does not see whether the data is back.',
    fix: 'Run `runbook status FILE`, which names the command that finishes the run.',
  },
  RB1450: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service keeps data in an anonymous volume',
    why: 'Where an image has a `VOLUME` and the service mounts nothing at exactly that path, each task gets a new anonymous volume. A named volume one folder above stays empty. The swarm deletes the anonymous volume with its task, so a plan that replaces that task is refused; otherwise this is a warning. Only files that the task has written count, and /tmp, /var/tmp, /run and /var/run do not. Such volumes are seen only on the nodes that a command asks, and `apply --only STACK` asks no worker.',
    fix: 'Move the data before the next deployment. On the node, find the container with `docker ps --all`: after a restart, the data is in an earlier one. Run `docker pause CONTAINER` and `docker volume create STACK_NEW`. Then copy: `docker cp CONTAINER:PATH - | tar -x --strip-components=1 --numeric-owner -C "$(docker volume inspect -f {{.Mountpoint}} STACK_NEW)"`. In the Compose file, mount the volume NEW at PATH. Give NEW the `copy` or `dump` in the playbook, then run `apply` and `backup create`. If the data is not worth keeping, mount a `disposable` volume at PATH, or accept this code.',
    sources: ['https://github.com/moby/moby/issues/37517'],
  },
  RB1451: {
    severity: 'error',
    blocks: ['restore'],
    acceptable: true,
    title: 'A backup or restore would harm data outside of its volume',
    why: "A restore and a copy with `stop: true` stop the volume's services, and the swarm then deletes their anonymous volumes. Also, a dump may belong in part to a mount inside of its volume's folder. That mount is not set aside, so the load may only read it.",
    fix: 'Move data out of an anonymous volume as RB1450 says. Give `dump` and `load` to the volume that has the files of the database. If the other data is not worth keeping, accept this code. A restore then still keeps each anonymous volume as SERVICE.ID.before-TIME; a backup does not.',
    sources: ['https://github.com/moby/moby/issues/37517'],
  },
  RB1452: {
    severity: 'warning',
    title: 'Files changed while they were copied',
    why: 'A copy reads one block after another. If a database writes meanwhile, the copy mixes earlier and later states and may be corrupt, although its checksum is right. Files that are written once, such as uploads, are at worst missing or cut off. The backup records this warning, and RB1473 if it recognizes a database.',
    fix: 'Add `stop: true` beside `copy`, or replace `copy` by `database`, or by `dump` and `load`. Then make a new backup.',
  },
  RB1453: {
    severity: 'warning',
    acceptable: true,
    title: 'A failure before a pipe would go unseen',
    why: 'The pipes of `count`, and of a `dump` or `load` that begins with `set +e`, are checked by `pipefail`, in bash or else in sh. This sh lacks that option, so a pipe ends with 0 even if its first command fails half way. Such a backup replaces no older one and exits with 21, and `status` says AT RISK, until a later one is whole or you accept this code.',
    fix: 'Delete `set +e`, write `A >FILE && B <FILE` in place of `A | B`, or install bash where the command runs.',
  },
  RB1454: {
    severity: 'error',
    blocks: ['apply'],
    isRisk: true,
    acceptable: true,
    title: 'Two tasks of a service would write to one volume',
    why: "With `order: start-first`, the new task starts while the old one still runs. A database's lock file does not stop the second server, because each container has its own process ids. Two servers on one data folder corrupt it. This is only a warning unless the service is a server with `database` or `dump`.",
    fix: 'Use `order: stop-first`, which is the default. If several processes may share the files, as with uploads, accept this code.',
    sources: ['https://docs.mirantis.com/mke/current/ops/deploy-apps-swarm/interlock/single_deployment.html'],
  },
  RB1470: {
    severity: 'warning',
    acceptable: true,
    title: 'A release gives a declared database another major version',
    why: "PostgreSQL does not start on the files of another major version. The other servers convert their files, and the older version may then refuse them, so a rollback does not help. The version is read from the image's tag. Such a release counts as irreversible, and needs a recent backup (RB0869). If the tags do not tell and the version is the same, accept this code.",
    fix: 'Make a backup first. For PostgreSQL, stop the writers before it, apply, and load the dump with `runbook restore FILE --volume NAME`. The service must not have `failure_action: rollback` meanwhile. From version 18 on, the official image wants its volume at `/var/lib/postgresql`.',
    sources: ['https://www.postgresql.org/docs/current/upgrading.html'],
  },
  RB1471: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A release changes the password of a declared database',
    why: 'The official images read their passwords only when they set up an empty volume. The server keeps the old password, while its clients and the backups get the new one.',
    fix: 'Set the new password in the running server, as the error shows, and at once apply with this code accepted: in between, clients cannot open new connections. Then delete the entry under `accept`. Before a rollback of that release, set the old password again.',
    sources: ['https://hub.docker.com/_/postgres', 'https://hub.docker.com/_/mariadb'],
  },
  RB1455: {
    severity: 'warning',
    acceptable: true,
    title: 'A former node has later data than the restored backup',
    why: 'The volume was restored on another node while this one was away. What was written between the backup and the outage is only in the old copy. runbook cannot look at a host that has left the playbook.',
    fix: "On the old node, start the service's image on the old copy, export the later rows or files, and add them to the live service. Then run `docker volume rm NAME` there, or remove the node.",
  },
  RB1456: {
    severity: 'warning',
    means: 'releaseLost',
    title: 'A restore takes back a later release',
    why: 'Tasks that have outlived the managers run another image than the restore gives their service. Only the managers kept the rest of that release. `runbook repair` deploys the playbook only if its images are those that run, and otherwise keeps the release of the backup.',
    fix: 'If the checkout is old, run `git pull` before the restore. Otherwise deploy the release again afterwards: `runbook status` names it until then.',
  },
  RB1460: {
    severity: 'warning',
    title: 'A load has printed errors, and has gone on',
    why: 'Without `-v ON_ERROR_STOP=1`, psql skips each statement that fails and ends with 0. The rows may be back while a role, a grant or an index is missing. `pg_dump` leaves out roles.',
    fix: "Read all its lines in the run's output.log, and create what is missing. Then write `database` in place of `dump` and `load`, or correct them, and make a new backup.",
  },
  RB1461: {
    severity: 'error',
    blocks: [],
    title: 'A volume or service did not come back in a test restore',
    why: 'Its checksum is right, but its dump could not be loaded, its service did not start again with the data, or the data was missing or corrupt. The message names the cause, and output.log of the run has all lines. The live data is untouched. A `copy` also fails if it has a database that changed meanwhile. `status` reports the failure until that backup or a later one passes. `restore` takes the volume from an older backup, and warns if it has to use this copy. A copy that loaded and is only "not whole" is reported too, but `restore` still takes it: see RB1465 and RB1466.',
    fix: 'For PostgreSQL, MariaDB, MySQL, Redis, Valkey, MongoDB and SQLite, write `database: NAME` in place of your own commands or `copy`. Mount the volume at the very path at which the image keeps its data. A health check must pass without other services. For a declared service, correct `dump`, `load` or `trial`. Then run `runbook backup create FILE` and `runbook backup trial FILE`. If you have changed only `load` or the service, the test restore alone will do.',
  },
  RB1462: {
    severity: 'error',
    blocks: [],
    title: 'A volume cannot be tried',
    why: "A dump is loaded by a copy of its deployed service. Unless the backup was made with `database`, that needs the playbook's `load`.",
    fix: 'Do what the message says, or name the other volumes with `--volume`.',
  },
  RB1463: {
    severity: 'warning',
    title: "A test restore's copy is empty, or has less data than the live service",
    why: "The backup loads, but may not have all data: `dump` may leave out a database, or the volume may be mounted at the wrong path. The service may also have grown since the backup. Such a test restore does not count as verification for `status` and `keep`. A declared service gets this warning below nine tenths of the backup's `count`. If your own `dump` has dumped a known database, the test restore counts all data in the copy and in the live service. A tenth less warns, and less than half fails while the backup is under an hour old. That needs the official image's login. An empty `copy` fails if the service has filled a folder with a similar name beside the mount.",
    fix: 'Write `database` in place of your own commands, or correct them or the mount. Then make a new backup.',
  },
  RB1464: {
    severity: 'warning',
    title: 'Data could not be counted',
    why: 'A count has failed, so its number may be too low, and a test restore verifies nothing. The data is copied all the same. A database may be corrupt or stopped, or have a table or an index that only its application can read. MariaDB and MySQL show their accounts only to root.',
    fix: "Read the count's own error in the run's output.log, and check the database. Then repeat the backup or the test restore.",
  },
  RB1465: {
    severity: 'warning',
    acceptable: true,
    title: 'A database server has data that its dump lacks',
    why: "`pg_dumpall` leaves out a database that allows no connections, and the rows of an extension's tables. Without a password for root, MariaDB and MySQL are dumped as the application's user. MariaDB cannot dump any history before 10.11, or while a table is versioned by transaction. Such a backup replaces no older one and exits with 21, and `status` says AT RISK, until a later one is whole or you accept this code.",
    fix: 'Allow connections to the database, or take the table out of its extension with `ALTER EXTENSION … DROP TABLE`. Give the service the password of root. Or back the volume up with `copy: true` and `stop: true`, which takes everything.',
    sources: [
      'https://github.com/postgis/docker-postgis/issues/38',
      'https://mariadb.com/kb/en/mariadb-dump/',
    ],
  },
  RB1466: {
    severity: 'warning',
    acceptable: true,
    title: 'A loaded database differs from the server that was backed up',
    why: "The copy is compared with the inventory that was taken before and after the dump. A table that nobody wrote to meanwhile must have all its rows and, up to 256 MB, its checksum. A busy table must have half of its rows, less 1,000. A test restore with any difference does not count as verification, and it exits with 15 if data, an account, a grant or a login is missing. A restore continues, unless half of all rows are gone. If any of those is missing, it then exits with 15, and `status` says AT RISK until the volume is restored whole or you accept this code. Some content changes in every load: a materialized view is computed anew, or stays empty if that fails, a MEMORY table is emptied, and MariaDB and MySQL dump only six digits of a FLOAT. Without a password for root, the application's user becomes the definer of views and routines.",
    fix: "The run's output.log names up to 200 differences. After a restore, the replaced volume NAME.before-TIME may still have what is missing. If the server no longer wants a password, give the service one at once. For later backups, remove the cause, or write `copy: true` and `stop: true`.",
  },
  RB1467: {
    severity: 'warning',
    title: 'A restored PostgreSQL server is a new cluster',
    why: 'A dump is loaded into a new cluster, which numbers its WAL from the start and has no replication slots. Archiving fails for good if the archive has files with the same names, and standbys cannot follow.',
    fix: 'Move the old WAL archive aside, make a new base backup, and set up standbys and subscribers again.',
    sources: ['https://github.com/pgbackrest/pgbackrest/issues/1616'],
  },
  RB1468: {
    severity: 'warning',
    title: 'A database refuses the password that its service has',
    why: "The image reads its password variables only for a new volume, and the account has been changed since, or the variable has. A dump keeps the password that such an account really had, since clients may use that one. So after a restore, clients with the variable's password are refused. The backup records this warning, and its test restore does not count as verification. A server that cannot be dumped without the password fails the backup instead, as Redis, Valkey and MongoDB do.",
    fix: "Give the account the service's password, or the service the account's. In PostgreSQL, enter `\\password` in `psql -U USER -d postgres` in the container. In MariaDB and MySQL, enter `alter user USER identified by 'NEW';` as root. Then make a new backup.",
  },
  RB1469: {
    severity: 'warning',
    title: 'A loaded database may not fit on its disk',
    why: 'The dump fits, but the volume that it was made of would not. That size is only an estimate, since logs and unused space do not come back. So the load continues, and is ended when only 64 MB are left on the disk. Its copy is then deleted, and the live volume is untouched.',
    fix: 'If the load is ended, make room on that disk and resume, or restore onto another node with `--to`. Do not delete the live volume to make room.',
  },
  RB1473: {
    severity: 'warning',
    acceptable: true,
    title: 'A database changed while its files were copied',
    why: 'By their names, the files that changed belong to PostgreSQL, MariaDB, MySQL, MongoDB, SQLite, etcd or LMDB. The copy mixes earlier and later states, and may not open. Such a backup replaces no older one and exits with 21, and `status` says AT RISK, until a later one is whole or you accept this code.',
    fix: 'Add `stop: true` beside `copy`, or replace `copy` by `database`, or by `dump` and `load`. Then make a new backup.',
  },
} as const satisfies HostFindingDocs
