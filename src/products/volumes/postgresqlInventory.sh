# Prints the inventory of a PostgreSQL server: see inventory.sh. The options make a row's text the same on each server.
# A server knows GMT without the files of time zones, which a small image may lack. It does not know UTC then.
# shellcheck disable=SC2154
. ./postgresql.sh
PGOPTIONS="$PGOPTIONS -c search_path= -c timezone=GMT -c datestyle=ISO -c intervalstyle=postgres -c extra_float_digits=3 -c bytea_output=hex -c lc_monetary=C"
list() { sql --field-separator "$tab"; }
item() { echo "translate(format($1), chr(9) || chr(10) || chr(13), '???')"; }
# The jobs of pg_cron write to a copy too, so its server is always busy.
list <<END
select 'activity', '', '', case when current_setting('shared_preload_libraries') ~ 'cron' then 'busy' else txid_snapshot_xmax(txid_current_snapshot())::text end;
select $(item "'account %s', rolname"), '', hashtext(row(rolsuper, rolcanlogin, rolvaliduntil, case when rolname <> current_user then rolpassword end)::text)
  from pg_authid where rolname !~ '^pg_';
select $(item "'membership of %s in %s', member::regrole, roleid::regrole") from pg_auth_members;
select 'setting ' || name, '', hashtext(setting) from pg_file_settings where sourcefile ~ 'auto.conf\$';
select $(item "'setting %s of %s in %s', split_part(unnest(setconfig), '=', 1), coalesce(nullif(setrole, 0)::regrole::text, 'all roles'), coalesce(datname, 'all databases')")
  from pg_db_role_setting left join pg_database d on d.oid = setdatabase where datallowconn is not false;
select 'setting pg_hba.conf', '', sum(hashtext(row(type, database, user_name, address, netmask, auth_method)::text)) from pg_hba_file_rules;
select 'omitted', $(item "'database %s', datname"), 'it allows no connections' from pg_database where not datallowconn and datname <> 'template0';
select 'note', 'is a new cluster, whose WAL begins anew: give it an empty WAL archive' where current_setting('archive_mode') <> 'off';
select 'note', 'has no replication slot ' || slot_name || ': set its standby or subscriber up anew' from pg_replication_slots where not temporary;
select distinct 'note', 'lacks the transactions that were prepared and not committed' from pg_prepared_xacts;
select 'note', 'has subscription ' || subname || ' disabled: refresh and enable it' from pg_subscription where subenabled;
END
# A copy has another address than the service, for which pg_hba.conf may have no line. That file is compared itself.
if answer=$(log_in) || { [ -n "${IS_COPY:-}" ] && [ "$answer" != "${answer#*pg_hba.conf}" ]; }; then echo 'login POSTGRES_USER'; fi
case $answer in *'password authentication failed'*) printf 'refused\tPOSTGRES_PASSWORD\n' ;; esac
(PGPASSWORD='' PGPASSFILE=/nonexistent && log_in >/dev/null) || echo password
# Objects below this number belong to the server itself.
first_oid=16384
is_own() { echo "$2 >= $first_oid and not exists (select from pg_depend where deptype = 'e' and classid = '$1'::regclass and objid = $2)"; }
relations="(select c.oid, relkind, relispopulated, relowner, relacl, $(item "'%s %s.%s', case relkind when 'S' then 'sequence' when 'm' then 'materialized view' when 'v' then 'view' else 'table' end,
  current_database(), c.oid::regclass") as item, case when pg_table_size(c.oid) < $checksum_bytes then (select format('sum(hashtext(row(%s)::text))', string_agg(quote_ident(attname), ',' order by attname))
  from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped) else 'null' end as checksum
  from pg_class c where c.oid >= $first_oid and relpersistence <> 't' and relkind in ('r', 'p', 'f', 'S', 'm', 'v')) relations"
