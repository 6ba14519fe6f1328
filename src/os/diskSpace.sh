# Defines `free_mb FOLDER`, which prints the free megabytes there, or fails. The df of uutils has no `-m`.
free_mb() { df -Pk "$1" | awk 'NR == 2 { printf "%.0f\n", $4 / 1024 } END { exit NR < 2 }'; }
