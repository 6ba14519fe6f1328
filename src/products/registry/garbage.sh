# `summarize VERB` reads the collector's output, and says what it deletes. The collector prints a line for every blob in the storage,
# and its exit code must follow as a last line. The function writes no file, so that a dry run can use it.
summarize() { awk -v verb="$1" '
/^exit [0-9]+$/ { code = $2; next }
/^[0-9]+ blobs marked, [0-9]+ blobs / { staying = $1; going = $4; manifests = $7 + 0 }
/^blob eligible for deletion: / && listed < @MAX_LISTED_BLOBS@ { digests[listed++] = $5 }
NF { last[lines++ % 20] = $0 }
END {
  if (code != "0") {
    for (i = lines < 20 ? 0 : lines - 20; i < lines; i++) print last[i % 20] | "cat >&2"
    exit code == "" ? 1 : code
  }
  if (going == "") { print "the garbage collector did not report what it deletes"; exit }
  print verb " " going " of " (going + staying) " blobs (layers, and parts of deleted images)"
  if (manifests > 0) print verb " " manifests " manifests without a tag"
  for (i = 0; i < listed; i++) print digests[i]
  if (going > listed) print "and " (going - listed) " more"
}'; }
