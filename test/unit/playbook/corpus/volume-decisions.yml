# with base
stacks:
  shop:
    files: [files/data.compose.yml]
    volumes:
      order: { copy: true }  # ! RB1440 is mounted by no service
