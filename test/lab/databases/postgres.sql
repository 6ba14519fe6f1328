create table entries (n integer primary key, note text);
select pg_sleep(6);
create role app login password 'of-the-lab';
grant all on entries to app;
