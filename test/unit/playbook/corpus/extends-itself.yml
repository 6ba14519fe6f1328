extends: extends-itself.yml # ! RB0250 break the cycle
name: staging
