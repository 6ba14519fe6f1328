# with base
stacks:
  shop:
    files: [files/data.compose.yml]
    volumes:
      order: { copy: true }  # ! RB1440 is not mounted by any service
