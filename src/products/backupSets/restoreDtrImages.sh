# Restores DTR's missing image files. Arguments: ARCHIVE-FOLDER REPLICA-ID STORAGE-PATH.
# Files of the right size are skipped: tar deletes a file before rewriting it, which would break running pulls.
set -u
folder=$1 id=$2 place=$3
. ./findImageFolder.sh
. ./findRestoreMarker.sh
(cd "$at" && find . -type f -printf '%s %p\n') >"$folder/.there" || exit
tar --numeric-owner --quoting-style=literal -tvf "$folder/images.tar" >"$folder/.kept" || exit
awk 'NR == FNR && FILENAME == ARGV[1] { there[$0]; next }
/^-/ { size = $3; for (i = 0; i < 5; i++) sub(/^[^ ]+ +/, ""); if ((size " " $0) in there) print }' "$folder/.there" "$folder/.kept" >"$folder/.whole" || exit
# The hosts' markers say who uses a storage, so those of the archive stay out.
tar -C "$at" --no-overwrite-dir --anchored --exclude='./.runbook-*' --no-wildcards -X "$folder/.whole" -xf "$folder/images.tar" || exit
mark=$at/.runbook-${folder##*/}
: >"$mark" && ln -sfn "$mark" "$own" && ln -sfn "$own" "$folder/images.restored.kept" &&
  rm -f "$folder/images.tar" "$folder/.there" "$folder/.kept" "$folder/.whole"
