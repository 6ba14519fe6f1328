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
    title: 'The backup setting for a volume is invalid',
    why: "An entry under a stack's `volumes` has an invalid backup setting. Each entry must name a volume or bind mount that one of the stack's services uses. The entry must have exactly one of the keys `database`, `copy`, `dump`, `elsewhere` and `disposable`. Only a local volume on a single node can be copied or dumped.",
    fix: "Correct the volume's entry under the stack's `volumes`. If the volume uses a volume driver, or exists separately on each node, write `elsewhere` or `disposable`.",
  },
  RB1472: {
    severity: 'error',
    isRisk: true,
    acceptable: true,
    title: "A stack's files and database are backed up at different times",
    why: "A stack's database is dumped and its files are copied at different times, while the application keeps writing. After a restore, the database may refer to missing files, or have no rows for existing files.",
    fix: "Add `stop: true` beside each `copy` of the stack. The services that mount those volumes then stay stopped for the dumps too. A dump that runs in the application's own container cannot be made while that container is stopped, so give that volume `copy` and `stop` in place of the dump. If the files need not agree with the database, write `stop: false`. Once each `copy` has `stop`, this error goes away. A note remains if the dumps and copies still cannot be made during the same stop.",
  },
} as const satisfies FindingDocs

export const volumeDocs = {
  RB1441: {
    severity: 'warning',
    acceptable: true,
    title: 'A service may start on a node without its data',
    why: 'A service may start on a node that does not have its data. A local volume exists on only one node, and the swarm does not track which. After a deployment, crash or reboot, the swarm may start the service on any eligible node, where Docker creates an empty volume.',
    fix: "Add the constraint that the warning names, which restarts nothing. If the data is not worth keeping, write `disposable: true` under the stack's `volumes`. A service with one replica gets no warning, because runbook pins it to its node with the constraint `NODE.HOSTNAME==HOST`. Deployments and rollbacks keep that constraint, and `restore --to` changes it.",
    sources: ['https://docs.docker.com/engine/swarm/services/'],
  },
  RB1442: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    acceptablePer: 'volume',
    title: 'The plan would move a service away from the node that has its data',
    why: "The plan would move a service away from the node that has its data, so the service would start with an empty volume. The reason is that the node would be drained or removed, or no longer satisfies the service's constraints.",
    fix: 'To move the data along, make a backup and restore the volume onto the new node with `runbook restore FILE --volume NAME --to HOST`. To let the service wait during an upgrade, tie it to its node by a constraint. To drain the node of a pinned service, or to continue without the data, accept this error for one `apply`, and name the `volume` or the `host` in that entry. After an accepted drain, the service starts elsewhere with an empty volume; it stays down if your own constraint names that node. A volume with `copy` or `dump` also causes this error if its service is pinned to a node that would be drained, or if its node is unreachable and no longer in the playbook. During a recovery that declares the node lost, this error is only a warning.',
  },
  RB1443: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: "An application's data is lost",
    why: "An application's data is lost: its volume is gone from its node, or was recreated or emptied there. The service would continue with an empty volume, so runbook refuses `apply` as long as a backup can restore the data.",
    fix: "Run `runbook status FILE`, which names the backup to restore. If the data has shrunk, restore the last backup that is not marked as bad: `runbook restore FILE --volume NAME`, or `--service NAME`. If no backup has the data and its node is gone, `runbook repair FILE` offers to start with an empty volume on another node. To continue with the current data, accept this error for one `apply` and one `backup create`. Then delete the `accept` entry, because it would hide the next loss. A recovery that would rejoin the wiped node is refused too, or only gets a warning if the swarm has no leader. A new backup is marked as bad if it contains the emptied or recreated volume. It is also bad if it has less than a tenth of the last backup's data, or lacks one of that backup's volumes. `status` then reports AT RISK until the data is restored, or a later backup has all of it. runbook remembers the node of a backed-up volume even after `docker stack rm`.",
  },
  RB1444: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service no longer runs on the node that has its data',
    why: 'A service no longer runs on the node that has its data. The swarm has moved the service, and Docker has given it a new volume with the same name. The earlier data is still on the old node, and anything that clients have written since is only on the new node. This warning becomes an error that blocks `apply` once runbook has found the old volume.',
    fix: "Decide which copy of the volume to keep, add a constraint that ties the service to that copy's node, and apply. If you keep the new copy, also accept this error for one `apply`. runbook does not delete the other copy.",
  },
  RB1445: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A volume cannot be backed up',
    why: "`backup create` cannot back up a volume. Either the volume's node does not answer, its service does not run on that node, or several nodes each use their own copy. No other command reports this error.",
    fix: 'Run `runbook status FILE`. To make backups without the volume meanwhile, accept this error.',
  },
  RB1446: {
    severity: 'error',
    blocks: ['restore'],
    title: 'A volume cannot be restored',
    why: 'A volume cannot be restored, and the error message says why. Usually the backup does not contain the volume, or no reachable node satisfies the constraints of the services that use it.',
    fix: "`runbook backup list FILE` shows the volumes of each backup. Change the constraints in the Compose file, or add a node that satisfies them. To restore a dump, the playbook needs a `load` command. After all managers were lost, a surviving node may have newer data than the backup. Start Docker on that node, and let the playbook allow the volume's services there.",
  },
  RB1447: {
    severity: 'warning',
    acceptable: true,
    title: 'The backup was made with a different release of the stack',
    why: 'The backup was made while a different release of the stack was deployed, so the restored data may have an older schema. Restoring just a volume does not change the running release.',
    fix: "If the running release cannot read the data, return to the older one with `runbook rollback --stack NAME --to NUMBER`. `runbook history` lists the releases. When the whole swarm is restored, a stack gets the backup's release if it has restored volumes, `keep`, or a value from `--set` or a rollback. All other stacks get the playbook's release.",
  },
  RB1448: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A renamed volume would leave a service without its data',
    why: "A volume's name has changed in the Compose file, so its service would start without its data. Docker cannot rename a volume. Docker creates a new, empty volume instead, and the data stays in the old volume.",
    fix: 'Give the volume its old `name` in the Compose file. To start with an empty volume, accept this error for one `apply`, or declare the volume `disposable` if it is only a cache.',
  },
  RB1449: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A stopped service might start without its data',
    why: 'A deployment would start a service that a backup or restore has left stopped, for example because restoring its lost volume failed. The service might start without its data. A plan that is limited by `--only` or `--without` cannot check whether the data is back.',
    fix: 'Run `runbook status FILE`, which names the command that finishes the run.',
  },
  RB1450: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service keeps data in an anonymous volume',
    why: 'A service keeps data in an anonymous volume, which the swarm deletes together with the task. A task gets such a volume if its image declares a `VOLUME`, and the service mounts nothing at exactly that path. This warning becomes an error if the plan replaces the task.',
    fix: 'Move the data before the next deployment. On the node, find the container with `docker ps --all`: after a restart, the data is in an earlier container. Run `docker pause CONTAINER` and `docker volume create STACK_NEW`. Then copy: `docker cp CONTAINER:PATH - | tar -x --strip-components=1 --numeric-owner -C "$(docker volume inspect -f {{.Mountpoint}} STACK_NEW)"`. In the Compose file, mount the volume NEW at PATH. Set `copy` or `dump` for NEW in the playbook, then run `apply` and `backup create`. If the data is not worth keeping, mount a `disposable` volume at PATH, or accept this error. Mounting a named volume at the parent folder does not help. runbook counts only files that the task has written outside /tmp, /var/tmp, /run and /var/run. `apply --only STACK` does not query workers, so it finds no anonymous volumes there.',
    sources: ['https://github.com/moby/moby/issues/37517'],
  },
  RB1451: {
    severity: 'error',
    blocks: ['restore'],
    acceptable: true,
    title: 'A backup or restore of one volume would harm other data',
    why: "Backing up or restoring a volume would delete or overwrite data in another volume. A restore, or a backup with `copy` and `stop: true`, stops the volume's services, and the swarm then deletes their anonymous volumes. Loading a dump could also overwrite a volume that is mounted inside the restored one.",
    fix: "Move data out of an anonymous volume as `runbook explain RB1450` describes. Set `dump` and `load` on the volume that contains the database's files. If the other data is not worth keeping, accept this error. A restore then still keeps each anonymous volume as SERVICE.ID.before-TIME; a backup does not. runbook keeps no safety copy of a volume that is mounted inside the restored one. It mounts that volume read-only, which may make loading the dump fail.",
    sources: ['https://github.com/moby/moby/issues/37517'],
  },
  RB1452: {
    severity: 'warning',
    title: 'Files changed while they were being copied for a backup',
    why: 'Files changed while they were being copied for a backup. If the files belong to a database, the copy mixes earlier and later states, and may be corrupt despite a correct checksum. Files that are written once, such as uploads, are at worst missing or cut off. The backup records this warning, and also RB1473 if the files belong to a known database.',
    fix: 'Add `stop: true` beside `copy`, or replace `copy` by `database`, or by `dump` and `load`. Then make a new backup.',
  },
  RB1453: {
    severity: 'warning',
    acceptable: true,
    title: 'A failed command in a shell pipe would go unnoticed',
    why: "A backup command contains a pipe (`A | B`) that exits with 0 even if A fails, because bash is missing and sh has no `pipefail` option. The backup may be incomplete, so it does not replace older backups, and runbook exits with code 21. `status` reports AT RISK until a later backup is complete, or until you accept this warning. This applies to the playbook's `count` command, and to a `dump` or `load` command that begins with `set +e`.",
    fix: 'Delete `set +e`, write `A >FILE && B <FILE` in place of `A | B`, or install bash where the command runs.',
  },
  RB1454: {
    severity: 'error',
    blocks: ['apply'],
    isRisk: true,
    acceptable: true,
    title: 'Two tasks of a service would write to one volume',
    why: "Two tasks of a service would write to one volume at the same time. With `order: start-first`, the new task starts while the old task still runs. Two database servers on one data folder corrupt it. A database's lock file does not stop the second server, because each container has its own process ids. This is an error if the volume is backed up with `database` or `dump`. Other volumes get a warning.",
    fix: 'Use `order: stop-first`, which is the default. If several processes may share the files, as with uploads, accept this error.',
    sources: ['https://docs.mirantis.com/mke/current/ops/deploy-apps-swarm/interlock/single_deployment.html'],
  },
  RB1470: {
    severity: 'warning',
    acceptable: true,
    title: 'A deployment would change the major version of a database',
    why: "A deployment would change the major version of a database, according to the image's tag. The deployment counts as irreversible, and needs a recent backup (RB0869). PostgreSQL does not start on the files of another major version. Other database servers convert their files, and the older version may then refuse them, so a rollback does not help. If the tags do not show the version, and you know that it is unchanged, accept this warning.",
    fix: 'Make a backup first. For PostgreSQL, stop all writing clients before the backup, then apply, and load the dump with `runbook restore FILE --volume NAME`. The service must not have `failure_action: rollback` meanwhile. From PostgreSQL 18 on, the official image expects its volume at `/var/lib/postgresql`.',
    sources: ['https://www.postgresql.org/docs/current/upgrading.html'],
  },
  RB1471: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: "A deployment would change a database's password variable",
    why: "A deployment would change a database's password variable, but not the password in the database. The official database images read that variable only when they set up an empty volume. The server keeps the old password, while its clients and the backups get the new password.",
    fix: 'Set the new password in the running server, as the error shows, then accept this error and apply immediately, because clients cannot open new connections in between. Then delete the entry under `accept`. Before a rollback of that release, set the old password again.',
    sources: ['https://hub.docker.com/_/postgres', 'https://hub.docker.com/_/mariadb'],
  },
  RB1455: {
    severity: 'warning',
    acceptable: true,
    title: "A volume's previous node has newer data than the restored backup",
    why: "A volume's previous node has newer data than the restored backup. The volume was restored on another node while its previous node was unreachable. Data written between the backup and the outage exists only on the previous node. runbook cannot check a host that is no longer in the playbook.",
    fix: "On the old node, start the service's image on the old copy, export the later rows or files, and add them to the live service. Then run `docker volume rm NAME` there, or remove the node.",
  },
  RB1456: {
    severity: 'warning',
    means: 'releaseLost',
    title: 'The restore would revert a service to an older release',
    why: "The restore would revert a service to an older release. The swarm's managers were lost, but the service's containers still run, with a different image than the restore would deploy. runbook cannot keep the running release, because its other settings were stored on the managers.",
    fix: "If your checkout of the playbook is outdated, run `git pull` before the restore. Otherwise deploy the newer release again after the restore; `runbook status` shows that release until you do. `runbook repair` normally deploys the backup's release. It deploys the playbook's release if the playbook names the images that are running.",
  },
  RB1460: {
    severity: 'warning',
    title: 'Loading a database dump printed errors, but continued',
    why: 'Loading a database dump printed errors but continued, so the restored database may be incomplete. The rows may be back while a role, a grant or an index is missing. Without `-v ON_ERROR_STOP=1`, psql skips each statement that fails and still exits with 0. `pg_dump` also leaves roles out of its dumps.',
    fix: "Read the errors in the run's output.log, and create the missing database objects. Then replace the volume's `dump` and `load` commands with `database`, or correct them, and make a new backup.",
  },
  RB1461: {
    severity: 'error',
    blocks: [],
    title: 'The test restore of a volume or service failed',
    why: "The test restore of a volume or service failed, although the backup's checksum is correct. The dump could not be loaded, the service did not start with the data, or the data was missing or corrupt. The live data is untouched.",
    fix: "For PostgreSQL, MariaDB, MySQL, Redis, Valkey, MongoDB and SQLite, write `database: NAME` in place of your own commands or `copy`. Mount the volume at exactly the path where the image keeps its data. The service's health check must pass without other services. For an entry under `services`, correct `dump`, `load` or `trial`. Then run `runbook backup create FILE` and `runbook backup trial FILE`. If you have changed only `load` or the service, you only need to repeat the test restore. The message names the cause, and the run's output.log has the full output. A `copy` also fails the test if it contains a database that changed during the backup. `status` reports the failure until this backup or a later one passes. Meanwhile `restore` prefers an older backup for this volume, and warns if it has to use the failed one. It does not avoid a backup that loads with some data missing (RB1465, RB1466).",
  },
  RB1462: {
    severity: 'error',
    blocks: [],
    title: 'A test restore cannot be run for a volume',
    why: 'A test restore cannot run for a volume, because its service is not deployed or the playbook has no `load` command. A test restore loads the dump into a copy of the deployed service. A backup made with `database` needs no `load` command.',
    fix: 'Follow the advice in the message, or test only the other volumes by naming them with `--volume`.',
  },
  RB1463: {
    severity: 'warning',
    title: 'A test restore produced no data, or less than expected',
    why: "A test restore produced no data, or less than expected, so the backup may be incomplete and does not count as verified. The playbook's `dump` command may leave out a database, or the volume may be mounted at the wrong path. The live data may also just have grown since the backup.",
    fix: "Replace your own backup commands with `database`, or correct the commands or the volume's mount path. Then make a new backup. Neither `status` nor `keep` treats the doubtful backup as verified. An entry under `services` gets this warning if less than 90 % of the backup's `count` is restored. If your own `dump` command backs up a known database, runbook compares the restored data with the live data, using the official image's login. It warns if 10 % is missing, and fails the test if more than half is missing from a backup under an hour old. The test also fails if a `copy` is empty because the service writes to a similarly named folder outside the volume.",
  },
  RB1464: {
    severity: 'warning',
    title: 'Counting the data to verify a backup failed',
    why: "runbook counts the data in a backup, such as a database's rows, so that a test restore can check that all of it comes back. This count failed, so the test restore proves nothing. The data itself is still copied.",
    fix: "Look in the run's output.log for the reason why the count failed, and check the database. It may be corrupt or stopped, or have a table or index that only its application can read. MariaDB and MySQL show their accounts only to root. After fixing the cause, repeat the backup or the test restore.",
  },
  RB1465: {
    severity: 'warning',
    acceptable: true,
    title: "A database dump is missing some of the server's data",
    why: "A database dump is missing some of the server's data. The incomplete backup does not replace older backups, and exits with code 21. `status` reports AT RISK until a later backup is complete, or until you accept this warning. The cause depends on the database. `pg_dumpall` leaves out a database that allows no connections, and the rows of an extension's tables. Without a password for root, MariaDB and MySQL are dumped as the application's user. MariaDB cannot dump the history of versioned tables before version 10.11, or while any table is versioned by transaction.",
    fix: 'Allow connections to the database, or take the table out of its extension with `ALTER EXTENSION … DROP TABLE`. Give the service the root password. Or back the volume up with `copy: true` and `stop: true`, which copies everything.',
    sources: [
      'https://github.com/postgis/docker-postgis/issues/38',
      'https://mariadb.com/kb/en/mariadb-dump/',
    ],
  },
  RB1466: {
    severity: 'warning',
    acceptable: true,
    title: 'A restored database differs from the database that was backed up',
    why: 'A restored database differs from the database that was backed up. If a test restore finds a difference, the backup does not count as verified. If data, an account, a grant or a login is missing, a test restore or real restore exits with code 15.',
    fix: "The run's output.log names up to 200 differences. After a restore, the replaced volume NAME.before-TIME may still have the missing data. If the database now accepts logins without a password, give the service a password immediately. For later backups, remove the cause, or write `copy: true` and `stop: true`. A real restore is still completed, unless half of all rows are missing. If it left anything out, `status` reports AT RISK until the volume is restored completely, or until you accept this warning. runbook compares the restored database with measurements taken before and after the dump. A table that nobody wrote to during the dump must have all its rows and, if it is at most 256 MB, the same checksum. A table that was written to must have at least half of its rows, minus 1,000. Four differences are normal in a restore. (1) A materialized view is recomputed, or stays empty if that fails. (2) A MEMORY table is emptied. (3) MariaDB and MySQL dump only six digits of a FLOAT. (4) Without a root password, the application's user becomes the definer of views and routines.",
  },
  RB1467: {
    severity: 'warning',
    title: 'A restored PostgreSQL server breaks existing WAL archiving and replication',
    why: 'Restoring a PostgreSQL dump breaks existing WAL archiving and replication. The dump is loaded into a new PostgreSQL cluster, which numbers its WAL from the start and has no replication slots. Standbys cannot follow the new cluster. Archiving keeps failing if the archive has files with the same names.',
    fix: 'Move the old WAL archive aside, make a new base backup, and set up standbys and subscribers again.',
    sources: ['https://github.com/pgbackrest/pgbackrest/issues/1616'],
  },
  RB1468: {
    severity: 'warning',
    title: "A database rejects the password in its service's environment",
    why: "A database rejects the password in its service's environment variable. The image reads that variable only when it sets up a new volume, and either the variable or the account's password has changed since. A dump keeps the account's real password, so clients that use the variable are refused after a restore too.",
    fix: "Make the database account's password match the service's password variable, by changing either one. In PostgreSQL, enter `\\password` in `psql -U USER -d postgres` in the container. In MariaDB and MySQL, enter `alter user USER identified by 'NEW';` as root. Then make a new backup. A backup with this warning does not count as verified, even after a test restore. The backup fails for servers that cannot be dumped without the password, such as Redis, Valkey and MongoDB.",
  },
  RB1469: {
    severity: 'warning',
    title: 'A restored database may not fit on its disk',
    why: "A restored database may not fit on its disk. The disk has room for the dump, but not for the original volume's size. That size is only an estimate, because logs and unused space are not restored. runbook therefore loads the dump, and aborts if only 64 MB are left on the disk. After an abort, runbook deletes the partly restored copy, and leaves the live volume untouched.",
    fix: 'If the restore is aborted, make room on that disk and resume the run, or restore onto another node with `--to`. Do not delete the live volume to make room.',
  },
  RB1473: {
    severity: 'warning',
    acceptable: true,
    title: 'A database changed while its files were copied',
    why: 'A database changed while its files were copied for a backup. The copy mixes earlier and later states, so the database may be unable to open it. This backup does not replace older backups, and exits with code 21. `status` reports AT RISK until a later backup is consistent, or until you accept this warning. runbook recognizes the files of PostgreSQL, MariaDB, MySQL, MongoDB, SQLite, etcd and LMDB by their names.',
    fix: 'Add `stop: true` beside `copy`, or replace `copy` by `database`, or by `dump` and `load`. Then make a new backup.',
  },
} as const satisfies HostFindingDocs
