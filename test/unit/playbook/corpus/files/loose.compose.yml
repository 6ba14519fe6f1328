version: '3.8'
services:
  web:
    image: nginx
    privileged: true
    user: $WHO
