just words  # ! RB0121 a map
