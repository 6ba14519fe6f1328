version: '3.8'
services:
  web:
    image: nginx
    ports: ['127.0.0.1:5432:5432']
