# Prints the inventory of a MariaDB or MySQL server: see inventory.sh.
# shellcheck disable=SC2154
. ./mysql.sh
item() { printf "replace(replace(concat(%s), char(10 using utf8mb4), '?'), char(9 using utf8mb4), '?')" "$1"; }
table=$(item "'table ', table_schema, '.', table_name")
routine=$(item "lower(routine_type), ' ', routine_schema, '.', routine_name")
table_id="sha2(concat(table_schema, '/', table_name), 224)"
is_counted="table_type in ('BASE TABLE', 'SYSTEM VERSIONED') and coalesce(engine, '') not in ('FEDERATED', 'CONNECT', 'SPIDER')"
sql --execute "select $(item "'database ', schema_name") $databases;
select $table, if($is_counted, '?', '') from information_schema.tables where table_schema not in $system and table_type not in ('VIEW', 'TEMPORARY');
select $(item "'view ', table_schema, '.', table_name"), '', crc32(definer) from information_schema.views where table_schema not in $system;
select $routine, '', crc32(definer) from information_schema.routines where routine_schema <> 'sys';
select $(item "'trigger ', trigger_schema, '.', trigger_name"), '', crc32(definer) from information_schema.triggers where trigger_schema <> 'sys';
select $(item "'event ', event_schema, '.', event_name"), '', crc32(definer) from information_schema.events where event_type = 'RECURRING' and ends is null;
select concat('plugin ', plugin_name) from information_schema.plugins where plugin_library is not null and plugin_status = 'ACTIVE'"
can_dump_history || sql --execute "select 'omitted', $table, 'this server cannot dump its history' from information_schema.tables where table_type = 'SYSTEM VERSIONED'"
can_dump_routines || sql --execute "select 'omitted', $routine, 'only root can read all routines' from information_schema.routines where routine_schema not in $system"
# `list_grants VIEW OBJECT` prints a query for a view of privileges. The entrypoint makes some accounts, and a new version changes its own.
list_grants() {
  echo "select $(item "'grant of ', privilege_type, ' on ', $2, ' to ', grantee") from information_schema.$1_privileges
    where grantee not regexp '^.(root.@.localhost|healthcheck.@|mysql[.]|mariadb[.])';"
}
if [ "$user" = root ]; then
  sql --execute "select $(item "'account ', user, '@', host"), '', if(user in ('root', $(literal "$app_user")), '', crc32(concat_ws(' ', plugin, hex(authentication_string))))
    from mysql.user where user <> 'healthcheck';
  $(list_grants user "'*.*'") $(list_grants schema "table_schema, '.*'") $(list_grants table "table_schema, '.', table_name")
  $(list_grants column "table_schema, '.', table_name, '.', column_name")
  select $(item "'grant of ', proc_priv, ' on ', db, '.', routine_name, ' to ', user, '@', host") from mysql.procs_priv;
  select $table from information_schema.tables where table_schema in ('mysql', 'sys') and engine = 'InnoDB';
  select 'the list of time zones' from mysql.time_zone_name limit 1"
else
  printf 'the list of accounts (only root can read it)\t?\n'
  sql --execute "select 'omitted', 'a way to load triggers and functions', 'give the service the password of root, or --log-bin-trust-function-creators' from dual
    where @@log_bin and not @@log_bin_trust_function_creators and exists (select 1 from information_schema.triggers union select 1 from information_schema.routines where routine_type = 'FUNCTION')"
  # Each database is a folder, in whose name @ begins the code of a special character.
  simplify() { sed 's/@[0-9a-f]\{4\}/?/g; s/@../?/g' | LC_ALL=C tr -cs 'A-Za-z0-9_\n' '?'; }
  readable=$(sql --execute "select schema_name $databases" | tr @ '?' | simplify)
  for folder in "$(sql --execute 'select @@datadir')"/*/; do
    name=$(basename "$folder")
    case $name in mysql | performance_schema | sys | lost+found | '#'* | '*') continue ;; esac
    printf '%s\n' "$readable" | grep -qxF "$(echo "$name" | simplify)" || printf 'omitted\tdatabase %s\twithout a password for root, it is dumped as %s\n' "$name" "$user"
  done
fi
# Arguments: user, password, and the names of both. An account that is only for certain hosts may refuse this address with any password.
list_login() {
  if answer=$(log_in_with_errors "$1" "$2" 2>&1); then echo "login $3" && return; fi
  case $answer in *'Access denied'* | *expired* | *'SET PASSWORD'*) ;; *) return 0 ;; esac
  [ -z "$2" ] || [ "$(sql --execute "select max(host = '%') from mysql.user where user = $(literal "$1")" 2>/dev/null)" = 0 ] || printf 'refused\t%s\n' "$4"
}
list_login root "$root_password" root 'MARIADB_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD'
list_login "$app_user" "$app_password" 'MARIADB_USER or MYSQL_USER' 'MARIADB_PASSWORD or MYSQL_PASSWORD'
log_in root '' >/dev/null || echo password
# The time of a table's last change has whole seconds. InnoDB forgets it at a restart, so in a copy it shows the work of an event.
is_busy="update_time > now() - interval 2 second"
[ -z "${IS_COPY:-}" ] || is_busy="engine = 'InnoDB' and update_time is not null"
# A FLOAT is printed with six digits, as it is dumped. Adding a DOUBLE shows all of them.
counts=$(sql --execute "select concat('select ', quote($table), if(engine = 'MEMORY', ', '''', ', ', count(*), '),
  if(coalesce(data_length, 0) < $checksum_bytes, concat('coalesce(sum(crc32(concat_ws(0, ', fields, '))), 0)'), 'left(count(*), 0)'), ', ',
  quote(case when engine = 'MEMORY' then 'derived' when $is_busy then 'busy' else concat('at ', coalesce(update_time, '')) end),
  ' from ', $(quote table_schema), '.', $(quote table_name), if(table_type = 'SYSTEM VERSIONED', ' for system_time all;', ';'))
  from information_schema.tables join (select $table_id as id,
    group_concat('coalesce(crc32(', $(quote column_name), if(data_type = 'float', ' + 0e0', ''), '), -1)' order by ordinal_position) as fields
    from information_schema.columns where table_schema not in $system and coalesce(generation_expression, '') = '' group by 1) as described on id = $table_id
  where table_schema not in $system and $is_counted")
run_all "$counts" || :
