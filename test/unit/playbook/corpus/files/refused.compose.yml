version: '3.8'
services:
  web:
    image: nginx
    mem_limit: 1g
