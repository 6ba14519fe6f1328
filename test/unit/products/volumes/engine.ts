/**
 * An engine whose volumes are folders, whose containers are files, and whose image is the folder `image`.
 * The files `processes`, `log` and `status` tell of its container.
 */
export const ENGINE = {
  curl: `for url; do :; done
case $url in
*/containers/*) sed 's/|.*//; s/.*/"com.docker.stack.namespace":"shop","Name":"&"/' $BENCH/containers/* ;;
*) if [ -d "$BENCH/volumes/\${url##*/}" ]; then echo '{"Driver":"local","Mountpoint":"'$BENCH/volumes/\${url##*/}/_data'"} 200'; else echo ' 404'; fi ;;
esac`,
  docker: `case $1 in
ps) ls $BENCH/containers ;;
info) echo $BENCH ;;
logs) cat $BENCH/log ;;
volume) case $2 in rm) rm -r "$BENCH/volumes/$3" ;; *) mkdir -p "$BENCH/volumes/$3/_data" ;; esac ;;
inspect) case $3 in *.Log* | *.RW* | *.Pid*) ;; *State.Status*) cat $BENCH/status 2>/dev/null || echo running ;; *Health*) echo healthy ;; *Mounts*) cat "$BENCH/containers/$4" ;; *) echo loader ;; esac ;;
exec) case $* in *cmdline*) exec cat $BENCH/processes ;; esac
  while [ "$1" != sh ]; do shift; done; cd $BENCH && PATH=$BENCH/image exec "$@" ;;
esac`,
}