# `list_rights NAME KIND OWNER ACL ROWS` prints a query for the owners and grants of objects. KIND is a letter of `acldefault`.
# Superusers have all rights, and a load hands what extensions own to one of them. MAINTAIN came with PostgreSQL 17.
list_rights() {
  echo "select 'the owner or the grants of ' || $1, '', (select coalesce(sum(hashtext(row(holder::regrole, privilege)::text)), 0) from (select $3, 'owner'
    union select grantee, privilege_type || is_grantable from unnest(coalesce($4, acldefault(($2)::\"char\", $3))) entry, aclexplode(array[entry])
    where privilege_type <> 'MAINTAIN') rights (holder, privilege) where holder not in (select oid from pg_authid where rolsuper)) from $5;"
}
routine=$(item "'routine %s.%s', current_database(), p.oid::regprocedure")
routines="pg_proc p where not pg_is_other_temp_schema(pronamespace)"
# No dump has the owner of an extension's object, which matters if that is no superuser.
has_rights() { echo "($(is_own "$1" "$2") or $3 not in (select oid from pg_authid where rolsuper))"; }
list_database() {
  list <<END
select $(item "'database %s', current_database()");
select $(item "'extension %s.%s', current_database(), extname") from pg_extension;
select item, case relkind when 'r' then '?' end from $relations where relkind = 'r' or $(is_own pg_class oid);
select $(item "'index %s.%s', current_database(), indexrelid::regclass") from pg_index join pg_class c on c.oid = indrelid
  where indisvalid and relpersistence <> 't' and relkind in ('r', 'm') and $(is_own pg_class indrelid);
select $routine from $routines and $(is_own pg_proc p.oid);
select 'the content of ' || item from $relations where relkind = 'm' and relispopulated and $(is_own pg_class oid);
$(list_rights item "case relkind when 'S' then 's' else 'r' end" relowner relacl "$relations where relkind = 'r' or $(has_rights pg_class oid relowner)")
$(list_rights "$(item "'column %s of %s', attname, item")" "'c'" relowner attacl "$relations join pg_attribute on attrelid = relations.oid where attacl is not null and not attisdropped")
$(list_rights "$routine" "'f'" proowner proacl "$routines and $(has_rights pg_proc p.oid proowner)")
$(list_rights "$(item "'schema %s.%s', current_database(), nspname")" "'n'" nspowner nspacl "pg_namespace where nspname !~ '^pg_'")
$(list_rights "$(item "'database %s', datname")" "'d'" datdba datacl 'pg_database where datname = current_database()')
select $(item "'trigger %s on %s.%s', tgname, current_database(), tgrelid::regclass") from pg_trigger join pg_class c on c.oid = tgrelid
  where not tgisinternal and relpersistence <> 't' and $(is_own pg_class tgrelid);
select $(item "'policy %s on %s.%s', polname, current_database(), polrelid::regclass") from pg_policy;
select $(item "'large objects of %s', current_database()"), '', sum(hashtext(row(loid, pageno, data)::text)), sum(xmin::text::bigint) from pg_largeobject
  where pg_table_size('pg_largeobject') < $checksum_bytes;
select $(item "'list of large objects of %s', current_database()"), count(*), sum(oid::bigint), sum(xmin::text::bigint) from pg_largeobject_metadata;
\\set ON_ERROR_STOP 0
select case relkind when 'r' then format('select %L, count(*), %s, sum(xmin::text::bigint) from only %s', item, checksum, oid::regclass)
  when 'm' then format('select %L, null, %s, ''derived'' from %s', item, case checksum when 'null' then 'min(null::int)' else 'coalesce(' || checksum || ', 0)' end, oid::regclass)
  when 'S' then format('select %L, null, last_value, ''derived'' from %s', item, oid::regclass) end from $relations where relispopulated \\gexec
select format('select ''omitted'', %L, %L from only %s limit 1', item, 'its rows belong to extension ' || extname, objid::regclass)
  from $relations join pg_depend on deptype = 'e' and classid = 'pg_class'::regclass and objid = relations.oid join pg_extension e on e.oid = refobjid
  where relkind = 'r' and objid <> all (coalesce(extconfig, '{}')) \\gexec
END
}
databases=$(sql --command 'select datname from pg_database where datallowconn')
printf '%s\n' "$databases" | while IFS= read -r PGDATABASE; do list_database || printf 'database %s\t?\n' "$PGDATABASE"; done
