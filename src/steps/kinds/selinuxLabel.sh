# `keep_label OLD NEW` gives a new file the SELinux label of the file that it will replace, if that has one. It never fails.
keep_label() { chcon --reference="$1" -- "$2" 2>/dev/null || :; }
