apiVersion: v2
name: corral
description: A ZooKeeper-compatible coordination service
version: 0.8.0
appVersion: 0.8.0
