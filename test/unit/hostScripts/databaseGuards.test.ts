// The commands of known databases, with stand-ins for their clients. The lab runs them on the real servers.
import { findDumpCommands, SERVERS } from '../../../src/products/volumes/databases.ts'
import { tryCases } from './shellCases.ts'

const postgresql = {
  ...findDumpCommands({ database: 'postgresql' }),
  pg_dumpall: 'echo "$*" >calls; echo "$PGUSER:$PGPASSWORD@$PGHOST"',
  pg_amcheck: 'exit 2',
  psql: `case $* in *quote_ident*) echo admin; exit ;; *datallowconn*) echo 3; echo 4000000000; exit ;;
*--host*) echo "$LOGIN"; exit ;; *--field-separator*) printf 'table a\\t%s\\n' "$PGDATABASE"; exit ;; esac
cat >sent; echo "$PGDATABASE"
case $* in *ON_ERROR_STOP=1*) ! grep -q broken sent ;; esac`,
}
tryCases('PostgreSQL', postgresql, '', {
  'is reached in its own container, with the password in no argument': `put file secret
export PGHOST=live POSTGRES_PASSWORD_FILE=file; ends 0 dump; says '^postgres:secret@$'; never secret calls`,
  'loads all but the lines that make its superuser': `printf '%s\n' 'DROP ROLE IF EXISTS admin;' 'a\\b' 'CREATE ROLE admin;' 'ALTER ROLE admin WITH LOGIN;' 'CREATE ROLE admin;' | load
[ "$(tail -n 3 sent)" = 'a\\b\nALTER ROLE admin WITH LOGIN;\nCREATE ROLE admin;' ]; never DROP sent`,
  "keeps the service's password, unless the server had another": `stub pg_dumpall "echo \\"ALTER ROLE admin WITH LOGIN PASSWORD 'old';\\""
dump >file; load <file; never old sent
LOGIN='password authentication failed' dump >file; load <file; grep -q old sent`,
  'names a refused password, and no other failure to connect': `stub psql 'case $* in *--host*) echo "$LOGIN"; exit 2 ;; esac'
export LOGIN='password authentication failed'; ends 0 inventory; says '^refused.POSTGRES_PASSWORD'
LOGIN='Connection refused'; ends 0 inventory; never ^refused out`,
  'stops its load at an error': 'echo broken | ends 1 load',
  'guards the refresh of a view, and leaves a row with the same text alone': `view='-- Name: a; Type: MATERIALIZED VIEW DATA; \n--\n\nREFRESH MATERIALIZED VIEW a;'
printf '%s\n' 'ALTER ROLE admin WITH LOGIN;' 'COPY t FROM stdin;' "$view" '\\.' "$view" | load
[ "$(grep REFRESH sent | cut -c -2 | xargs)" = 'RE DO' ]`,
  'names a database that it cannot read in its inventory': `stub psql 'case $* in *--command*) echo shop ;; *) [ $PGDATABASE != shop ] ;; esac'
ends 0 inventory; says '^database shop.?$'`,
  'counts all databases': 'ends 0 count; has out 4000000003',
  'is counted in an image without time zones, where it knows only GMT': `stub psql 'case $PGOPTIONS in *timezone=GMT*) ;; *timezone=*) exit 2 ;; esac'
ends 0 count`,
  'fails its check with pg_amcheck': 'ends 2 check',
})

const mariadb = {
  ...findDumpCommands({ database: 'mariadb' }),
  'mariadb-dump': `printf '[%s]' "$MYSQL_PWD" "$@"; echo; case $* in *"\${BROKEN:-none}") exit 2 ;; esac`,
  mariadb: `case $* in
*"\${BROKEN:-none}"* | *'do 1') exit 1 ;;
*'select table_name'*) echo global_priv ;;
*'select schema_name'*) echo shop; echo my blog ;;
*--execute*) echo 'statement;' ;;
*) cat >sent; printf "$REPORT" ;;
esac`,
}
tryCases('MariaDB', mariadb, 'export MYSQL_ROOT_PASSWORD=secret', {
  'is dumped in one transaction, with routines, events and accounts': `ends 0 dump; says 'mysql..global_priv'; never '..secret' out
for word in protocol=socket single-transaction hex-blob routines events; do says "--$word.*shop..my blog.$"; done`,
  'fails if its accounts or the list of its databases do': `export BROKEN='mysql global_priv'; ends 2 dump; BROKEN='select schema_name'; ends 1 dump`,
  "is dumped by the application's user without a password for root": `unset MYSQL_ROOT_PASSWORD; ends 1 dump
export MYSQL_USER=app MYSQL_PASSWORD=own; ends 0 dump; says '^.own.*user=app'; never global_priv out`,
  'is not dumped without the list of its accounts': `export BROKEN='select table_name'; ends 1 dump`,
  'is not checked without the list of its tables': `export BROKEN='CHECK TABLE'; ends 1 bash bin/check`,
  'is not counted as empty without the list of its tables': `export BROKEN='group_concat('; ends 1 count`,
  "lists the application's login only if its own password works": `stub mariadb 'case $* in *--user=app*) [ "$MYSQL_PWD" = own ] ;; esac'
export MYSQL_USER=app MYSQL_PASSWORD=own; ends 0 inventory; says 'login MARIADB_USER'
MYSQL_PASSWORD=other; ends 0 inventory; says 'login root'; never 'login MARIADB_USER' out`,
  'names a refused password, unless the account is only for certain hosts': `stub mariadb 'case $* in *--user=app*) echo Access denied >&2; exit 1 ;; *"max(host"*) echo $ANY_HOST ;; esac'
export MYSQL_USER=app MYSQL_PASSWORD=own ANY_HOST=1; ends 0 inventory; says '^refused.MARIADB_PASSWORD'; never ROOT_PASSWORD out
ANY_HOST=0; ends 0 inventory; never ^refused out`,
  'drops what was there before it loads': `echo row | load; [ "$(tail -n 2 sent)" = 'statement;\nrow' ]`,
  'stops its load at an error, as root or not': `stub mariadb 'case $* in *--force*) ;; *--binary-mode* | *"do 1") exit 1 ;; esac'; echo row | ends 1 load
unset MYSQL_ROOT_PASSWORD; export MYSQL_USER=app MYSQL_PASSWORD=own; echo row | ends 1 load`,
  "gives the application's user the views of others, and changes no row": `unset MYSQL_ROOT_PASSWORD; export MYSQL_USER=app MYSQL_PASSWORD=own
printf '%s DEFINER=\`a\`@\`b\`\\n' CREATE INSERT | load; grep -q '^CREATE DEFINER=CURRENT_USER$' sent; grep -q '^INSERT DEFINER=.a' sent`,
  "gets the service's present password, unless the account had another": `export MYSQL_USER=app MYSQL_PASSWORD="it's"
stub mariadb 'echo "$*" >>calls; case $* in *current_user*) exit 1 ;; *--execute*) ;; *) cat >>sent ;; esac'
echo '-- runbook: hosts of root and of the application: - %' | load
grep -q "FOR 'app'@'%' = 'it''s';" sent; never "FOR 'root'" sent; never "it'" calls`,
  'is dumped without the accounts that a new volume gets': `ends 0 dump; says "^DELETE FROM global_priv WHERE not (user = 'healthcheck' or user = 'root' and host = 'localhost');"
says 'where=not (user.*global_priv'`,
  'fails its check if any table has an error': `export REPORT='b\tcheck\tstatus\tOK\n'; check; REPORT="a\tcheck\tError\tbad\n$REPORT"; ends 2 check`,
})

