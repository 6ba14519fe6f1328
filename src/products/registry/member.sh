# Prints the registry's version, its HTTP status (0 without an answer), whether its files are loaded and whether it is read-only.
# Exits with 3 if no registry is installed.
set -u
port=$1 scheme=$2
run=@registryPaths.running@
if [ -e "$run/image" ]; then version=$(cat "$run/image")
elif command -v docker-registry >/dev/null; then version=$(docker-registry --version)
elif [ -e @registryPaths.image@ ]; then version=$(cat @registryPaths.image@)
else exit 3
fi || exit 1
echo "version=${version##* }"
loaded=no
if [ -e @LOADED_CONFIG@ ]; then
  loaded=yes
  # A registry with TLS answers plain HTTP with 400, which would pass for a failing storage.
  if grep -qs '^  tls: ' @LOADED_CONFIG@; then scheme=https; else scheme=http; fi
  for copy in "$run"/*; do
    [ -r "$copy" ] || exit 1
    case ${copy##*/} in @REGISTRY_UNIT@.service) file=@registryPaths.unit@ ;; *) file=@folder@/${copy##*/} ;; esac
    cmp -s "$copy" "$file" || loaded=no
  done
fi
echo "loaded=$loaded"
if grep -qs 'readonly: { enabled: true }' @LOADED_CONFIG@; then echo readonly=yes; else echo readonly=no; fi
command -v curl >/dev/null || exit 1
code=$(curl -sS -k -o /dev/null --max-time 10 -w '%{http_code}' "$scheme://127.0.0.1:$port/v2/" 2>/dev/null) || code=0
echo "code=$code"
