/** Defines the shell function `free_mb FOLDER`, which prints the free megabytes there, or fails. The df of uutils has no `-m`. */
export const FREE_MB = `free_mb() { df -Pk "$1" | awk 'NR == 2 { printf "%.0f\\n", $4 / 1024 } END { exit NR < 2 }'; }`