const redis = {
  ...findDumpCommands({ database: 'redis' }),
  renew: SERVERS.redis.settings?.renewLogin ?? '',
  'valkey-cli': `echo "$*" >>/host/calls; shift 3
[ "$REDISCLI_AUTH" = "$WANTED" ] || { echo NOAUTH; exit 1; }
case $* in
--rdb*) echo keys >"$2"; echo sent; [ -z "$BROKEN" ] ;;
'config get appendonly') echo "$3"; echo "$APPENDS" ;;
'config get databases') echo "$3"; echo 16 ;;
'config get'*) echo "$3"; echo "$3" ;;
info*) echo db0:keys=9,expires=2,avg_ttl=1; echo db1:keys=3,expires=0 ;;
esac`,
}
tryCases('Redis', redis, 'put dir/appenddirname/log empty', {
  'is dumped whole or not at all, and leaves no file': `ends 0 dump; has out keys; export BROKEN=1; ends 1 dump; has out ''; gone tmp.*`,
  "takes port and password from the server's arguments": `export WANTED=secret; ends 1 ready
export CONTAINER_ARGUMENTS='--port\n7000\n--requirepass\nsecret'; ready; grep -q '7000 dbsize' calls; never secret calls`,
  'does not save over the loaded dump': `echo keys | load; has dir/dbfilename keys; grep -q 'set save $' calls`,
  'gets the dump as its only log if it appends': `echo keys | APPENDS=yes load; has dir/appendfilename keys; gone dir/appenddirname
grep -q 'set appendonly no' calls`,
  "is dumped from the server's own file only after a save that has worked": `put dir/dbfilename saved; export SAVE=err
stub valkey-cli 'shift 3; case $1 in --rdb) exit 1 ;; bgsave) echo started ;; info) echo rdb_last_bgsave_status:$SAVE ;; config) echo $3; echo $3 ;; esac'
ends 1 dump; has out ''; SAVE=ok; ends 0 dump; has out saved`,
  'lists whether it wants a password':
    'ends 0 inventory; never ^password out; export WANTED=own REDIS_PASSWORD=own; ends 0 inventory; says ^password',
  "gets the service's present password for its default user alone": `stub valkey-cli 'if [ "$REDISCLI_AUTH" ]; then echo WRONGPASS; else echo NOAUTH; fi'
put dir/acl 'user default on #old ~*\nuser app on #own ~*'; put dir/conf 'requirepass old'; cd dir; REDIS_PASSWORD=a renew
has acl "user default on #$(printf a | sha256sum | cut -c -64) ~*\nuser app on #own ~*"; has conf 'requirepass "\\x61"'`,
  'counts the keys that do not expire': 'ends 0 count; has out 10',
})

const mongoTool = 'echo "$*" >calls; cat "$HOME/login"'
const mongodb = {
  ...findDumpCommands({ database: 'mongodb' }),
  mongosh: `exit \${CODE:-0}`,
  mongodump: mongoTool,
  mongorestore: mongoTool,
}
tryCases(
  'MongoDB',
  mongodb,
  `export MONGO_INITDB_ROOT_USERNAME=root MONGO_INITDB_ROOT_PASSWORD="it's secret"`,
  {
    'gets its password in a file that does not stay': `ends 0 dump; has out "password: 'it''s secret'"; never secret calls; gone tmp.*`,
    'is dumped at the port of its arguments': `CONTAINER_ARGUMENTS=--port=7000 dump; grep -q 'port=7000 --archive' calls`,
    'is not loaded over what could not be dropped': 'export CODE=1; ends 1 load; gone calls',
    'stops its load at an error': 'load; grep -q stopOnError calls',
  },
)
