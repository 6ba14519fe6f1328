# Start of each command for MongoDB. `run_js CODE` runs in the server's shell, logged in. `run_tool PROGRAM …` runs a dump or a load.
. ./databaseSettings.sh
ROOT_USER=$(setting MONGO_INITDB_ROOT_USERNAME) ROOT_PASSWORD=$(setting MONGO_INITDB_ROOT_PASSWORD) port=$(argument port)
# The image's home folder is the volume, where the shell would leave its logs.
HOME=$(mktemp -d)
trap 'rm -rf "$HOME"' EXIT
trap 'exit 143' TERM INT HUP
export HOME ROOT_USER ROOT_PASSWORD OWN_ADDRESS="$own_address:${port:=27017}"
run_js() {
  mongosh --quiet --norc "mongodb://127.0.0.1:$port/?directConnection=true&serverSelectionTimeoutMS=30000" --eval "disableTelemetry()
const { ROOT_USER, ROOT_PASSWORD, OWN_ADDRESS } = process.env, admin = db.getSiblingDB('admin')
if (ROOT_USER) admin.auth(ROOT_USER, ROOT_PASSWORD)
const listDatabases = () => db.getMongo().getDBNames().filter(name => name != 'config').map(name => db.getSiblingDB(name))
const isOwn = (database, name) => name == 'system.js' || !(name.startsWith('system.') || database.getName() == 'local' && /^(startup_log|oplog\\.|replset\\.)/.test(name))
const listCollections = database => database.getCollectionInfos().filter(({ name }) => isOwn(database, name))
$1
quit()" </dev/null
}
run_tool() {
  if [ -n "$ROOT_USER" ]; then
    printf "password: '%s'\n" "$(printf %s "$ROOT_PASSWORD" | sed "s/'/''/g")" >"$HOME/login"
    set -- "$@" --username="$ROOT_USER" --authenticationDatabase=admin --config="$HOME/login"
  fi
  "$@" --host=127.0.0.1 --port="$port" --archive
}
