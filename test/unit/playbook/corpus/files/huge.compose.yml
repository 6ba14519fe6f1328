version: '3.8'
services:
  web: { image: web:1, deploy: { replicas: 5001 } }
