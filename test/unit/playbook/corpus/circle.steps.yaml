vars: { version: }
steps:
  - name: Itself
    uses: circle.steps.yaml
    with: { version: 1 }
